"""A node with a compact database rebuilds an old state only as a slow call, for a client and for a peer."""

from contextlib import asynccontextmanager, closing
from types import SimpleNamespace

import pytest
import trio

from node.executors import rebuild_time
from node.executors.gate import Gate
from node.executors.inline import InlineExecutor
from node.executors.link import ExecutorLink
from node.executors.requests import calls, reads, work
from node.peers import rebuilds
from node.peers.serving import SyncServer
from node.rpc.methods.eth.state import get_storage_at, get_storage_values
from p2p.messages import StateNodes, StateOf, StatePart
from primitives.errors import Busy, Interrupted
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard.contracts import BLOCK_HASHES
from shard.database import LevelDatabase, MemoryDatabase
from shard.executor.store import schema
from shard.executor.store.rings import words as ring_words
from shard.executor.store.rings.writer import RECENT_BLOCKS
from shard.results import NEEDS_REBUILD
from shard.sync.nodes import Kind, split
from shard.views import big
from tests.node.executors.support import GENESIS, NEVER_MS, add_block, started
from tests.shard.compact.support import shorten_memory
from tests.shard.executor.support import address
from tests.waiting import HANG_TIMEOUT_SECONDS

BLOCKS = 12


async def mine(executor, count):
    """Add crosslinked blocks, and return their headers by height."""
    headers = {}
    for _ in range(count):
        built, _ = await add_block(executor, view=(await executor.request(work.Head())).result.number + 1)
        await executor.request(work.SetFinalized(built.result.number))
        headers[built.result.number] = ShardHeader.decode(built.result.header)
    return headers


@asynccontextmanager
async def aged(monkeypatch, call_deadline_ms=NEVER_MS):
    """Provide an executor that has only its last states in memory, and its headers."""
    shorten_memory(monkeypatch)
    async with started(InlineExecutor(GENESIS, 0, MemoryDatabase(), call_deadline_ms=call_deadline_ms, is_compact=True)) as executor:
        yield executor, await mine(executor, BLOCKS)


async def test_quick_read_searches_only_near_entries_and_json_rpc_repeats_it_as_a_call(monkeypatch):
    monkeypatch.setattr(ring_words, "ENTRIES_PER_STEP_MAX", 1)
    async with aged(monkeypatch) as (executor, headers):
        assert (await executor.request(reads.Account(5, address(0)))).nonce == 0
        assert await executor.request(reads.Storage(9, BLOCK_HASHES, big(7))) == headers[7].hash()
        with pytest.raises(Busy) as refused:
            await executor.request(reads.Storage(8, BLOCK_HASHES, big(3)))
        assert refused.value.limit == NEEDS_REBUILD
        executed = []

        async def execute(request):
            executed.append(request)
            return await executor.request(request)

        context = SimpleNamespace(shard=lambda: executor, execute=execute)
        for height in (7, BLOCKS):
            word = await get_storage_at(context, ["0x" + BLOCK_HASHES.hex(), "0x3", hex(height)])
            assert word == "0x" + headers[3].hash().hex()
        assert [request.selector for request in executed] == [7]
        ring = "0x" + BLOCK_HASHES.hex()
        words = await get_storage_values(context, [{ring: ["0x2", "0x3", "0x9"]}, "0x6"])
        assert words == {ring: ["0x" + word.hex() for word in (headers[2].hash(), headers[3].hash(), bytes(32))]}
        assert [request.selector for request in executed] == [7, 6]
        _, block = await add_block(executor, view=BLOCKS + 1)
        assert block.state_rebuilds == 0


async def counts_as_rebuild(executor, request):
    """Return whether the time of a request is left out of its batch's."""
    before = rebuild_time.rebuild_seconds()
    await executor.request(request)
    return rebuild_time.rebuild_seconds() > before


async def test_only_a_call_that_rebuilds_moves_the_deadline_of_its_batch(monkeypatch):
    async with aged(monkeypatch) as (executor, _):
        assert not await counts_as_rebuild(executor, calls.Proof(BLOCKS, BLOCK_HASHES, (big(1),)))
        assert await counts_as_rebuild(executor, calls.Proof(5, BLOCK_HASHES, (big(1),)))


async def test_rebuild_has_the_deadline_of_a_call(monkeypatch):
    async with aged(monkeypatch, call_deadline_ms=0) as (executor, headers):
        with pytest.raises(Interrupted) as aborted:
            await executor.request(calls.RebuildState(headers[5].state_root))
        assert aborted.value.limit == "call_deadline_ms"


def test_rebuild_in_a_call_with_a_longer_timeout_keeps_that_timeout():
    gate = Gate(0, lambda: 0.0)
    call = gate.calls.submit(lambda: gate.meter(3) is gate.current_meter())
    assert call.future.result(HANG_TIMEOUT_SECONDS)


async def test_peers_get_old_states_at_a_limited_rate_and_recent_ones_at_once(monkeypatch):
    clock = SimpleNamespace(seconds=0.0)
    limits = []
    runtime = SimpleNamespace(now=lambda: clock.seconds, lock=trio.Lock)
    server = SyncServer(None, runtime, limits.append)
    async with aged(monkeypatch) as (executor, headers):

        async def is_served(peer, height):
            root = headers[height].state_root
            response = await server.answer(peer, StateOf(0, (StatePart(int(Kind.ACCOUNTS), root),)), executor)
            return bool(response) and keccak256(split(StateNodes.decode(response).nodes)[0]) == root

        assert await is_served("first", 4)
        assert await is_served("second", 4), "it is already rebuilt"
        assert await is_served("first", BLOCKS)
        assert not limits
        assert not await is_served("second", 5)
        clock.seconds = rebuilds.SHARD_INTERVAL_SECONDS
        assert not await is_served("first", 5)
        assert await is_served("second", 5)
        clock.seconds = rebuilds.PEER_INTERVAL_SECONDS
        assert await is_served("first", 6)
        assert limits == ["rebuild_interval_seconds"] * 2


@pytest.mark.long
async def test_executor_process_writes_the_compact_format_and_saves_its_states_when_it_stops(tmp_path):
    async with started(ExecutorLink(GENESIS, 0, tmp_path, is_compact=True)) as executor:
        headers = await mine(executor, 4)
    with closing(LevelDatabase(tmp_path)) as database:
        assert database.get(schema.STATE_TABLE + headers[4].state_root) is None
        assert database.get(schema.RECENT_STATES_KEY) is not None
    async with started(ExecutorLink(GENESIS, 0, tmp_path)) as executor:
        assert await executor.request(reads.Storage(4, BLOCK_HASHES, big(3))) == headers[3].hash()
        _, block = await add_block(executor, view=5)
        assert block.state_rebuilds == 0


@pytest.mark.long
async def test_executor_process_reports_which_calls_have_rebuilt(tmp_path):
    async with started(ExecutorLink(GENESIS, 0, tmp_path, is_compact=True)) as executor:
        await mine(executor, RECENT_BLOCKS + 8)
        assert not await counts_as_rebuild(executor, calls.Proof("latest", BLOCK_HASHES, (big(1),)))
        assert await counts_as_rebuild(executor, calls.Proof(5, BLOCK_HASHES, (big(1),)))
