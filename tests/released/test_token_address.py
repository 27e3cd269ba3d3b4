"""A token of 0.8.0 or later has the same creation code, and so the same address, with today's kit."""

from typing import Any

import pytest

from tests.e2e.clients import PACKAGES, require_installed
from tests.released import solidity
from tests.released.kept import ROOT, SINCE_0_8
from tests.released.programs import archive
from tests.shardnet.tokens.project import OPENZEPPELIN

pytestmark = pytest.mark.parametrize("release", SINCE_0_8)

TOKEN = "docs/examples/auction/src/Gold.sol"


def released_kit(release: str) -> archive.Files:
    """Return the release's Solidity that applications import, by its path in `contracts`."""
    files = archive.below(archive.read(release), f"init/counter/{archive.KIT}contracts/")
    return {name: content for name, content in files.items() if "testing/" not in name}


def todays_kit(release: str) -> archive.Files:
    return {name: (ROOT / "shardnet/kit/contracts" / name).read_bytes() for name in released_kit(release)}


def creation_code(release: str, kit: archive.Files) -> Any:
    """Compile the released token. By default, solc appends a hash of all its sources, so even a changed comment changes the result."""
    sources = {f"shardnet-kit/contracts/{name}": text.decode() for name, text in kit.items() if name.rpartition("/")[0] in ("", "tokens")}
    sources["Gold.sol"] = archive.read(release)[TOKEN].decode()
    compiled = solidity.compile_sources(sources | solidity._imported_packages(sources), "evm.bytecode.object")
    return compiled["contracts"]["Gold.sol"]["Gold"]["evm"]["bytecode"]["object"]


def test_released_token_keeps_its_creation_code(release: str) -> None:
    require_installed("solc or OpenZeppelin", PACKAGES / "solc", OPENZEPPELIN)
    assert creation_code(release, todays_kit(release)) == creation_code(release, released_kit(release)) != ""


def test_solidity_that_applications_import_keeps_its_text(release: str) -> None:
    today = todays_kit(release)
    assert "tokens/ShardERC20.sol" in today
    changed = [name for name, content in released_kit(release).items() if today[name] != content]
    assert not changed, "the text of these files fixes the addresses of users' contracts: put the change into a new file"
