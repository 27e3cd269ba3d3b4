"""A token of 0.8.0 has the same creation code, and so the same address, with today's kit."""

from typing import Any

from tests.e2e.clients import PACKAGES, require_installed
from tests.released import solidity
from tests.released.kept import ROOT
from tests.released.programs import archive
from tests.shardnet.tokens.project import OPENZEPPELIN

RELEASE = "54633cc"
TOKEN = "docs/examples/auction/src/Gold.sol"


def released_kit() -> archive.Files:
    """Return the release's Solidity that applications import, by its path in `contracts`."""
    files = archive.below(archive.read(RELEASE), f"init/counter/{archive.KIT}contracts/")
    return {name: content for name, content in files.items() if "testing/" not in name}


def todays_kit() -> archive.Files:
    return {name: (ROOT / "shardnet/kit/contracts" / name).read_bytes() for name in released_kit()}


def creation_code(kit: archive.Files) -> Any:
    """Compile the released token. By default, solc appends a hash of all its sources, so even a changed comment changes the result."""
    sources = {f"shardnet-kit/contracts/{name}": text.decode() for name, text in kit.items() if name.rpartition("/")[0] in ("", "tokens")}
    sources["Gold.sol"] = archive.read(RELEASE)[TOKEN].decode()
    compiled = solidity.compile_sources(sources | solidity._imported_packages(sources), "evm.bytecode.object")
    return compiled["contracts"]["Gold.sol"]["Gold"]["evm"]["bytecode"]["object"]


def test_released_token_keeps_its_creation_code() -> None:
    require_installed("solc or OpenZeppelin", PACKAGES / "solc", OPENZEPPELIN)
    assert creation_code(todays_kit()) == creation_code(released_kit()) != ""


def test_solidity_that_applications_import_keeps_its_text() -> None:
    today = todays_kit()
    assert "tokens/ShardERC20.sol" in today
    changed = [name for name, content in released_kit().items() if today[name] != content]
    assert not changed, "the text of these files fixes the addresses of users' contracts: put the change into a new file"
