"""A project of `shardnet init` with OpenZeppelin and the guide's auction."""

import re
import runpy
import shutil
from pathlib import Path
from typing import Any, NamedTuple

from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.kit.test_message_pages import TOKENS
from tests.shardnet.kit.test_project import run

EXAMPLE = ROOT / "docs/examples/auction"
POOL = ROOT / "docs/examples/pool"
SOLIDITY = Path(__file__).with_name("solidity")
OPENZEPPELIN = PROJECT / "node_modules/@openzeppelin"
GUIDE_FILES = dict(re.findall(r"Save this as `([^`]+)`[^\n]*\n\n```\w+\n(.*?)^```", TOKENS, re.MULTILINE | re.DOTALL))
"""The files that the guide prints, by path."""


class User(NamedTuple):
    """A user as a workload sees it."""

    address: str
    shard: int


def load_workload() -> dict[str, Any]:
    """Return the names that the pool's workload defines."""
    return runpy.run_path(str(POOL / "workload.py"))


def create_project(folder: Path, *sources: str, solc: Path = PACKAGES / "solc") -> Path:
    """Create the project in `folder`, with these files of solidity/ besides the auction's. Return the folder."""
    require_installed("OpenZeppelin", PACKAGES / ".bin/forge", solc, OPENZEPPELIN)
    run(folder, "bash", "-ec", "shardnet init; rm src/* test/*; mkdir node_modules")
    (folder / "node_modules/solc").symlink_to(solc)
    (folder / "node_modules/@openzeppelin").symlink_to(OPENZEPPELIN)
    shutil.copytree(EXAMPLE / "src", folder / "src", dirs_exist_ok=True)
    for name in sources:
        shutil.copy(SOLIDITY / name, folder / ("test" if name.endswith(".t.sol") else "src"))
    return folder
