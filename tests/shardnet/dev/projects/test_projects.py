"""Projects for other development chains pass unchanged, given only a URL or the command's name."""

import hashlib
import json
import os
import platform
import re
import shutil
import socket
import subprocess
from pathlib import Path

import pytest

from primitives.hashing import keccak256
from tests.e2e.clients import require_installed
from tests.e2e.harness import ROOT
from tests.ports import reserve_port
from tests.shardnet.dev.support import ANVIL, running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long
HERE = Path(__file__).parent
APE = ROOT / ".venv-ape" / "bin" / "ape"
WAKE = ROOT / ".venv-wake" / "bin" / "wake"


def run(project: str, folder: Path, *command: object, path: tuple[Path, ...] = (), **variables: str) -> str:
    """Run a command in a copy of a project, with `path` ahead of the PATH and `folder` as its home. Return its output."""
    copy = shutil.copytree(HERE / project, folder / project, ignore=shutil.ignore_patterns("node_modules"))
    if (HERE / project / "node_modules").exists():
        (copy / "node_modules").symlink_to(HERE / project / "node_modules")
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "XDG_"))}
    variables |= {"PATH": os.pathsep.join([*map(str, path), os.environ["PATH"]]), "HOME": str(folder), "CI": "1", "NO_COLOR": "1"}
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))  # A tool that looks for compilers or updates reaches this port instead of the internet.
        variables |= dict.fromkeys(("https_proxy", "HTTPS_PROXY"), f"http://127.0.0.1:{closed.getsockname()[1]}")
        variables |= dict.fromkeys(("no_proxy", "NO_PROXY"), "127.0.0.1,localhost")
        env = inherited | variables
        done = subprocess.run(command, cwd=copy, env=env, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_hardhat_governor_project_passes_its_tests_against_the_dev_node(tmp_path: Path) -> None:
    require_installed("hardhat", HERE / "hardhat" / "node_modules" / "hardhat")
    with running() as dev:
        output = run("hardhat", tmp_path, "node", "node_modules/.bin/hardhat", "test", "--network", "localhost", ETH_RPC_URL=dev.url)
    assert "5 passing" in output


def test_vitest_project_passes_when_prool_launches_shardnet_in_place_of_anvil(tmp_path: Path) -> None:
    if not (HERE / "vitest" / "node_modules" / "prool").exists():
        pytest.skip("prool is not installed: run make clients with Node 22 or micromamba")
    output = run("vitest", tmp_path, "node", "node_modules/.bin/vitest", "run", path=(ROOT / ".venv" / "node22" / "bin", ANVIL.parent))
    assert re.search(r"Tests +5 passed \(5\)", output)


def run_ape(folder: Path, url: str, *path: Path) -> None:
    if not APE.exists():
        pytest.skip("Ape is not installed: run make clients on Linux with Python 3.11 or 3.12")
    assert " 6 passed" in run("ape", folder, APE, "test", path=(*path, APE.parent), APE_FOUNDRY_HOST=url)


@pytest.mark.release
def test_ape_project_passes_its_tests_against_the_dev_node(tmp_path: Path) -> None:
    with running() as dev:
        run_ape(tmp_path, dev.url)


@pytest.mark.real_time  # Ape gives its node 20 s to start, and has no setting for that.
def test_tests_of_an_ape_project_pass_when_ape_launches_shardnet_as_anvil(tmp_path: Path) -> None:
    (tmp_path / "anvil").symlink_to(ANVIL)
    run_ape(tmp_path, f"http://127.0.0.1:{reserve_port()}", tmp_path)


def install_compiler_for_wake(home: Path) -> None:
    """Install the project's `solc.cjs` in Wake's folder of compilers, and list it there with its checksums."""
    version, script = "0.8.30", (HERE / "wake" / "solc.cjs").read_bytes()
    program = home / ".local" / "share" / "wake" / "compilers" / "solc" / "solc"
    program.parent.mkdir(parents=True)
    program.write_bytes(script)
    program.chmod(0o755)
    checksums = {"sha256": hashlib.sha256(script).hexdigest(), "keccak256": keccak256(script).hex()}
    build = {"path": "solc", "version": version, "longVersion": version, "build": "", "urls": []} | checksums
    (program.parents[1] / "solc.json").write_text(json.dumps({"builds": [build], "releases": {version: "solc"}, "latestRelease": version}))


@pytest.mark.release
def test_wake_project_passes_its_tests_when_wake_launches_shardnet_as_anvil(tmp_path: Path) -> None:
    solc = HERE / "hardhat" / "node_modules" / "solc"
    if not WAKE.exists() or not solc.exists() or platform.machine() == "aarch64":
        pytest.skip("Wake is not installed: run make clients with npm and Python 3.11 or 3.12, on x86-64 or macOS")
    install_compiler_for_wake(tmp_path)
    (tmp_path / "anvil").symlink_to(ANVIL)
    variables = {"SOLC_PACKAGE": str(solc), "ETH_HASH_BACKEND": "pycryptodome"}  # This process has chosen a backend that Wake lacks.
    output = run("wake", tmp_path, "sh", "-c", "wake init pytypes && wake test", path=(tmp_path, WAKE.parent), **variables)
    assert " 11 passed" in output
