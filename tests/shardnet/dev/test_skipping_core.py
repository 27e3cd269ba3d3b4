"""Skipped blocks in a network in memory: concurrent work, rollbacks, pruning, and the rules of a node."""

import threading

import pytest
import trio

from node.controls import controls as node_controls
from primitives.errors import InvalidBlock, InvalidControl
from primitives.genesis import parse_genesis
from primitives.headers import ShardHeader
from primitives.rules import VERSIONS
from shard.database.memory import MemoryDatabase
from shard.engine.reference import ReferenceEngine
from shard.engines import replay_function
from shard.executor.executor import ShardExecutor
from shard.executor.store import schema
from shard.pruning.blocks import HEADERS_KEPT
from shardnet.dev import controls, executor
from tests.node.rpc.test_pruned import RECEIVER
from tests.shardnet.dev.test_sequencer import running

MILLION = 10**6


@pytest.fixture
def short_end(monkeypatch):
    """Mine only two blocks after a skipped range."""
    monkeypatch.setattr(controls, "LAST_BLOCKS", 2)


async def test_transaction_sent_while_blocks_are_skipped_is_mined_after_them(monkeypatch, short_end):
    started, released, skip = threading.Event(), threading.Event(), executor.skip_blocks

    def held(*arguments):
        started.set()
        released.wait()
        return skip(*arguments)

    monkeypatch.setattr(executor, "skip_blocks", held)
    async with running() as node:
        chain, receipts = node.network.core.shards[0], []

        async def send():
            receipts.append(await node.send({"to": RECEIVER, "value": "0x1"}))

        async with trio.open_nursery() as nursery:
            try:
                nursery.start_soon(node, "hardhat_mine", hex(MILLION))
                await trio.to_thread.run_sync(started.wait)
                nursery.start_soon(send)
                await node.network.driver.until(lambda: chain.started_height > chain.tree.head.info.height)
            finally:
                released.set()
        assert int(receipts[0]["blockNumber"], 16) == MILLION
        assert (await node("eth_getBalance", RECEIVER, "latest"), await node("eth_getBlockTransactionCountByNumber", "0xa")) == (
            "0x1",
            "0x0",
        )


async def test_rollback_stops_above_a_skipped_range(short_end):
    async with running() as node:
        await node("hardhat_mine", hex(MILLION))
        assert await node("anvil_rollback", 3) < 0
        await node("anvil_rollback", 2)
        assert await node("eth_blockNumber") == hex(MILLION - 1)
        await node.send_across()
        assert await node("eth_getBalance", RECEIVER, "latest", shard=1) == "0x5"


async def test_request_that_can_never_skip_is_bounded(monkeypatch):
    monkeypatch.setattr(controls, "is_steady", lambda chain, times: False)
    monkeypatch.setattr(node_controls, "MINED_BLOCKS_MAX", 16)
    async with running() as node:
        with pytest.raises(InvalidControl, match=f"mined only 16 of {MILLION} blocks"):
            await node.network.backend.controls.mine(0, MILLION, 1)


@pytest.mark.parametrize("is_first_round", [False, True])
async def test_pruning_passes_over_a_skipped_range(short_end, is_first_round):
    async with running() as node:
        values = node.network.databases[0].values
        await node.send({"to": RECEIVER, "value": "0x1"})
        if not is_first_round:
            await node.prune_shard(0)
        head = int(await node("hardhat_mine", hex(10**9)), 16)
        node.network.crosslinker.crosslink()
        await node.network.wait_for_rest()
        assert await node.prune_shard(0) == head - 3  # This is a skipped block.
        history = {"to": "0x0000f90827f1c53a10cb7a02335b175320002935", "data": f"0x{head - 1000:064x}"}
        assert await node("eth_call", history, hex(head - 3)) == await node("eth_call", history, "latest") != "0x"
        assert await node("eth_getBalance", RECEIVER, hex(head - 3)) == "0x1"
        assert await node("eth_getBlockByNumber", hex(MILLION), False) == 4444
        await node("hardhat_mine", hex(HEADERS_KEPT + 10))
        node.network.crosslinker.crosslink()
        await node.network.wait_for_rest()
        assert await node.prune_shard(0) > head + HEADERS_KEPT
        assert not [key for key in values if key[:1] == schema.SKIPPED_TABLE or schema.height_key(0) < key < schema.height_key(head)]
        assert (await node.send({"to": RECEIVER, "value": "0x1"}))["status"] == "0x1"


async def test_node_rejects_skipped_blocks_and_the_block_after_them(short_end):
    async with running() as node:
        await node("hardhat_mine", hex(MILLION))
        network = node.network
    genesis, store = parse_genesis(network.genesis.to_json()), network.executors[0]._executor.store
    assert not any(rules.allows_skipped_blocks or rules.has_random_per_block for rules in (*VERSIONS.values(), genesis.parameters.rules))
    database = MemoryDatabase()
    regular = ShardExecutor(
        database,
        genesis,
        0,
        ReferenceEngine(genesis.parameters, 0, schema.StateReader(database), replay_function(genesis.parameters)),
        lambda: 0.0,
    )

    def execute(height):
        block = store.block(store.canonical(height)).result
        header = ShardHeader.decode(store.block(store.canonical(min(height, 9))).result.header)
        regular.execute(store.body(block.hash), network.core.beacon.reference(0, header.parent_beacon_block_root), header.coinbase)

    for height in range(1, 10):
        execute(height)
    for height in (10, MILLION - 1):
        with pytest.raises(InvalidBlock):
            execute(height)
