"""Every entry point that executes contracts refuses the releases of Python that the package excludes."""

import os
import re
import subprocess
import sys
import tomllib
from contextlib import nullcontext
from pathlib import Path

import pytest
from packaging.specifiers import SpecifierSet

from primitives.errors import StartupRefused, UserError
from primitives.support import python_release
from shardnet.testing import start_network
from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[3]
REFUSAL = r"Python 3\.12\.2 cannot execute [^\n]*3\.12\.3[^\n]*"


@pytest.mark.parametrize("release", ["3.11.0", "3.11.2", "3.12.0", "3.12.1", "3.12.2", "3.12.3", "3.12.10", "3.13.0"])
def test_check_agrees_with_the_package_metadata(release, monkeypatch):
    supported = SpecifierSet(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"])
    monkeypatch.setattr(python_release, "version_info", (*map(int, release.split(".")), "final", 0))
    with nullcontext() if release in supported else pytest.raises(StartupRefused):
        python_release.check_python_release()


@pytest.fixture
def early_python(tmp_path, monkeypatch):
    """Make the check see Python 3.12.2 in every child process."""
    (tmp_path / "sitecustomize.py").write_text(f"import {python_release.__name__} as module\nmodule.version_info = (3, 12, 2)\n")
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}{os.pathsep}{ROOT}")


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (["-m", "shardnet", "node", "--config", "missing.toml"], 2),
        (["-m", "shardnet", "dev", "--json", "--help"], 2),
        (["-c", "from shardnet.cli.main import anvil; anvil(['--help'])"], 2),
        (["-m", "shardnet.simulator.seeds", "--seeds", "1", "--views", "1", "--jobs", "1"], 1),
    ],
    ids=["node", "dev", "shardnet-anvil", "seeds"],
)
def test_command_refuses_in_one_line(early_python, tmp_path, arguments, code):
    done = subprocess.run([sys.executable, *arguments], cwd=tmp_path, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert (done.returncode, done.stdout) == (code, "")
    assert re.fullmatch(rf"[Ee]rror: {REFUSAL}\n", done.stderr)


def test_start_network_raises_the_refusal(tmp_path, monkeypatch):
    monkeypatch.setattr(python_release, "version_info", (3, 12, 2))
    with pytest.raises(UserError, match=REFUSAL), start_network(folder=tmp_path):
        pass
