#!/bin/sh
# Installs what haloforge needs of Debian or Ubuntu: compilers, the sandbox's programs, what `make
# venv` and vLLM ask for (on GPUs Triton compiles against Python's headers), rsync, by which `ray up`
# brings files, and the RDMA libraries, without which NCCL uses TCP between nodes. Run it on every
# node, as root or as a user with sudo; running it again changes nothing.
set -eu

packages="make gcc g++ mold clang gcc-mingw-w64-x86-64 g++-mingw-w64-x86-64 rustc cargo golang-go nodejs
node-typescript mono-mcs libmono-system-numerics4.0-cil lua5.4
default-jdk-headless python3-dev python3-venv bubblewrap util-linux libnuma1 rsync
libibverbs1 ibverbs-providers cmake"

missing=""
for package in $packages; do
    status=$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null || true)
    [ "$status" = installed ] || missing="$missing $package"
done
if [ -z "$missing" ]; then
    echo "all installed: $packages"
    exit 0
fi

as_root=""
if [ "$(id -u)" != 0 ]; then
    command -v sudo >/dev/null || { echo "run this as root, or install sudo" >&2; exit 1; }
    as_root="sudo"
fi
$as_root apt-get update
# shellcheck disable=SC2086  # a list of words
$as_root env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends $missing
