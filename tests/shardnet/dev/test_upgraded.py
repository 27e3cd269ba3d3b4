"""An upgraded `dev` network: snapshots, rollbacks, receipt proofs, skipped blocks and saved states."""

import pytest

from consensus.beacon.receipt_proof import verify_receipt_proof
from node.core.effects import AcceptVersion
from node.core.records import GENESIS_KEY
from primitives.errors import InvalidControl
from primitives.forks import GENESIS_VERSION
from primitives.rules import NEWEST
from primitives.upgrades import version_of
from shardnet.dev import controls, journal
from tests.shardnet.dev.test_sequencer import running

AMSTERDAM = version_of(NEWEST, "amsterdam")
SLOTNUM = {"data": "0x4b5f5260205ff3"}
"""A creation that succeeds only under Amsterdam."""


async def upgrade(node):
    await node.network.driver.tell(AcceptVersion(AMSTERDAM))
    await node.network.wait_for_rest()
    assert versions(node) == {AMSTERDAM}


def versions(node):
    core = node.network.core
    return {core.beacon.upgrades.active, *core.beacon.upgrades.crosslinked, *(chain.version for chain in core.shards.values())}


async def runs_amsterdam(node, block="latest"):
    return isinstance(await node("eth_call", SLOTNUM, block), str)


async def test_revert_to_a_snapshot_undoes_the_upgrade_until_it_is_accepted_again():
    async with running() as node:
        marker = node.network.databases[-1].get(GENESIS_KEY)
        snapshot = await node("evm_snapshot")
        await upgrade(node)
        assert await runs_amsterdam(node)
        await node("evm_revert", snapshot)
        await node.send_across()
        assert (versions(node), node.network.databases[-1].get(GENESIS_KEY)) == ({GENESIS_VERSION}, marker)
        assert not await runs_amsterdam(node)
        await upgrade(node)


async def test_upgrade_that_another_has_overtaken_is_refused_and_mines_nothing(monkeypatch):
    """Two requests can both pass their check before either gets its turn."""
    async with running() as node:
        await upgrade(node)
        dev_controls = node.network.backend.controls
        monkeypatch.setattr(dev_controls.runner, "mine_until", None)
        await dev_controls.upgrade(AMSTERDAM)
        with pytest.raises(InvalidControl, match="cannot go back"):
            await dev_controls.upgrade(version_of(NEWEST, "osaka"))


async def test_rollback_to_before_the_upgrade_undoes_it():
    async with running() as node:
        await node("anvil_mine", "0x1")
        await upgrade(node)
        await node("anvil_rollback", 2)
        assert versions(node) == {GENESIS_VERSION}


@pytest.mark.parametrize("shard", [0, 1])
@pytest.mark.parametrize("method", ["anvil_rollback", "anvil_reorg"])
async def test_rollback_to_the_last_block_before_the_upgrade_undoes_it_and_mines_nothing(shard, method):
    async with running() as node:
        await node.send_across()
        before = await node("eth_getBlockByNumber", "latest", False, shard=shard)

        async def depth():
            return int(await node("eth_blockNumber", shard=shard), 16) - int(before["number"], 16)

        for _ in range(2):  # The upgrade can be repeated.
            await node.network.backend.controls.upgrade(AMSTERDAM)
            await node.send_across()
            assert await node("anvil_rollback", await depth() - 1, shard=shard) is None
            assert versions(node) == {AMSTERDAM}
            if method == "anvil_reorg":
                assert await node(method, await depth(), [], shard=shard) is None
                assert versions(node) == {GENESIS_VERSION}
            await node("anvil_rollback", await depth(), shard=shard)
            assert (await node("eth_getBlockByNumber", "latest", False, shard=shard), versions(node)) == (before, {GENESIS_VERSION})


async def test_rollback_over_an_upgrade_that_has_left_the_undo_log_is_refused(monkeypatch):
    monkeypatch.setattr(journal, "ROLLBACK_STEPS_MAX", 16)
    async with running() as node:
        dev_controls = node.network.backend.controls
        await dev_controls.upgrade(AMSTERDAM)
        log = dev_controls._memory._journal
        while log.can_undo_upgrade(1, 1, GENESIS_VERSION):
            await node("evm_snapshot")
        with pytest.raises(InvalidControl, match="the upgrade after block 1 can no longer be undone"):
            await dev_controls.roll_back(1, 1)
        assert (await node("eth_blockNumber", shard=1), versions(node)) == ("0x2", {AMSTERDAM})


async def test_receipt_proofs_from_before_and_after_the_upgrade_verify_against_genesis():
    async with running() as node:
        before = await node.send_across()
        await upgrade(node)
        for sent in (before, await node.send_across()):
            proof = await node("shard_getReceiptProof", sent["transactionHash"])
            assert verify_receipt_proof(bytes.fromhex(proof["proof"][2:]), node.network.genesis).receipt.amount == 5


async def test_skipped_blocks_have_the_version_of_their_range(monkeypatch):
    monkeypatch.setattr(controls, "LAST_BLOCKS", 2)
    async with running() as node:
        await node("hardhat_mine", hex(5_000))
        await upgrade(node)
        await node("hardhat_mine", hex(5_000))
        assert [await runs_amsterdam(node, hex(number)) for number in (2_500, 7_500)] == [False, True]
        parent, child = [await node("eth_getBlockByNumber", hex(number), False) for number in (7_500, 7_501)]
        assert (await node("eth_getBlockByHash", child["parentHash"], False)) == parent


async def test_saved_state_resumes_upgraded():
    async with running() as node:
        await upgrade(node)
        values = [database.copy() for database in node.network.databases]
    async with running(node.network.genesis, values) as restarted:
        await restarted.send_across()
        assert versions(restarted) == {AMSTERDAM}
