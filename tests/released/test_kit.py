"""The contracts and the kit keep their released names, ABIs and code."""

import pytest

from tests.e2e.clients import PACKAGES, require_installed
from tests.released import abis, solidity
from tests.released.kept import ROOT, SINCE_0_2, SINCE_0_5, SINCE_0_8, compare, released, require_kept


@pytest.fixture
def packages():
    require_installed("solc or viem", PACKAGES / "solc", PACKAGES / "viem")


@pytest.mark.parametrize("release", SINCE_0_5)
def test_compiled_contracts_keep_their_code_and_every_name_in_their_abis(release):
    require_kept(release, "artifacts", compare(released(release, "artifacts"), abis.artifacts(ROOT), "artifacts"))


@pytest.mark.parametrize("release", SINCE_0_5)
def test_javascript_keeps_its_exports_and_abis(release, packages):
    require_kept(release, "javascript", compare(released(release, "javascript"), abis.javascript(ROOT), "javascript"))


@pytest.mark.parametrize("release", SINCE_0_5)
def test_solidity_keeps_its_declarations(release, packages):
    require_kept(release, "solidity", compare(released(release, "solidity"), solidity.declarations(ROOT), "solidity"))


@pytest.mark.parametrize("release", SINCE_0_2)
def test_released_solidity_file_loses_no_name(release, packages):
    require_kept(release, "exports", compare(released(release, "exports"), solidity.exports(ROOT), "exports"))


@pytest.mark.parametrize("release", SINCE_0_5)
def test_released_solidity_file_gains_no_name(release, packages):
    today = solidity.exports(ROOT)
    gained = [f"{file}: {name}" for file, names in released(release, "exports").items() for name in today[file] if name not in names]
    assert not gained, "these names can collide with a user's own: put them into a new file that no released file imports"


@pytest.mark.parametrize("release", SINCE_0_8)
def test_released_base_contract_gains_no_member(release, packages):
    today = solidity.members(ROOT)
    gained = [f"{base}.{name}" for base, names in released(release, "members").items() for name in today[base] if name not in names]
    assert not gained, "these members can collide with an heir's own: put them into a new base or a library"


def test_members_include_all_that_can_collide_with_an_heirs(tmp_path, packages):
    source = tmp_path / "shardnet/kit/contracts/Base.sol"
    source.parent.mkdir(parents=True)
    source.write_text("""
        abstract contract Parent { enum Failure { Skip } event Sent(uint8 kind); function relay(uint256 count) private {} }
        abstract contract Base is Parent { uint256 internal count; uint256 private hidden; constructor() {} receive() external payable {} }
    """)
    assert solidity.members(tmp_path)["Base.sol: Base"] == ["Failure", "Sent(uint8)", "count", "receive()", "relay(uint256)"]
