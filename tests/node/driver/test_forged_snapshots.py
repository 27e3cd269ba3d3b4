"""The beacon chain checks only the block that it records. A corrupted committee can write anything into the blocks before it."""

from dataclasses import replace

import pytest
import trio

from consensus.beacon.state import EpochSet
from node.core.records import Opening
from node.executors.inline import InlineExecutor
from node.executors.requests import work
from p2p.messages import Ancestry, AncestryOf, StateNodes, StateOf
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import Summary, empty_summary
from shard.database import MemoryDatabase
from shard.sync.nodes import join
from tests.node.driver.test_state_sync import Peers
from tests.shard.sync.test_joining import BLOCKS, Source

CODE = b"\x60\x00" * 20
PARENT = BLOCKS - 1


@pytest.fixture(scope="module")
def source():
    return Source()


def forged(source, height, summary=None, **changes):
    """Return a liar whose chain differs at `height`, and an honest peer that has `CODE` but none of those blocks."""
    encoded, genuine = source.executor.ancestry(source.hash(BLOCKS), 258)
    summary, headers = summary or Summary.decode(genuine), []
    for header in map(ShardHeader.decode, reversed(encoded)):
        own = {"requests_hash": summary.requests_hash()} if header.number == PARENT else {}
        own |= {"parent_hash": headers[0].hash()} if headers else {}
        headers.insert(0, replace(header, **own | (changes if header.number == height else {})))

    async def liar(peers, request, timeout_seconds):
        await trio.sleep(1)
        return Ancestry(tuple(one.encode() for one in headers), summary).encode() if isinstance(request, AncestryOf) else b""

    async def honest(peers, request, timeout_seconds):
        await trio.sleep(1)
        if isinstance(request, StateOf) and request.parts[0].hash == keccak256(CODE):
            return StateNodes(join([CODE])).encode()
        return b"" if isinstance(request, AncestryOf) else peers.honest(request)

    peers = Peers(source, ["liar", "honest"], liar=liar, honest=honest)
    peers.target = headers[0].hash()
    return peers


async def height_reached(peers):
    """Return the executor's height once the sync has finished, or has requested the headers several times."""

    async def bring():
        await peers.joiner().bring(0, link)
        nursery.cancel_scope.cancel()

    link = InlineExecutor(peers.source.genesis, 0, MemoryDatabase())
    async with trio.open_nursery() as nursery:
        await link.start(nursery)
        nursery.start_soon(bring)
        while peers.asked.count(("liar", AncestryOf)) < 3 and not peers.blamed:  # noqa: ASYNC110 - the clock jumps
            await trio.sleep(1)
        nursery.cancel_scope.cancel()
    head = await link.request(work.Head())
    await link.stop()
    assert "honest" not in {peer for peer, _ in peers.blamed}
    return head.result.number


def extra(source, epoch):
    return replace(ShardHeader.decode(source.executor.store.block(source.hash(PARENT)).result.header).extra(), epoch=epoch).encode()


def opened(base_height):
    return {b"": Opening(EpochSet(3, bytes(32), (), ()), base_height, bytes(32)).encode()}


@pytest.mark.parametrize("shards", [0, 32])
async def test_state_sync_rejects_a_summary_with_the_wrong_number_of_channels(source, autojump_clock, shards):
    assert await height_reached(forged(source, PARENT, empty_summary(shards))) == 0


@pytest.mark.parametrize(
    ("height", "changes"),
    [
        (PARENT, {"extra_data": b"none"}),
        (PARENT, {"gas_limit": 1}),
        (2, {"gas_limit": 0}),
        (2, {"timestamp": 2**64}),
        (2, {"gas_used": 2**64}),
        (0, {"timestamp": 7}),
    ],
)
async def test_state_sync_rejects_invalid_ancestor_headers(source, autojump_clock, height, changes):
    assert await height_reached(forged(source, height, **changes)) == 0


@pytest.mark.parametrize(
    ("epoch", "base_height", "reached"),
    [(3, PARENT - 1, PARENT), (0, PARENT, PARENT), (0, PARENT - 1, 0), (3, PARENT, 0), (9, PARENT - 1, 0)],
)
async def test_state_sync_requires_the_block_epoch_to_match_its_height(source, autojump_clock, epoch, base_height, reached):
    peers = forged(source, PARENT, extra_data=extra(source, epoch))
    peers.openings = opened(base_height)
    assert await height_reached(peers) == reached


async def test_forged_state_root_that_points_to_contract_code_penalizes_no_peer(source, autojump_clock):
    assert await height_reached(forged(source, PARENT, state_root=keccak256(CODE))) == 0
