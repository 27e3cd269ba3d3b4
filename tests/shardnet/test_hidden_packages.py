"""A project's own module that has the name of one of our packages."""

import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from shardnet.hidden_packages import PACKAGES, naming_hidden_packages

IMPORTS = ("-c", "from shardnet.testing import start_network")
USES_FIXTURE = ("-m", "pytest", "-q", "-p", "shardnet.testing.plugin")


def run_beside(module, arguments, folder):
    (folder / module).parent.mkdir(exist_ok=True)
    (folder / module).write_text("WAD = 10**18\n")
    (folder / "test_accounts.py").write_text("def test_accounts(shardnet):\n    assert shardnet.accounts\n")
    environment = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    return subprocess.run([sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.long
@pytest.mark.parametrize(
    ("module", "arguments"),
    [
        ("primitives.py", USES_FIXTURE),
        ("primitives.py", IMPORTS),
        ("shard.py", IMPORTS),
        *(
            pytest.param(
                f"{package}.py", ("-m", "shardnet", "simulate", "--seed", "1"), marks=() if package == "node" else pytest.mark.release
            )
            for package in PACKAGES
        ),
    ],
)
def test_error_names_the_module(module, arguments, tmp_path):
    done = run_beside(module, arguments, tmp_path)
    assert done.returncode == 1
    assert f"{tmp_path / Path(module).parts[0]}' hides shardnet's package" in done.stdout + done.stderr


def test_module_that_hides_an_unused_package_is_allowed(tmp_path):
    assert run_beside("node.py", IMPORTS, tmp_path).returncode == 0


@pytest.mark.parametrize("name", ["primitives.absent", "json.absent", "absent"])
def test_other_import_errors_stay(name):
    with pytest.raises(ModuleNotFoundError), naming_hidden_packages(ValueError):
        __import__(name)


def test_all_installed_packages_are_known():
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())
    assert {*PACKAGES, "shardnet"} == {each.rstrip("*") for each in project["tool"]["setuptools"]["packages"]["find"]["include"]}
