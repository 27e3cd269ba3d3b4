#!/usr/bin/env bash
# Installs the daemon into PREFIX, a folder that holds all it needs except Python. It needs no compiler, on amd64 or arm64.
#
#   docker/build.sh PREFIX build     install the locked wheels and the project
#   docker/build.sh PREFIX runtime   create the data folder and the workspace, check the native libraries, and compile the native interpreter
#
# Run it in the repository's root. The image runs the two in separate stages, so that it contains neither sources nor build tools.
set -euo pipefail

prefix=${1:?usage: docker/build.sh PREFIX build|runtime}
mode=${2:?usage: docker/build.sh PREFIX build|runtime}
python=${PYTHON:-python3.11}
# The image's user. A number needs no account.
uid=10001

build() {
    local work
    work=$(mktemp -d)
    trap "rm -rf '$work'" EXIT
    "$python" -m venv "$work/builder"
    local -a pip=("$work/builder/bin/python" -m pip --disable-pip-version-check --quiet)
    "${pip[@]}" install --require-hashes --only-binary :all: -r requirements/build.lock
    # --no-deps leaves out the packages in requirements/overrides.txt.
    # varint and python-baseconv have no wheels, but are pure Python.
    "${pip[@]}" wheel --no-build-isolation --no-deps --require-hashes --only-binary :all: --no-binary varint,python-baseconv \
        -r requirements/runtime.lock -w "$work/wheels"
    "${pip[@]}" wheel --no-build-isolation --no-deps -w "$work/wheels" .
    "$python" -m venv --without-pip "$prefix"
    "${pip[@]}" --python "$prefix/bin/python" install --no-index --no-deps "$work"/wheels/*.whl
}

# The workspace looks like a clone with a running network, so commands need no --data-dir. Compose mounts the user's contracts at `out`.
workspace() {
    mkdir -p "$prefix/workspace/out"
    ln -sfn ../data/network "$prefix/workspace/.shardnet"
    ln -sfn "$prefix"/lib/python3*/site-packages/shardnet/bundled/docs "$prefix/workspace/docs"
    install -m 755 docker/workspace.sh "$prefix/bin/workspace"
}

runtime() {
    workspace
    mkdir -p "$prefix/data"
    [ "$(id -u)" != 0 ] || chown "$uid:$uid" "$prefix/data"
    "$prefix/bin/python" -I -c 'import p2p.adapter.transport, shard.database.level, eth'
    # A container then compiles nothing, and needs no writable folder for a cache.
    "$prefix/bin/python" -I -m shard.engine.native.loading install
    "$prefix/bin/shardnet" --help >/dev/null
}

case $mode in
    build | runtime) "$mode" ;;
    *) echo "unknown mode $mode: build or runtime" >&2; exit 2 ;;
esac
