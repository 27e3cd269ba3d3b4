"""Every documented way to install shardnet names a supported Python, because the reader's default may be too new."""

import re
import tomllib
from pathlib import Path

import pytest
from packaging.specifiers import SpecifierSet

from tests.test_docs import CURRENT, code_lines, name

ROOT = Path(__file__).parents[2]
SUPPORTED = SpecifierSet(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"])
INSTALLER = r"\b(?:uv tool (?:install|run)|uvx|uv add|pipx (?:install|run)|pip3? install)\b"
SOURCE = r"git\+|\.whl|SHARDNET_| (?:\.|shardnet)(?: |$)"


def routes(text: str) -> list[str]:
    """Return the commands of a page that install shardnet, also those in workflows."""
    workflows = "".join(re.findall(r"^```ya?ml\n(.*?)^```", text, re.MULTILINE | re.DOTALL)).replace("\\\n", "")
    return [line for line in (*code_lines(text), *workflows.splitlines()) if re.search(rf"{INSTALLER}.*(?:{SOURCE})", line)]


def names_supported_python(command: str) -> bool:
    """A plain 3.12 does not count, because it may select 3.12.0."""
    versions = re.findall(r"python[ =]?(3\.[\d.]+)", command)
    return bool(versions) and all(version in SUPPORTED for version in versions)


def test_check_finds_the_routes_that_leave_the_python_to_chance() -> None:
    bad = ["uv tool install dist/shardnet-*.whl", "pipx install git+URL", "pip install .", "uv tool install --python 3.12 ."]
    good = ["uv tool install --python 3.13 .", "python3.11 -m pip install git+URL"]
    found = routes(" ".join(f"`{command}`" for command in (*bad, *good, "pip install pytest", "uv tool install")))
    assert found == bad + good
    assert list(filter(names_supported_python, found)) == good


@pytest.mark.parametrize("page", CURRENT, ids=name)
def test_documented_routes_name_a_supported_python(page: Path) -> None:
    assert [command for command in routes(page.read_text()) if not names_supported_python(command)] == []


def test_installation_page_opens_with_the_command_that_chooses_a_python_itself() -> None:
    text = (ROOT / "docs/guide/installation.md").read_text()
    assert code_lines(text)[0] == "make setup"
    assert routes(text)
