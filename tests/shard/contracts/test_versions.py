"""A contract's current version follows from the names of the artefacts."""

import pytest

from shard.contracts import versions
from shard.contracts.artefacts import artefact
from shard.contracts.versions import current_version, find_superseded


@pytest.mark.parametrize(
    ("old", "current"),
    [
        ("kit/dao", "kit/dao_v3"),
        ("kit/dao_v2", "kit/dao_v3"),
        ("kit/rollup", "kit/rollup_v2"),
        ("kit/zk_rollup", "kit/zk_rollup_v2"),
        ("kit/gateway_v1", "kit/gateway"),
        ("token_v1", "token"),
        ("nft_v1", "nft"),
    ],
)
def test_only_the_older_version_is_superseded(old, current):
    assert find_superseded(artefact(old).bytecode.hex()) == (old, current)
    assert find_superseded(artefact(current).bytecode.hex()) is None


@pytest.mark.parametrize("bytecode", ["", "5f5ff3", artefact("kit/nft").bytecode.hex()], ids=["none", "foreign", "royalty NFT"])
def test_code_without_a_successor_is_not_superseded(bytecode):
    assert find_superseded(bytecode) is None


def test_versions_are_compared_as_numbers(monkeypatch):
    monkeypatch.setattr(versions, "_artefact_names", lambda: ["lock", "lock_v1", "lock_v10", "lock_v9", "lockbox_v11"])
    assert current_version("lock") == "lock_v10"
