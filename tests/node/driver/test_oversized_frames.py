"""Block work whose request or response exceeds a frame has a defined outcome, and a long rollback needs no large frame."""

import pytest

from node.core import effects as fx
from node.core.building.pending_block import PendingBlock
from node.driver.block_work import BlockWork
from node.executors import wire
from node.executors.inline import InlineExecutor
from node.executors.requests import work
from primitives.errors import BlockReason
from shard.database import MemoryDatabase
from shard.outbox import Space
from shard.pool import Pool, PoolLimits
from shard.results import FillProgress
from tests.node.executors.support import GENESIS, add_block, build, started
from tests.shard.executor.support import COINBASE, RICH, address, context, receipts, reference, transfer


class Pipe:
    """Block work on a real executor, with the size checks of both ends of its pipe."""

    def __init__(self, executor, genesis):
        self.executor, self.genesis, self.observed = executor, genesis, []
        self.event_of = BlockWork({0: self}, lambda name, labels, _: self.observed.append(labels.get("limit", name))).event_of

    async def request(self, request):
        wire.request_frame(1, request)
        result = await self.executor.request(request)
        if failure := wire.decode_response(wire.success(1, result)[wire.LENGTH_BYTES :]).failure:
            raise wire.error_of(failure)
        return result

    async def grow(self, blocks):
        """Finalize blocks of five transfers each, and return the signed transfers."""
        transfers = [transfer(GENESIS, 0, nonce) for nonce in range(5 * blocks)]
        for number in range(blocks):
            await add_block(self.executor, transfers[5 * number : 5 * number + 5], number + 1)
        return tuple(raw for raw, _ in transfers)

    async def large_block(self):
        return await self.executor.request(build(self.genesis, context(), [transfer(GENESIS, 0, nonce) for nonce in range(64)]))


@pytest.fixture
async def pipe(monkeypatch):
    monkeypatch.setattr(wire, "FRAME_BYTES_MAX", 2048)
    async with started(InlineExecutor(GENESIS, 0, MemoryDatabase())) as executor:
        yield Pipe(executor, (await executor.request(work.Head())).result.hash)


async def test_oversized_fill_is_not_repeated_and_the_build_fails(pipe):
    pending = PendingBlock(0, pipe.genesis, context(available={1: receipts(20)}), Pool(PoolLimits()).draw(1, {}, None), Space(500, 200_000))
    pending.filled(FillProgress(waiting=1, is_full=False, worked_ms=0, rejected=(), too_slow=()))
    event = await pipe.event_of(pending.next(0))
    assert event.filled is not None, "the core would restart the block"
    assert event.filled.is_full
    pending.filled(event.filled)
    assert pending.next(1000) is None
    pending.seal_by(2000)
    assert await pipe.event_of(pending.next(1000)) == fx.BlockBuilt(0, pipe.genesis, 1, None)
    assert pipe.observed == ["frame_bytes_max", "frame_bytes_max", "builds_failed"]


async def test_oversized_execution_is_given_up_without_blame(pipe):
    built = await pipe.large_block()
    event = await pipe.event_of(fx.Execute(0, built.result.hash, built.block, reference(), COINBASE))
    assert event.result.reason is BlockReason.NOT_EXECUTABLE
    assert pipe.observed == ["frame_bytes_max"]


async def test_blocks_become_final_although_their_report_is_oversized(pipe):
    root = (await pipe.large_block()).result.hash
    assert await pipe.event_of(fx.Finalize(0, root)) == fx.ShardFinalized(0, root, ())
    assert (await pipe.executor.request(work.Head())).result.hash == root
    assert pipe.observed == ["frame_bytes_max"]


async def test_rollback_of_more_than_a_frame_returns_all_transactions_in_order(pipe):
    raws = await pipe.grow(16)
    event = await pipe.event_of(fx.Truncate(0, pipe.genesis))
    assert (event.result.number, event.transactions) == (0, raws)
    assert event.accounts[address(0)] == (0, RICH)
    assert pipe.observed == []


async def test_rollback_drops_the_newest_transactions_beyond_its_limit(pipe, monkeypatch):
    raws = await pipe.grow(3)
    monkeypatch.setattr("node.driver.block_work.UNDONE_BYTES_MAX", sum(map(len, raws[:7])))
    assert (await pipe.event_of(fx.Truncate(0, pipe.genesis))).transactions == raws[:7]
    assert pipe.observed == ["undone_bytes_max"]
