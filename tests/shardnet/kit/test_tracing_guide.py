"""Runs the first example of docs/guide/tracing.md as a reader does."""

import re
from pathlib import Path

import pytest

from shardnet.testing import start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.kit.test_project import run

pytestmark = [pytest.mark.long, pytest.mark.e2e]
GUIDE = (ROOT / "docs/guide/tracing.md").read_text()
VARYING = r"0x\w{4}…\w*|[\d.]+…|\d+,\d{3}|(?<=block )\d+"
"""Abbreviated hashes and amounts, gas, and block numbers."""


def pattern_of(line: str) -> str:
    """Return a pattern for a line of the guide's output. A line with only an ellipsis stands for any lines."""
    text = line.lstrip(" │├└─")
    if text == "…":
        return r"(?:.*\n)*?"
    return "[ │├└─]*" + r"\S+".join(map(re.escape, re.split(VARYING, text))) + r"\n"


def test_first_example_prints_the_tree_that_the_guide_shows(tmp_path: Path) -> None:
    require_installed("forge", PACKAGES / ".bin/forge", PACKAGES / "solc")
    lines = re.search(r"^```console\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)[1].splitlines()
    commands = "\n".join(line.removeprefix("$ ") for line in lines if line.startswith("$ "))
    run(tmp_path, "bash", "-ec", f"shardnet init; rm test/*; mkdir node_modules; ln -s '{PACKAGES}/solc' node_modules; forge build")
    with start_network(args=["--quiet"], folder=tmp_path) as network:
        on_free_port = f'shardnet() {{ command shardnet "$@" --rpc {network.url}; }}\n'
        printed = run(tmp_path, "bash", "-ec", f"{on_free_port}{commands} 2>&1", check=False, PYTHONUNBUFFERED="1")
    assert re.fullmatch("".join(pattern_of(line) for line in lines if not line.startswith("$ ")), printed), printed
    assert "Inbox." not in printed
