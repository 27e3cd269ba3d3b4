#!/usr/bin/env bash
# Runs shardnet as ARM64 code under QEMU. `make test-arm` runs it, on Debian with the package qemu-user.
#
# It unpacks Debian's Python for ARM64 and the locked wheels into build/arm, and installs nothing on this machine. The image's last build
# step and a whole node run on a machine that announces SVE2 without SVE. The arguments name the conformance suites that run afterwards.
set -euo pipefail
cd "$(dirname "$0")/.."

work=$PWD/build/arm
system=$work/system
machines=$work/machines
SECONDS=0
# One test crashes on purpose, and QEMU would write its core into the clone.
ulimit -c 0
# Compiling Python's sources again in every emulated process would take minutes.
unset PYTHONDONTWRITEBYTECODE

say() { printf 'arm: %s (%s s)\n' "$*" "$SECONDS"; }

# This apt has its own state, in which no package is installed. So it downloads all dependencies.
unpack_python() {
    local file
    local -a apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o APT::Sandbox::User="$(id -un)" -o Debug::NoLocking=1
        -o Dir::State="$work/apt" -o Dir::State::status=/dev/null -o Dir::Cache="$work/apt")
    mkdir -p "$work/apt/lists/partial" "$work/apt/archives/partial" "$system"
    "${apt[@]}" update
    "${apt[@]}" install --download-only --yes --no-install-recommends python3 libstdc++6
    for file in "$work"/apt/archives/*.deb; do dpkg-deb --extract "$file" "$system"; done
    [ -e "$system/lib" ] || ln -s usr/lib "$system/lib"
    rm -rf "$work/apt"
}

python_version() { readlink "$system/usr/bin/python3" | sed s/python//; }

install_wheels() {
    .venv-uv/bin/uv pip install --quiet --python .venv/bin/python --target "$work/packages" --no-deps --require-hashes \
        --python-platform aarch64-manylinux_2_28 --python-version "$(python_version)" \
        --only-binary :all: --no-binary varint --no-binary python-baseconv -r requirements/runtime.lock -r requirements/dev.lock
}

# create_machine NAME CPU [MODULE] creates a virtual environment whose Python runs on that processor of QEMU, and first imports MODULE.
# An emulated process cannot start an ARM program, but it can start a script. QEMU_ARGV0 makes that script its sys.executable.
create_machine() {
    local prefix=$machines/$1 site
    site=$prefix/lib/python$(python_version)/site-packages
    mkdir -p "$prefix/bin" "$site/shardnet.dist-info"
    cp .venv/lib/python3*/site-packages/shardnet-*.dist-info/METADATA "$site/shardnet.dist-info"
    printf 'home = %s\ninclude-system-site-packages = false\n' "$system/usr/bin" >"$prefix/pyvenv.cfg"
    printf '%s\n' "$PWD" "$work/packages" "${3:+import $3}" >"$site/shardnet.pth"
    printf '#!/bin/bash\nQEMU_ARGV0=$0 XDG_CACHE_HOME=%q exec %q -cpu %q -L %q %q "$@"\n' \
        "$work/cache" "$(command -v qemu-aarch64)" "$2" "$system" "$system/usr/bin/python3" >"$prefix/bin/python"
    printf '#!/bin/bash\nexec %q -P -m shardnet "$@"\n' "$prefix/bin/python" >"$prefix/bin/shardnet"
    chmod +x "$prefix"/bin/*
}

python() { "$machines/no-sve/bin/python" "$@"; }

command -v qemu-aarch64 >/dev/null || { echo "arm: qemu-aarch64 was not found: run \`apt-get install qemu-user\`" >&2; exit 1; }
stamp=$(cat requirements/runtime.lock requirements/dev.lock | cksum)
if [ "$(cat "$work/stamp" 2>/dev/null)" != "$stamp" ]; then
    rm -rf "$work"
    unpack_python
    install_wheels
    echo "$stamp" >"$work/stamp"
    say "unpacked Python $(python_version) for ARM64"
fi

rm -rf "$machines"
# Emulated pointer authentication is slow.
create_machine no-sve neoverse-n1
create_machine sve max,pauth=off
create_machine sve2-only max,pauth=off,sve=off tests.e2e.arm.announce_sve2

# This also compiles the interpreter, which under QEMU could exceed a node's timeout.
docker/build.sh "$machines/sve2-only" runtime
"$machines/sve2-only/bin/workspace" ../bin/shardnet node --help >/dev/null
say "the image's checks pass with SVE2 without SVE"
python -c 'import sys; from shard.engine.native.loading import preload_interpreter; sys.exit(preload_interpreter())'
say "the interpreter gives the known answers"
.venv/bin/python -m pytest -q -p no:cacheprovider tests/e2e/arm/check_*.py
say "an ARM64 node has the state roots of a node on $(uname -m)"
vectors=$(.venv/bin/python -c 'from tests.conformance.cases import EXPECTS_VECTORS, VECTORS; print(VECTORS if EXPECTS_VECTORS else "")')
if [ -z "$vectors" ]; then
    echo "SKIPPED the state tests: set TEST_VECTORS to the folder of the public test vectors"
    exit 0
fi
[ $# -gt 0 ] || set -- eest_state_prague_fast eest_state_osaka_fast
python -m tests.conformance "$@"
python -m pytest -q -p no:cacheprovider tests/conformance/test_native.py
say "the state tests pass, in native code"
