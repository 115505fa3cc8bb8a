#!/bin/sh
# Installs bubblewrap for the sandbox if this machine lacks it:  sh cluster/bubblewrap.sh VENV
# Root gets Debian's package. Another user gets its program, or conda-forge's, in VENV/bin.
set -u
venv=$(cd "$1" && pwd)
if command -v bwrap >/dev/null || [ -x "$venv/bin/bwrap" ]; then
    exit 0
fi
echo "Installing bubblewrap, for the sandbox ..."

from_debian() {
    if [ "$(id -u)" = 0 ]; then
        apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes bubblewrap
        return
    fi
    folder=$venv/bubblewrap
    # With lists of its own: a new machine has none, and only root may write the system's.
    set -- -o "Dir::State::Lists=$folder/lists" -o "Dir::Cache=$folder/cache"
    mkdir -p "$folder/lists/partial" "$folder/cache" && cd "$folder" &&
        apt-get "$@" update && apt-get "$@" download bubblewrap &&
        dpkg-deb --extract bubblewrap_*.deb . && cp usr/bin/bwrap "$venv/bin/" &&
        rm -rf "$folder"
}

from_conda_forge() {
    conda=$(command -v micromamba || command -v mamba || command -v conda) &&
        "$conda" create --yes --override-channels --channel conda-forge \
            --prefix "$venv/conda" bubblewrap &&
        ln -s "$venv/conda/bin/bwrap" "$venv/bin/bwrap"
}

(from_debian) >/dev/null 2>&1 || from_conda_forge >/dev/null 2>&1 ||
    echo "bubblewrap could not be installed, so the sandbox uses Landlock if the kernel has it:" \
        "sudo apt-get install -y bubblewrap" >&2
