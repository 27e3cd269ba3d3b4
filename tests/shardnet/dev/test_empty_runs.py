"""Runs of empty blocks are the blocks that mining them one by one gives."""

import random
from dataclasses import replace
from itertools import pairwise

import pytest
import trio
from msgspec import structs

from node.controls.controls import Controls
from node.core.effects import Now
from node.driver import clock
from node.rpc.limits import BLOCKS_PER_PASS
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES
from shardnet.dev import controls, driver, empty_runs
from shardnet.dev.genesis import make_genesis
from shardnet.dev.settings import Settings
from tests.node.rpc.test_pruned import RECEIVER, SENDER
from tests.shardnet.dev.test_sequencer import running, signed_heights

GENESIS = make_genesis(Settings(), TEST_ACCOUNTS[:1])
COUNTER = "0x5f546001015f5500"
"""Code that adds 1 to its first slot."""


def draw_requests(seed):
    """Return controls and transactions, each followed by a request to mine."""
    draw = random.Random(seed)
    transfer = {"from": SENDER, "to": RECEIVER, "value": "0x1", "gas": "0x5208"}
    choices = [
        ("eth_sendTransaction", transfer),
        ("evm_setAutomine", False),
        ("evm_setAutomine", True),
        ("anvil_setBalance", RECEIVER, hex(seed + 5)),
        ("anvil_setCoinbase", RECEIVER),
        ("anvil_setNextBlockBaseFeePerGas", "0x9999"),
        ("anvil_setPrevRandao", "0x" + "07" * 32),
        ("anvil_setBlockTimestampInterval", 7),
        ("anvil_removeBlockTimestampInterval",),
        ("anvil_setCode", "0x" + BEACON_ROOTS.hex(), COUNTER),
        ("anvil_setCode", "0x" + BLOCK_HASHES.hex(), COUNTER),
        ("evm_increaseTime", 1000),
        ("evm_setNextBlockTimestamp", None),
        ("anvil_rollback", draw.randrange(1, 20)),
        ("dev_jumpEpoch",),
        ("eth_getBlockByNumber", "finalized", False),
    ]
    requests = [("anvil_mine", hex(21))]
    for index, choice in enumerate(draw.sample(choices, len(choices))):
        requests.append((choice[0], 2**32 + index * 10**6) if choice[-1] is None else choice)
        requests.append(("anvil_mine", hex(draw.choice([2, 3, 9, 20, 20, 40, 130])), hex(draw.choice([0, 1, 12]))))
    return requests


async def history_after(requests):
    """Return each request's result, the hash of every block of shard 0 and of the beacon chain, and the signed heights."""
    async with running(GENESIS) as node:
        results = [await outcome(node, request) for request in requests]
        core = node.network.core
        shard = [(await node("eth_getBlockByNumber", hex(n), False))["hash"] for n in range(core.shards[0].tree.head.info.height + 1)]
        beacon = [core.beacon.root_at(height) for height in range(core.beacon.tree.head.info.height + 1)]
        return results, shard, beacon, {height for height in signed_heights(node.network) if height % 16 == 0}


async def outcome(node, request):
    result = await node(*request)
    await node.network.driver.rest()
    return result


@pytest.fixture
def runs(monkeypatch):
    """Stop the wall clock, and collect the lengths of the runs."""
    real = clock.clocks
    monkeypatch.setattr(clock, "clocks", lambda: Now(real().monotonic_ms, 1000 * GENESIS.timestamp))
    monkeypatch.setattr(empty_runs, "SLICE_SECONDS", 3600)
    lengths = []

    def mine_run(*arguments):
        event = empty_runs.mine_run(*arguments)
        lengths.append(len(event.blocks))
        return event

    monkeypatch.setattr(driver, "mine_run", mine_run)
    return lengths


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.release)])
async def test_runs_give_the_same_chains_as_single_blocks(monkeypatch, runs, seed):
    requests = draw_requests(seed)
    in_runs = await history_after(requests)
    assert sum(runs) > len(in_runs[1]) / 2
    monkeypatch.setattr(driver, "run_length", lambda core, build: 0)
    monkeypatch.setattr(controls.DevControls, "batch_size", Controls.batch_size)
    runs.clear()
    assert await history_after(requests) == in_runs
    assert not runs


async def test_run_ends_when_its_time_is_up(monkeypatch, runs):
    monkeypatch.setattr(empty_runs, "SLICE_SECONDS", 0)
    async with running(GENESIS) as node:
        await node("anvil_mine", hex(5))
        assert await node("eth_blockNumber") == hex(6)
    assert runs == [1] * 4


async def test_block_that_changes_the_totals_goes_through_the_core(monkeypatch, runs):
    """The core must see such a block, because it may have sent a message."""
    async with running(GENESIS) as node:
        chain = node.network.core.shards[0]
        head = chain.tree.head
        head.outcome = replace(head.executed, result=structs.replace(head.executed.result, summary=b"other"))
        events = []
        monkeypatch.setattr(driver, "mine_run", lambda *arguments: events.append(empty_runs.mine_run(*arguments)) or events[-1])
        await node("anvil_mine", hex(5))
        assert [type(event).__name__ for event in events] == ["BlockBuilt", "BlocksMined"]
        assert await node("eth_blockNumber") == hex(6)


async def test_subscribers_never_lag_too_far_however_many_blocks_fit_in_a_slice(monkeypatch):
    for module in (driver, empty_runs):
        monkeypatch.setattr(module, "SLICE_SECONDS", 3600)
    async with running(GENESIS) as node:
        heights = [1]

        async def follow():
            while True:
                heights.append(node.network.core.shards[0].tree.head.info.height)
                await trio.lowlevel.checkpoint()

        async with trio.open_nursery() as nursery:
            nursery.start_soon(follow)
            await node("anvil_mine", hex(300))
            nursery.cancel_scope.cancel()
        heights.append(node.network.core.shards[0].tree.head.info.height)
    assert heights[-1] == 301
    assert max(later - earlier for earlier, later in pairwise(heights)) <= BLOCKS_PER_PASS
