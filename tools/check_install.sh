#!/usr/bin/env bash
# Checks the installation without a compiler. `make test-install` runs it; it changes nothing in this tree, so it can run beside other tests.
#
#   wheels   the lock files resolve to wheels on every supported platform and Python
#   clone    in a fresh clone of HEAD on Python 3.13: `make start`, a message between shards, the conformance suites, and LevelDB's forks
#   quick    in such a clone: `make test` for an ordinary user without Node.js, a compiler or the public test vectors
#   macos    the same, as far as Linux can imitate a Mac; runs only if it is named
#   types    from a wheel of HEAD: every package has py.typed, and mypy reports a wrong argument in a user's test;
#            mypy also accepts this tree for macOS
#   native   from a wheel of HEAD, with no program on the PATH: the native interpreter compiles, and then loads from the cache
#   project  from a wheel of HEAD, installed as a uv tool: `shardnet init` with each template, then the commands it prints
#
# Arguments select among these. INSTALL_PORT is the first of 700 ports (default 32000, above those of the tests).
# The project's workflow also runs this script on macOS, with bash 3.2 and without GNU tools.
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
uv=$root/.venv-uv/bin/uv
port=${INSTALL_PORT:-32000}
work=$(mktemp -d)
chmod 755 "$work"
clone=$work/shardnet
# Variables of the calling make must not reach the clone's.
unset MAKEFLAGS MFLAGS MAKELEVEL
SECONDS=0

clean_up() {
    [ ! -d "$clone/.shardnet" ] || "$clone/.venv/bin/shardnet" down --data-dir "$clone/.shardnet" >/dev/null || true
    rm -rf "$work"
}
trap clean_up EXIT

say() { printf 'install: %s (%s s)\n' "$*" "$SECONDS"; }

check_wheels() {
    local platform version
    for platform in x86_64-manylinux_2_28 aarch64-manylinux_2_28 aarch64-apple-darwin; do
        for version in 3.11 3.12 3.13; do
            local -a resolve=("$uv" pip install --quiet --dry-run --python .venv/bin/python --target "$work/none" --no-deps --require-hashes
                --python-platform "$platform" --python-version "$version" --only-binary :all: --no-binary varint --no-binary python-baseconv)
            "${resolve[@]}" -r requirements/build.lock -r requirements/runtime.lock -r requirements/dev.lock -r requirements/uv.lock
            "${resolve[@]}" -r requirements/vyper.lock
        done
        say "$platform has wheels for Python 3.11, 3.12 and 3.13"
    done
}

as_ordinary_user() {
    if [ "$(id -u)" = 0 ]; then setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups "$@"; else "$@"; fi
}

# Print the path of a Python 3.13 that an ordinary user can run: an installed one, else from conda-forge, else from uv.
find_python() {
    local show='import sys; print(sys._base_executable)'
    as_ordinary_user env PYENV_VERSION=3.13 PATH="$PATH:$work/python/bin" python3.13 -c "$show" 2>/dev/null && return
    if command -v micromamba >/dev/null; then
        micromamba create --quiet --yes --prefix "$work/python" --channel conda-forge python=3.13 >&2
        echo "$work/python/bin/python3.13"
    else
        UV_PYTHON_INSTALL_DIR=$work/python "$uv" run --no-project --managed-python --python 3.13 python -c "$show"
    fi
}

# Pass one database between this tree's plyvel and both forks. Each reads all that the others wrote.
check_forks() {
    local -a exchange=(-m tests.shard.database.exchange "$work/database")
    local python=$root/.venv/bin/python
    "$python" "${exchange[@]}"
    "$clone/.venv/bin/python" "${exchange[@]}"
    if "$python" -c 'import sys; sys.exit(sys.version_info >= (3, 13))'; then
        awk '/^[a-z]/ { wanted = /^plyvel-ci==/; sub(/ ;.*/, " \\") } wanted' requirements/runtime.lock >"$work/fork.txt"
        "$uv" pip install --quiet --python "$python" --target "$work/fork" --no-deps --require-hashes --only-binary :all: -r "$work/fork.txt"
        PYTHONPATH=$work/fork "$python" "${exchange[@]}"
        "$clone/.venv/bin/python" "${exchange[@]}"
    fi
    "$python" "${exchange[@]}"
}

check_clone() {
    local python vectors
    python=$(find_python)
    git -c advice.detachedHead=false clone --quiet "$root" "$clone"
    CC=false CXX=false UV=$uv make --no-print-directory -C "$clone" start PYTHON="$python" \
        ARGS="--rpc-port $port --p2p-port $((port + 500)) --metrics-port $((port + 600))"
    (
        cd "$clone"
        .venv/bin/shardnet send --from 0 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --value 1 --shard 0 --to-shard 1 --wait finalized
        .venv/bin/shardnet audit
        make --no-print-directory stop
        say "four nodes on $(.venv/bin/python -V) delivered a message between shards"
    )
    vectors=$(.venv/bin/python -c 'from tests.conformance.cases import EXPECTS_VECTORS, VECTORS; print(VECTORS if EXPECTS_VECTORS else "")')
    if [ -n "$vectors" ]; then
        (cd "$clone" && TEST_VECTORS=$vectors .venv/bin/python -m tests.conformance)
        say "the conformance suites pass on Python 3.13"
    else
        echo "SKIPPED the conformance suites: set TEST_VECTORS to the folder of the public test vectors"
    fi
    check_forks
    say "plyvel and its forks read each other's data"
}

# Create the home folder $1, with an installed clone, and links to the system's programs except Node.js and compilers.
# The clone's path has a space, as that of iCloud Drive does.
create_home() {
    local python
    python=$(find_python)
    mkdir -p "$1/bin" "$1/private/tmp"
    # As on macOS, the path of temporary files leads through a link.
    ln -s private/tmp "$1/tmp"
    ln -s /usr/bin/* "$1/bin"
    [ -L /bin ] || ln -sf /bin/* "$1/bin"
    (cd "$1/bin" && rm -f node nodejs npm npx cc c++ gcc* g++* clang* ./*-gcc* uv && cp "$uv" .)
    git -c advice.detachedHead=false clone --quiet --no-hardlinks "$root" "$1/my clone"
    CI='' CC=false CXX=false UV=$uv UV_LINK_MODE=copy make --no-print-directory -C "$1/my clone" setup-checks PYTHON="$python"
    [ "$(id -u)" != 0 ] || chown -hR nobody: "$1"
}

# Run `make test` with no variables but those in "$@", and with macOS's default limit of open files.
run_quick_tests() {
    local home=$work/tester
    [ -d "$home" ] || create_home "$home"
    (
        cd "$home/my clone"
        ulimit -S -n 256
        as_ordinary_user env -i HOME="$home" PATH="$home/bin" TMPDIR="$home/tmp" "$@" make test
    )
}

check_quick() {
    run_quick_tests
    say "make test passes for an ordinary user on Python 3.13"
}

check_macos() {
    run_quick_tests IMITATE_MACOS=1 PYTHONPATH="$work/tester/my clone/tests/e2e/not_linux"
    say "make test passes on an imitation of macOS"
}

# Build a wheel of HEAD into $work/dist, unless an earlier part did.
build_wheel() {
    local python=$root/.venv/bin/python
    [ ! -d "$work/dist" ] || return 0
    mkdir "$work/source"
    git archive HEAD | tar -x -f - -C "$work/source"
    mkdir -p "$work/source/build/lib/node/rpc/methods"
    echo 'raise ImportError("left by an earlier build")' >"$work/source/build/lib/node/rpc/methods/stale.py"
    "$uv" build --quiet --wheel --no-build-isolation --python "$python" --out-dir "$work/dist" "$work/source"
}

check_types() {
    local python=$work/typed/bin/python package report
    build_wheel
    "$root/.venv/bin/python" -m venv --without-pip "$work/typed"
    "$uv" pip install --quiet --python "$python" --no-deps "$work"/dist/*.whl
    for package in "$work"/typed/lib/python*/site-packages/*/__init__.py; do
        package=${package%/*}
        [ -f "$package/py.typed" ] || { echo "install: the wheel lacks ${package##*/}/py.typed: add that empty file" >&2; exit 1; }
    done
    mkdir "$work/user"
    cat >"$work/user/test_user.py" <<'EOF'
from shardnet.testing import Network


def test_delivery(shardnet: Network) -> None:
    shardnet.deliver_message(0, "1")
EOF
    report=$(cd "$work/user" && env -u PYTHONPATH -u MYPYPATH "$root/.venv/bin/mypy" --python-executable "$python" test_user.py) || true
    if [[ $report != 'test_user.py:5: error: '*'[arg-type]'*'Found 1 error'* ]]; then
        printf 'install: mypy must report only the wrong argument in test_user.py, but printed:\n%s\n' "$report" >&2
        exit 1
    fi
    say "mypy reports a wrong argument in a user's test, against the installed wheel"
    .venv/bin/mypy --platform darwin --cache-dir "$work/mypy" primitives consensus shard p2p node shardnet benchmarks
    say "mypy accepts the source for macOS"
}

check_native() {
    local python=$work/native/bin/python
    local load='import sys; from shard.engines import preload_engine; sys.exit(preload_engine("fast"))'
    build_wheel
    "$root/.venv/bin/python" -m venv --without-pip "$work/native"
    CC=false CXX=false "$uv" pip install --quiet --python "$python" --no-deps --require-hashes --only-binary :all: \
        --no-binary varint --no-binary python-baseconv -r requirements/runtime.lock
    "$uv" pip install --quiet --python "$python" --no-deps "$work"/dist/*.whl
    env -i PATH=/nonexistent HOME="$work/home" "$python" -I -c "$load"
    env -i PATH=/nonexistent HOME="$work/home" "$python" -I -c "import subprocess; del subprocess.run; $load"
    say "the native interpreter compiles from a wheel without any other program, and then loads from the cache"
}

check_project() {
    local python=$root/.venv/bin/python
    if ! command -v npm >/dev/null; then
        [ "${CI:-}" != true ] || { echo "install: npm is missing, so the project of shardnet init cannot be tested" >&2; exit 1; }
        say "npm is missing, so the project of shardnet init is not tested"
        return
    fi
    build_wheel
    (
        cd "$work"
        unset PYTHONDONTWRITEBYTECODE PYTHONPATH VIRTUAL_ENV SHARDNET_COMMAND
        export UV_TOOL_DIR=$work/tools UV_TOOL_BIN_DIR=$work/bin UV_CONSTRAINT=$root/requirements/dev.lock NO_COLOR=1
        export PATH=$work/bin:${uv%/*}:$PATH npm_config_audit=false npm_config_fund=false npm_config_prefer_offline=true
        "$uv" tool install --quiet --python "$python" --overrides "$root/requirements/overrides.txt" \
            --constraints "$root/requirements/runtime.lock" "$work"/dist/*.whl
        check_template counter 2 4
        shardnet bench workload.py --shards 2 --blocks 4 | grep "by ShardToken"
        check_template layerzero 3 3
    )
    say "the forge, viem and pytest tests of shardnet init pass from an installed wheel"
}

# Create a project from the template $1, which has $2 forge tests and $3 in each other runner. Run the commands that init prints.
check_template() {
    local commands passed
    mkdir "$work/$1"
    cd "$work/$1"
    commands=$(shardnet init --template "$1" --json |
        "$root/.venv/bin/python" -c 'import json, sys; print(*json.load(sys.stdin)["next"], sep="\n")')
    [ -f .github/workflows/shardnet.yml ] || { echo "install: the wheel lacks the workflow: check package-data in pyproject.toml" >&2; exit 1; }
    bash -exc "$commands" 2>&1 | tee "$work/$1.log"
    # A runner that finds no tests may also succeed.
    for passed in "$2 tests passed, 0 failed" "pass $3\$" "= $3 passed in"; do
        grep -q "$passed" "$work/$1.log" || { echo "install: the tests of the template $1 did not report '$passed'" >&2; exit 1; }
    done
}

[ $# -gt 0 ] || set -- wheels clone quick types native project
for part in "$@"; do
    case $part in
        wheels | clone | quick | macos | types | native | project) "check_$part" ;;
        *) echo "unknown part $part: use wheels, clone, quick, macos, types, native or project" >&2; exit 2 ;;
    esac
done
