#!/usr/bin/env bash
# Runs the native interpreter as ARM64 code under QEMU. `make test-arm` runs it, on Debian with the package qemu-user.
#
# It unpacks Debian's Python for ARM64 and the locked wheels into build/arm, and installs nothing on this machine. That Python compiles
# the interpreter, loads it from the cache, checks the known answers, and runs the conformance suites that the arguments name.
set -euo pipefail
cd "$(dirname "$0")/.."

work=$PWD/build/arm
system=$work/system
SECONDS=0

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

python() { PYTHONPATH=$PWD:$work/packages XDG_CACHE_HOME=$work/cache qemu-aarch64 -L "$system" "$system/usr/bin/python3" -s "$@"; }

install_wheels() {
    .venv-uv/bin/uv pip install --quiet --python .venv/bin/python --target "$work/packages" --no-deps --require-hashes \
        --python-platform aarch64-manylinux_2_28 --python-version "$(python -c 'import platform; print(platform.python_version())')" \
        --only-binary :all: --no-binary varint --no-binary python-baseconv -r requirements/runtime.lock -r requirements/dev.lock
}

command -v qemu-aarch64 >/dev/null || { echo "arm: qemu-aarch64 was not found: run \`apt-get install qemu-user\`" >&2; exit 1; }
stamp=$(cat requirements/runtime.lock requirements/dev.lock | cksum)
if [ "$(cat "$work/stamp" 2>/dev/null)" != "$stamp" ]; then
    rm -rf "$work"
    unpack_python
    install_wheels
    echo "$stamp" >"$work/stamp"
    say "unpacked $(python -V) for $(python -c 'import platform; print(platform.machine())')"
fi

# An emulated process cannot start another ARM program, so the loader must find the code ready.
python -m shard.engine.native.loading install
python -c 'import sys; from shard.engine.native.loading import preload_interpreter; sys.exit(preload_interpreter())'
say "the interpreter gives the known answers"
vectors=$(.venv/bin/python -c 'from tests.conformance.cases import EXPECTS_VECTORS, VECTORS; print(VECTORS if EXPECTS_VECTORS else "")')
if [ -z "$vectors" ]; then
    echo "SKIPPED the state tests: set TEST_VECTORS to the folder of the public test vectors"
    exit 0
fi
[ $# -gt 0 ] || set -- eest_state_prague_fast eest_state_osaka_fast
python -m tests.conformance "$@"
python -m pytest -q -p no:cacheprovider tests/conformance/test_native.py
say "the state tests pass, in native code"
