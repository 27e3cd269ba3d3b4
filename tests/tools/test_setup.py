"""tools/setup.sh on a PATH without GNU-only tools, with a Python and a uv that only pretend to install."""

import os
import shlex
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from packaging.specifiers import SpecifierSet

from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[2]
FILES = ("tools/setup.sh", "tools/clone_package.py", "pyproject.toml", "Makefile", "requirements/*.lock")
TOOLS = ("bash", "cat", "cksum", "cp", "dirname", "env", "grep", "head", "mkdir", "mv", "rm", "sed", "sleep", "tail", "tee")
PYTHON = f"""
case "$*" in
    "-m venv"*) mkdir -p "$4/bin" && cp "$0" "$4/bin/python" ;;
    *_base_executable* | *sys.executable*) echo HERE ;;
    *purelib*) echo .venv/lib/python3/site-packages ;;
    "-c import pip" | "-c import ensurepip" | "-m pip --python"*--version | "-m ensurepip"*) [ -z "$WITHOUT_PIP" ] ;;
    *"-m pip"*"-r requirements/runtime.lock"*) echo "pip $*" >>calls; echo "Collecting libp2p"; eval "$PIP" ;;
    *"-m pip"*uv.lock*) echo "other pip $*" >>calls; [ ! -f bin/pinned-uv ] || cp bin/pinned-uv .venv-uv/bin/uv ;;
    *"-m pip"*) echo "other pip $*" >>calls ;;
    *"sys.exit(sys."*) exit 1 ;;
    *) exec {shlex.quote(sys.executable)} "$@" ;;
esac
"""


class Machine:
    """A checkout, and the commands on its PATH."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        (folder / "tools").mkdir()
        (folder / "bin").mkdir()
        (folder / "requirements").mkdir()
        for path in (path for pattern in FILES for path in ROOT.glob(pattern)):
            shutil.copy(path, folder / path.relative_to(ROOT))
        for tool in TOOLS:
            (folder / "bin" / tool).symlink_to(shutil.which(tool))
        self.add("uname", 'if [ "$1" = -s ]; then echo "${SYSTEM:-Darwin}"; else echo "${PROCESSOR:-arm64}"; fi')
        self.add("id", 'echo "${USER_ID:-0}"')
        self.add("apt-get", 'echo "apt-get $*" >>"$HOME/calls"')
        self.add("dpkg-deb", 'mkdir -p usr/bin && cp "$0" usr/bin/promtool && cp "$0" usr/bin/prometheus')
        self.add("python3", PYTHON)

    def add(self, name: str, script: str) -> Path:
        path = self.folder / "bin" / name
        path.write_text(f"#!/bin/sh\n{script.replace('HERE', str(path))}\n")
        path.chmod(0o755)
        return path

    def run(self, *command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        environment = {"PATH": str(self.folder / "bin"), "HOME": str(self.folder), **variables}
        return subprocess.run(command or ["tools/setup.sh"], cwd=self.folder, env=environment, capture_output=True, text=True, check=False)

    def calls(self, command: str) -> list[str]:
        path = self.folder / "calls"
        return [line for line in path.read_text().splitlines() if line.startswith(command)] if path.exists() else []

    def interpreter(self) -> str:
        return os.path.basename((self.folder / ".venv/.stamp").read_text().split(" Python ")[0])


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


def test_a_long_installation_shows_its_progress(machine: Machine) -> None:
    until_shown = f"i=0; until grep -q ' s: Collecting' output || [ $((i += 1)) -gt {HANG_TIMEOUT_SECONDS:.0f} ]; do sleep 1; done"
    done = machine.run("bash", "-c", "tools/setup.sh >output", PIP=until_shown)
    output = (machine.folder / "output").read_text()
    assert (done.returncode, done.stderr) == (0, "")
    assert " s: Collecting libp2p\n" in output
    assert output.endswith(".venv is ready\n")


def test_a_failed_installation_shows_the_cause_and_can_be_repeated(machine: Machine) -> None:
    done = machine.run(PIP="echo no room on the disk >&2; exit 3")
    assert done.returncode == 1
    assert "no room on the disk\nsetup: failed: .venv/bin/python -m pip" in done.stderr
    assert machine.run().stdout.endswith(".venv is ready\n")


def test_concurrent_runs_install_once(machine: Machine) -> None:
    with ThreadPoolExecutor() as pool:
        assert [done.returncode for done in pool.map(lambda _: machine.run(PIP="sleep 1"), range(3))] == [0, 0, 0]
    assert len(machine.calls("pip")) == 1


def test_changed_lock_file_triggers_reinstallation(machine: Machine) -> None:
    machine.run()
    (machine.folder / "requirements/runtime.lock").write_text("another")
    machine.run()
    assert len(machine.calls("pip")) == 2


def test_uv_is_preferred_unless_disabled(machine: Machine) -> None:
    machine.add("uv", 'echo "uv $*" >>calls')
    assert machine.run(WITHOUT_PIP="1").returncode == 0
    assert machine.calls("uv pip install")
    assert not machine.calls("pip")
    shutil.rmtree(machine.folder / ".venv")
    assert machine.run(UV="").returncode == 0
    assert machine.calls("pip")


def test_uv_provides_a_missing_python(machine: Machine) -> None:
    machine.add("python3", "exit 1")
    machine.add("uv", f'[ "$1" != run ] || echo {machine.add("downloaded", PYTHON)}')
    assert machine.run().returncode == 0
    assert machine.interpreter() == "downloaded"


def python_of_release(release: str) -> str:
    """Return a Python that runs the script's own check of the interpreter, as if it were `release`."""
    pretend = f"import os, platform, sys, sysconfig; sys.version_info = ({release.replace('.', ',')}); exec(sys.argv[1])"
    return PYTHON.replace("echo HERE", f"{shlex.quote(sys.executable)} -c '{pretend}' \"$3\" >/dev/null && echo HERE")


@pytest.mark.parametrize("release", ["3.10.14", "3.11.0", "3.12.0", "3.12.2", "3.12.3", "3.13.0", "3.14.0"])
def test_setup_passes_over_exactly_the_pythons_that_the_package_excludes(machine: Machine, release: str) -> None:
    supported = SpecifierSet(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"])
    machine.add("python3.12", python_of_release(release))
    assert machine.run().returncode == 0
    assert machine.interpreter() == ("python3.12" if release in supported else "python3")


@pytest.mark.parametrize("release", ["3.9.6", "3.14.0"])
def test_unsupported_python_installs_the_pinned_uv_which_provides_another(machine: Machine, release: str) -> None:
    machine.add("python3", python_of_release(release))
    machine.add("pinned-uv", f'[ "$1" != run ] || echo {machine.add("downloaded", PYTHON)}')
    assert machine.run().returncode == 0
    assert machine.interpreter() == "downloaded"
    assert machine.run().stdout == ""
    (call,) = machine.calls("other pip")
    assert "--require-hashes" in call


@pytest.mark.parametrize("place", [".venv", ".venv.nosync"])
def test_every_package_is_imported_from_the_clone_without_pth_files(machine: Machine, place: str, tmp_path_factory) -> None:
    assert machine.run().returncode == 0
    if place != ".venv":
        (machine.folder / ".venv").symlink_to((machine.folder / ".venv").rename(machine.folder / place))
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    packages = [marker.parent.name for marker in ROOT.glob("*/py.typed")]
    assert "shardnet" in packages
    for package in packages:
        (machine.folder / package).mkdir()
        (machine.folder / package / "__init__.py").write_text("NAME = __file__")
        (machine.folder / package / "__main__.py").write_text(f"from {package} import NAME; print(NAME)")
        variables = {"PYTHONPATH": str(machine.folder / ".venv/lib/python3/site-packages")}
        done = subprocess.run([sys.executable, "-SPm", package], cwd=elsewhere, env=variables, capture_output=True, text=True)
        assert done.stdout == f"{machine.folder / package / '__init__.py'}\n", done.stderr


def test_make_setup_uses_the_python_variable_and_remembers_it_for_later_runs(machine: Machine) -> None:
    make = shutil.which("make")
    for name in ("first", "second"):
        machine.add(name, PYTHON)
    assert machine.run(make, "setup", PYTHON="first").returncode == 0
    assert machine.interpreter() == "first"
    assert machine.run(make, "setup", "PYTHON=second").returncode == 0
    assert machine.run(make, "setup").stdout == ""
    assert machine.interpreter() == "second"
    assert ".venv/bin/python -m ruff" in machine.run(make, "--dry-run", "lint", "PYTHON=second").stdout


@pytest.mark.parametrize(
    ("python", "variables", "remedy"),
    [
        ("exit 1", {}, "python3-venv"),
        (PYTHON, {"WITHOUT_PIP": "1"}, "python3-venv"),
        (PYTHON, {"PYTHON": "python2"}, "leave PYTHON unset"),
        (python_of_release("3.14.0"), {"WITHOUT_PIP": "1"}, "python3-venv"),
        (python_of_release("3.14.0"), {"UV": ""}, "leave UV unset"),
        (python_of_release("3.12.2"), {"PYTHON": "python3"}, "3.12.3"),
        (PYTHON, {"UV": "missing"}, "set UV="),
        (PYTHON, {"PROCESSOR": "x86_64"}, "docs/guide/compose.md"),
        (PYTHON, {"SYSTEM": "Linux", "PROCESSOR": "x86_64"}, "without glibc"),
    ],
    ids=["no Python", "no pip", "wrong PYTHON", "3.14 without pip", "uv forbidden", "early 3.12", "wrong UV", "Intel Mac", "musl"],
)
def test_unsupported_machine_fails_with_a_one_line_remedy(machine: Machine, python: str, variables: dict[str, str], remedy: str) -> None:
    machine.add("python3", python)
    done = machine.run(**variables)
    assert (done.returncode, done.stdout, done.stderr.count("\n")) == (1, "", 1)
    assert remedy in done.stderr


@pytest.mark.parametrize(("mode", "package"), [("checks", "chromium"), ("docker", "docker.io")])
def test_only_root_in_ci_installs_system_packages(machine: Machine, mode: str, package: str) -> None:
    assert machine.run("tools/setup.sh", mode).returncode == 0
    assert machine.run("tools/setup.sh", mode, CI="true", USER_ID="1000").returncode == 0
    assert not machine.calls("apt-get")
    assert machine.run("tools/setup.sh", mode, CI="true").returncode == 0
    assert {package, "docker-compose", "iproute2"} <= set(machine.calls("apt-get install")[0].split())
    # Installing Prometheus would start it.
    assert [call for call in machine.calls("apt-get") if "prometheus" in call] == ["apt-get download -q prometheus"] * (mode == "checks")
    assert {(machine.folder / ".venv/bin" / name).exists() for name in ("prometheus", "promtool")} == {mode == "checks"}


@pytest.mark.parametrize("mode", ["checks", "ape", "wake", "uv"])
def test_pip_gets_no_exception_before_the_option_that_would_cancel_it(machine: Machine, mode: str) -> None:
    assert machine.run("tools/setup.sh", mode).returncode == 0
    calls = [call for call in machine.calls("") if "--no-binary" in call]
    assert any(f"{'vyper' if mode == 'checks' else mode}.lock" in call for call in calls)
    assert not [call for call in calls if call.index("--no-binary") < call.rindex("--only-binary :all:")]


def test_make_clients_installs_the_npm_clients_even_if_ape_fails(machine: Machine) -> None:
    (machine.folder / "tools/clients.sh").symlink_to(machine.add("clients", "mkdir .venv/node22"))
    machine.add("python3", f'case "$*" in *ape.lock*) exit 1 ;; esac{PYTHON}')
    done = machine.run(shutil.which("make"), "clients")
    assert done.returncode != 0
    assert "ape.lock" in done.stderr
    assert (machine.folder / ".venv/node22").is_dir()


@pytest.fixture
def linux(machine: Machine) -> Machine:
    """A machine with everything that the Kubernetes cluster needs."""
    machine.add("uname", 'if [ "$1" = -s ]; then echo Linux; else echo x86_64; fi')
    machine.add("micromamba", 'echo "micromamba $*" >>calls; mkdir "$4"')
    for name in ("getconf", "dockerd", "containerd", "mmdebstrap", "ip", "iptables", "openssl"):
        machine.add(name, "")
    return machine


def test_second_kubernetes_setup_does_not_reinstall_it(linux: Machine) -> None:
    assert [linux.run("tools/setup.sh", "kubernetes").returncode for _ in range(2)] == [0, 0]
    assert len(linux.calls("micromamba create")) == 1


@pytest.mark.parametrize(("missing", "remedy"), [("root", "as root"), ("micromamba", "PATH"), ("dockerd", "apt-get install docker.io")])
def test_machine_that_cannot_run_kubernetes_fails_with_a_one_line_remedy(linux: Machine, missing: str, remedy: str) -> None:
    (linux.folder / "bin" / missing).unlink(missing_ok=True)
    done = linux.run("tools/setup.sh", "kubernetes", USER_ID="1000" if missing == "root" else "0")
    assert (done.returncode, done.stderr.count("\n")) == (1, 1)
    assert remedy in done.stderr


@pytest.mark.parametrize("target", ["test-docker", "test-kubernetes", "test-network", "soak-network"])
def test_target_whose_tests_need_root_fails_without_it(linux: Machine, target: str) -> None:
    done = linux.run(shutil.which("make"), target, USER_ID="1000")
    assert (done.returncode, done.stdout) == (2, "")
    assert f"run make {target} " in done.stderr


@pytest.mark.parametrize(("mode", "package"), [("actionlint", "actionlint"), ("compose", "docker-compose")])
def test_program_from_conda_forge_is_installed_once_and_only_with_micromamba(linux: Machine, mode: str, package: str) -> None:
    assert [linux.run("tools/setup.sh", mode).returncode for _ in range(2)] == [0, 0]
    (call,) = linux.calls("micromamba create")
    assert f"--override-channels --channel conda-forge {package}=" in call
    (linux.folder / "bin/micromamba").unlink()
    done = linux.run("tools/setup.sh", mode)
    assert (done.returncode, done.stderr.count("\n")) == (1, 1)
    assert "micromamba" in done.stderr
