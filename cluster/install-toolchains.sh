#!/bin/sh
# Installs what haloforge needs of Debian or Ubuntu: compilers, the sandbox's programs, what `make
# venv` and vLLM ask for (on GPUs Triton compiles against Python's headers), rsync, by which `ray up`
# brings files, and the RDMA libraries, without which NCCL uses TCP between nodes. Run it on every
# node, as root or as a user with sudo; running it again changes nothing.
set -eu

packages="make gcc g++ mold clang gcc-mingw-w64-x86-64 g++-mingw-w64-x86-64 rustc cargo golang-go nodejs
node-typescript mono-mcs libmono-system-numerics4.0-cil lua5.4 lua-unit bc
default-jdk-headless python3-dev python3-venv bubblewrap util-linux libnuma1 rsync git
libibverbs1 ibverbs-providers cmake"

missing=""
for package in $packages; do
    status=$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null || true)
    [ "$status" = installed ] || missing="$missing $package"
done

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; return; fi
    command -v sudo >/dev/null || { echo "run this as root, or install sudo" >&2; exit 1; }
    sudo "$@"
}
install() {
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "$@"
}

if [ -z "$missing" ]; then
    echo "all installed: $packages"
else
    as_root apt-get update
    # shellcheck disable=SC2086  # a list of words
    install $missing
fi

# Debian's Node comes with its type declarations. This version works with TypeScript 4.8 and later.
own=/usr/local/lib/haloforge
if [ ! -d /usr/share/nodejs/@types/node ] && [ ! -d $own/node_modules/@types/node ] && command -v npm >/dev/null; then
    as_root env PATH="$PATH" npm install --prefix $own --ignore-scripts --no-audit --no-fund @types/node@20.11.5
fi

# Ubuntu and conda-forge have .NET, but Debian does not.
if command -v dotnet >/dev/null; then
    :
elif apt-cache show dotnet-sdk-8.0 >/dev/null 2>&1; then
    install dotnet-sdk-8.0
elif conda=$(command -v micromamba || command -v conda); then
    as_root "$conda" create --yes --quiet --prefix $own/dotnet --override-channels --channel conda-forge dotnet-sdk=10.0.401
    as_root ln -sf $own/dotnet/lib/dotnet/dotnet /usr/local/bin/dotnet
else
    echo "C# will use Mono, which knows C# 6. For .NET, install micromamba and run this again." >&2
fi
