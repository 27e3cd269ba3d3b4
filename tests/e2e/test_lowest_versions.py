"""Runs shardnet with the lowest version of each dependency that requirements/runtime.in accepts. It needs a package index."""

import ast
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from shardnet.cli.main import cli
from tests.e2e.harness import ROOT
from tests.e2e.test_readme import run_examples
from tests.readme import EXAMPLES

UV = ROOT / ".venv-uv/bin/uv"
PACKAGES = ("consensus", "node", "p2p", "primitives", "shard", "shardnet")
STEPS = ("make start", "--to-shard 1 --wait finalized", "buy 2 --trace")
"""Parts of the README's examples that start the network, send a coin and buy tickets."""
CALL_ON_SHARD = '[ "$(shardnet call $shop --shard 1 sold)" = 2 ]\n'
"""Reads the number of sold tickets. This needs a click that tells an option's callback whether the user gave the option."""


def lowest_requirements() -> str:
    """Return the requirements with each lower bound as an exact version, so that a bound that cannot be installed fails."""
    lines = [line for line in (ROOT / "requirements/runtime.in").read_text().splitlines() if line and not line.startswith("#")]
    lowest = [re.sub(r"^([\w.-]+)>=", r"\1==", line) for line in lines]
    assert [line for line in lowest if not re.match(r"[\w.-]+==", line)] == [], "give each dependency a lower bound"
    return "\n".join(lowest)


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A virtual environment with a wheel of the working tree, and the lowest versions of its dependencies."""
    if not UV.exists():
        pytest.skip("uv is not installed: run make setup-uv")
    folder = tmp_path_factory.mktemp("lowest")
    # A build writes into its source folder, so it gets a copy.
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", ":!tests"]
    for name in subprocess.check_output(listing, cwd=ROOT, text=True).split("\0"):
        if (ROOT / name).is_file():
            (folder / "source" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, folder / "source" / name)
    (folder / "lowest.txt").write_text(lowest_requirements())
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", "venv"], cwd=folder, check=True)
    install = [UV, "pip", "install", "--python", "venv/bin/python", "--overrides", "source/requirements/overrides.txt"]
    subprocess.run([*install, "--quiet", "--requirements", "lowest.txt", "./source"], cwd=folder, check=True)
    return folder / "venv"


def test_every_command_loads(environment: Path, tmp_path: Path) -> None:
    script = "import sys; from shardnet.cli.main import cli\nfor name in sys.argv[1:]: cli([name, '--help'], standalone_mode=False)"
    names = cli.list_commands(None)
    done = subprocess.run([environment / "bin/python", "-I", "-c", script, *names], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    done = subprocess.run([environment / "bin/shardnet", "statsu"], cwd=tmp_path, capture_output=True, text=True)
    assert (done.returncode, "status" in done.stderr, "Traceback" in done.stderr) == (2, True, False), done.stderr


def test_names_that_are_imported_inside_functions_exist_too(environment: Path, tmp_path: Path) -> None:
    bounded = re.findall(r"^([\w-]+)>=", (ROOT / "requirements/runtime.in").read_text(), re.MULTILINE)
    modules = {name.lower().replace("-", "_") for name in bounded}
    statements = {
        ast.unparse(node)
        for package in PACKAGES
        for path in (environment.parent / "source" / package).rglob("*.py")
        for node in ast.walk(ast.parse(path.read_bytes()))
        if isinstance(node, ast.ImportFrom) and str(node.module).partition(".")[0] in modules
    }
    assert any("eth_account" in each for each in statements)
    done = subprocess.run([environment / "bin/python", "-I", "-c", "\n".join(statements)], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_network_and_purchase_of_the_readme_work(environment: Path, tmp_path: Path) -> None:
    examples = [example for example in EXAMPLES if any(step in example[0] for step in STEPS)]
    assert len(examples) == len(STEPS)
    run_examples([*examples, (CALL_ON_SHARD + "shardnet status\n", "")], environment, tmp_path)
