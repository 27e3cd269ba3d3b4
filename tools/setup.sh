#!/usr/bin/env bash
# Creates .venv, from which everything else runs. A second run with unchanged lock files returns at once.
#
#   tools/setup.sh              the Python packages for the daemon, the tests and the checks
#   tools/setup.sh checks       also the contract compiler (.venv-vyper); in CI also docker-compose, network tools, Chromium and Prometheus
#   tools/setup.sh docker       in CI also a Docker engine and tools to build images without a registry
#   tools/setup.sh kubernetes   the same, and the programs of a cluster (.venv-kubernetes); needs root and micromamba
#   tools/setup.sh ape          also Ape (.venv-ape), for the project in tests/shardnet/dev/projects/ape
#   tools/setup.sh wake         also Wake (.venv-wake), for the project in tests/shardnet/dev/projects/wake
#   tools/setup.sh uv           only the pinned uv (.venv-uv), which later runs use
#   tools/setup.sh actionlint   only the linter of workflows (.venv-actionlint); needs micromamba
#   tools/setup.sh compose      only a recent Docker Compose (.venv-compose); needs micromamba
#
# PYTHON names the interpreter. UV names the uv to install with; an empty UV forbids uv, and selects pip.
# System packages are installed only by root with CI=true. This script must run under macOS's bash 3.2 and without GNU tools.
set -euo pipefail
cd "$(dirname "$0")/.."

# Reset the timer, because make may pass in its own SECONDS variable.
SECONDS=0
mode=${1:-base}
log=.venv-setup.log
pinned_uv=$PWD/.venv-uv/bin/uv
get_pip="install your system's package (python3-venv on Debian and Ubuntu, else python3-pip), then run the same command again"
releases='3.11, 3.12 (from 3.12.3) or 3.13'
problem=

say() { printf 'setup: %s\n' "$*"; }

fail() { say "$@" >&2; exit 1; }

# Show the latest line of a command's output every five seconds.
show_progress() {
    local line newest="" next=$((SECONDS + 5))
    while read -r line; do
        newest=${line:-$newest}
        # After this line, uv compiles the packages without any output.
        case $line in "Installed "*" package"*) newest="Compiling the installed packages" ;; esac
        [ "$SECONDS" -ge "$next" ] || continue
        say "$SECONDS s${newest:+: ${newest:0:80}}"
        next=$((SECONDS + 5))
    done
}

# Run a command with its output in the log, and show the end of the log if it fails.
run() {
    local status=0
    # The empty lines wake show_progress while the command is silent. In bash 3.2, `read -t` cannot tell a timeout from the end of input.
    {
        while sleep 1 >/dev/null; do echo; done 2>/dev/null 9>&- &
        "$@" 2>&1 | tee "$log" || status=$?
        kill $! 2>/dev/null || true
        exit "$status"
    } | show_progress || status=$?
    [ "$status" != 0 ] || return 0
    tail -n 50 "$log" >&2
    fail "failed: $* (fix the cause above, then run the same command again)"
}

require_platform() {
    local platform
    platform="$(uname -s) $(uname -m)"
    case $platform in
        Linux*) getconf GNU_LIBC_VERSION >/dev/null 2>&1 || platform="$platform without glibc" ;;
    esac
    case $platform in
        "Linux x86_64" | "Linux aarch64" | "Darwin arm64") ;;
        *) fail "$platform is not supported: follow docs/guide/compose.md on x86-64 or ARM64, or use Linux with glibc or macOS on Apple silicon" ;;
    esac
}

# Print the real path of the interpreter behind $1. Fail unless requires-python admits it, and all dependencies have wheels for it.
supported_python() {
    "$1" -I -c '
import os, platform, sys, sysconfig
assert (3, 11) <= sys.version_info[:2] <= (3, 13) and platform.python_implementation() == "CPython"
assert not (3, 12) <= sys.version_info[:3] < (3, 12, 3)
assert not sysconfig.get_config_var("Py_GIL_DISABLED") and (sys.platform != "darwin" or platform.machine() == "arm64")
print(os.path.realpath(sys._base_executable))' 2>/dev/null
}

# Succeed if packages can be installed for the interpreter $1. Debian and Ubuntu ship Python without pip and ensurepip.
# A pip before 22.3 does not count, because it cannot install into another environment.
has_installer() { [ -n "$uv" ] || "$1" -c 'import ensurepip' 2>/dev/null || "$1" -m pip --python "$1" --version >/dev/null 2>&1; }

# Set `python`: from PYTHON, else from an existing .venv, else from the PATH. Fail if none of those can be used.
find_python() {
    local candidate
    if [ -n "${PYTHON:-}" ]; then
        python=$(supported_python "$PYTHON") ||
            fail "PYTHON=$PYTHON is not a native CPython $releases: name one, or leave PYTHON unset to have one found"
        has_installer "$python" || fail "$PYTHON has no usable pip: $get_pip"
        return 0
    fi
    for candidate in .venv/bin/python python3.11 python3.12 python3.13 python3; do
        python=$(supported_python "$candidate") || continue
        if has_installer "$python"; then return 0; fi
        problem="$candidate has no usable pip: $get_pip"
    done
    return 1
}

# Set `python` to any interpreter that can install uv, such as Python 3.14, or the 3.9 of Apple's command line tools.
find_python_for_uv() {
    local candidate
    [ -n "${UV-allowed}" ] || fail "${problem:-Python $releases was not found: install one, or leave UV unset to let uv provide it}"
    for candidate in python3 python3.14 python3.12; do
        python=$("$candidate" -I -c 'import sys; assert sys.version_info >= (3, 8); print(sys.executable)' 2>/dev/null) || continue
        if has_installer "$python"; then return 0; fi
        problem="$candidate has no usable pip: $get_pip"
    done
    fail "${problem:-Python was not found: install Python $releases (python3-venv on Debian and Ubuntu), then run the same command again}"
}

# Set `python` to a supported interpreter. If there is none, uv provides it, and is first installed if necessary.
choose_python() {
    local candidate wanted=3.13
    if find_python; then return; fi
    if [ -z "$uv" ]; then
        find_python_for_uv
        install_uv
        uv=$pinned_uv
        # Now a Python without pip suffices.
        if find_python; then return; fi
    fi
    say "Python 3.13 from uv"
    # A uv for Intel Macs runs under Rosetta, and would choose a Python for Intel.
    [ "$(uname -s)" != Darwin ] || wanted=cpython-3.13-macos-aarch64-none
    candidate=$("$uv" run --no-project --python "$wanted" python -c 'import sys; print(sys._base_executable)') &&
        python=$(supported_python "$candidate") ||
        fail "uv did not provide Python 3.13: fix the cause above, or install Python $releases, then run the same command again"
}

# Only one setup at a time, because make targets may run in parallel. The lock lasts as long as this shell has the file open.
lock() {
    exec 9>.venv-setup.lock
    "$python" -c 'import fcntl; fcntl.flock(9, fcntl.LOCK_EX)'
}

# Print a digest of the files "$@", this script, and the part of pyproject.toml that the installed package depends on.
digest() { { cat "$@" tools/setup.sh; sed -n '1,/^# ---/p' pyproject.toml; } | cksum; }

# install_into ENVIRONMENT ARGUMENT...: install exactly the named packages.
# libp2p's metadata asks for more (see requirements/overrides.txt).
install_into() {
    local target=$1/bin/python
    shift
    set -- --no-deps --no-build-isolation "$@"
    if [ -n "$uv" ]; then
        run "$uv" pip install --python "$target" --compile-bytecode "$@"
        return
    fi
    set -- --disable-pip-version-check install --progress-bar off --no-input "$@"
    if "$target" -c 'import pip' 2>/dev/null || "$target" -m ensurepip --default-pip >/dev/null 2>&1; then
        run "$target" -m pip "$@"
    else
        run "$python" -m pip --python "$target" "$@"
    fi
}

# install_locked ENVIRONMENT -r FILE...: install from wheels. The exceptions are pure Python and have none.
# In pip, `--only-binary :all:` cancels every --no-binary before it, so the caller's arguments come last.
install_locked() {
    install_into "$1" --require-hashes --only-binary :all: --no-binary varint --no-binary python-baseconv --no-binary lazyasd "${@:2}"
}

install_uv() {
    lock
    prepare .venv-uv "$(digest requirements/uv.lock)" install_locked .venv-uv -r requirements/uv.lock
}

install_project() {
    local folder package
    install_locked .venv -r requirements/build.lock
    install_locked .venv -r requirements/runtime.lock -r requirements/dev.lock
    install_into .venv -e .
    folder=$(.venv/bin/python -I -c 'import sysconfig; print(sysconfig.get_path("purelib"))')
    for package in consensus node p2p primitives shard shardnet; do
        mkdir -p "$folder/$package"
        cp tools/clone_package.py "$folder/$package/__init__.py"
        pwd -P >"$folder/$package/clone.txt"
    done
}

install_ape() {
    install_locked .venv-ape -r requirements/build.lock
    install_locked .venv-ape -r requirements/ape.lock
}

install_wake() {
    install_locked .venv-wake -r requirements/build.lock
    install_locked .venv-wake -r requirements/wake.lock --no-binary lazy-import --no-binary parsimonious
}

# prepare ENVIRONMENT DIGEST COMMAND...: run the installing COMMAND unless the environment is up to date.
prepare() {
    local environment=$1 key=$2 stamp=$1/.stamp origin
    shift 2
    origin="$python $("$python" -VV) $(pwd -P)"
    [ "$(cat "$stamp" 2>/dev/null)" != "$origin"$'\n'"$key" ] || return 0
    say "installing $environment with ${uv:-pip} for $("$python" -V)"
    # Start over after an interrupted installation, a change of interpreter, or a move of the folder.
    if [ "$(head -n 1 "$stamp" 2>/dev/null)" != "$origin" ]; then
        [ ! -f "$stamp" ] || say "starting over, because the clone has moved or its Python has changed"
        rm -rf "$environment"
        run "$python" -m venv --without-pip "$environment"
    fi
    rm -f "$stamp"
    "$@"
    printf '%s\n' "$origin" "$key" >"$stamp"
    say "$environment is ready"
}

is_root_in_ci() { [ "${CI:-}" = true ] && [ "$(id -u)" = 0 ]; }

# install_in_ci COMMAND:PACKAGE...: install the Debian package of each missing command. Elsewhere the tests that need it skip.
install_in_ci() {
    is_root_in_ci || return 0
    local pair packages=""
    for pair in "$@"; do
        command -v "${pair%:*}" >/dev/null || packages="$packages ${pair#*:}"
    done
    [ -n "$packages" ] || return 0
    say "Debian packages:$packages"
    run env DEBIAN_FRONTEND=noninteractive apt-get update -q
    # shellcheck disable=SC2086
    run env DEBIAN_FRONTEND=noninteractive apt-get install -q --yes --no-install-recommends $packages
}

# Unpack Prometheus and promtool from Debian's packages into .venv. Installing them would start a server.
unpack_prometheus_in_ci() {
    is_root_in_ci && ! command -v prometheus >/dev/null && [ ! -x .venv/bin/prometheus ] || return 0
    local folder=.venv/prometheus-packages packages=prometheus
    say "Prometheus from Debian"
    run env DEBIAN_FRONTEND=noninteractive apt-get update -q
    # Since Debian 13, promtool has a package of its own.
    if apt-cache show promtool 2>/dev/null | grep '^Package:' >/dev/null; then packages="prometheus promtool"; fi
    rm -rf "$folder"
    mkdir "$folder"
    run bash -c "cd $folder && apt-get download -q $packages && for file in ./*.deb; do dpkg-deb --extract \$file .; done &&
        mv usr/bin/prometheus usr/bin/promtool ../bin/"
    rm -rf "$folder"
}

# require_micromamba PURPOSE
require_micromamba() {
    command -v micromamba >/dev/null ||
        fail "micromamba, which installs $1, was not found: put it on this user's PATH, then run the same command again"
}

# install_from_conda_forge FOLDER PACKAGE...: install the packages unless the folder has them.
install_from_conda_forge() {
    local folder=$1
    shift
    [ "$(cat "$folder/.stamp" 2>/dev/null)" != "$*" ] || return 0
    say "installing $folder with micromamba"
    rm -rf "$folder"
    run micromamba create --yes --prefix "$PWD/$folder" --override-channels --channel conda-forge "$@"
    echo "$*" >"$folder/.stamp"
}

require_kubernetes_machine() {
    [ "$(uname -s)" = Linux ] && [ "$(id -u)" = 0 ] || fail "the test cluster needs root on Linux: run make test-kubernetes there as root"
    require_micromamba Kubernetes
}

# The cluster uses the containerd, runc and iptables of the Docker engine that builds its image.
install_kubernetes() {
    local pair
    set -- dockerd:docker.io containerd:containerd mmdebstrap:mmdebstrap ip:iproute2 iptables:iptables openssl:openssl
    install_in_ci "$@"
    for pair in "$@"; do
        command -v "${pair%:*}" >/dev/null || fail "${pair%:*} was not found: run \`apt-get install ${pair#*:}\`, then the same command again"
    done
    install_from_conda_forge .venv-kubernetes kubernetes-server=1.34 kubernetes-client=1.34 etcd=3 cni-plugins=1 coredns=1
}

case $mode in
    base | checks | docker | ape | wake | uv) ;;
    kubernetes) require_kubernetes_machine ;;
    actionlint | compose) require_micromamba "$mode" ;;
    *) fail "unknown mode $mode: use checks, docker, kubernetes, ape, wake, uv, actionlint, compose or none" ;;
esac
require_platform
# uv's installer writes to ~/.local/bin, which is on the PATH of new shells only.
uv=${UV-$(PATH="$PWD/.venv-uv/bin:$PATH:${HOME:-}/.local/bin"; command -v uv || true)}
[ -z "$uv" ] || command -v "$uv" >/dev/null || fail "UV=$uv was not found: name a uv, or set UV= to install with pip"
if [ "$mode" = uv ]; then
    # The pinned uv cannot install its own replacement.
    [ "$uv" != "$pinned_uv" ] || uv=$(PATH="$PATH:${HOME:-}/.local/bin"; command -v uv || true)
    if [ -n "$uv" ]; then choose_python; else find_python || find_python_for_uv; fi
    install_uv
    exit
fi
choose_python
lock

if [ "$mode" = actionlint ]; then
    # actionlint passes the scripts in a workflow to shellcheck.
    install_from_conda_forge .venv-actionlint actionlint=1.7 shellcheck
    exit
elif [ "$mode" = compose ]; then
    install_from_conda_forge .venv-compose docker-compose=5.5
    exit
fi
prepare .venv "$(digest requirements/build.lock requirements/runtime.lock requirements/dev.lock tools/clone_package.py)" install_project
if [ "$mode" = checks ]; then
    prepare .venv-vyper "$(digest requirements/vyper.lock)" install_locked .venv-vyper -r requirements/vyper.lock
    install_in_ci docker-compose:docker-compose ip:iproute2 nft:nftables wirefilter:vde-wirefilter vde_plug:vdeplug chromium:chromium
    unpack_prometheus_in_ci
elif [ "$mode" = docker ]; then
    install_in_ci docker-compose:docker-compose ip:iproute2 dockerd:docker.io mmdebstrap:mmdebstrap iptables:iptables
elif [ "$mode" = kubernetes ]; then
    install_kubernetes
elif [ "$mode" = ape ] && "$python" -c 'import sys; sys.exit(sys.platform == "linux" and sys.version_info < (3, 13))'; then
    say "Ape's dependencies have wheels only for Linux with Python 3.11 or 3.12, so its tests will be skipped"
elif [ "$mode" = ape ]; then
    prepare .venv-ape "$(digest requirements/build.lock requirements/ape.lock)" install_ape
elif [ "$mode" = wake ] && "$python" -c 'import sys; sys.exit(sys.version_info < (3, 13))'; then
    say "Wake's dependencies have wheels only for Python 3.11 and 3.12, so its test will be skipped"
elif [ "$mode" = wake ]; then
    prepare .venv-wake "$(digest requirements/build.lock requirements/wake.lock)" install_wake
fi
