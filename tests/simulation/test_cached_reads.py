"""Clients get the same responses with and without the caches, while a simulated network adds blocks, undoes them and rotates its seats."""

import random
from collections import Counter, defaultdict
from itertools import product

import pytest

from node.admission.head_cache import HeadCache
from node.admission.senders import read_senders
from node.backend.shard_reads import ShardReads
from node.executors.gate import Gate
from node.executors.handlers import Handlers, add_reads
from node.executors.requests.calls import Call, FeeHistory
from node.executors.requests.reads import Account, Header, Outline, Storage
from primitives.errors import InvalidQuery
from primitives.parameters import Parameters
from shard.contracts import OUTBOX
from shard.executor.store.summaries import BlockSummaries
from shard.views import CallRequest, big
from shardnet.simulator.world import World, newest_parameters

BLOCK_FIELDS = CallRequest(bytes(20), None, None, b"", b"", bytes.fromhex("435f52426020524860405260605ff3"))
"""A call that returns the number, the timestamp and the base fee of its block."""
RUN_MS = 35_000
SHARE_READ = 0.3


class Link:
    """Serves reads from a simulated node's executor, and counts them."""

    prints_calls = False

    def __init__(self, executor, counts):
        self._store, self._counts, self._handlers = executor.store, counts, Handlers()
        add_reads(self._handlers, executor, Gate(1, lambda: 0.0))

    async def request(self, request):
        self._counts["sent"] += 1
        return self._handlers.answer(request)

    def uncached(self, request):
        summaries, self._store.summaries = self._store.summaries, BlockSummaries(self._store)
        try:
            return self._handlers.answer(request)
        except InvalidQuery as error:
            return error.message
        finally:
            self._store.summaries = summaries


def requests_at(height, users):
    return [
        Header(height),
        Outline(height),
        Call(height, BLOCK_FIELDS),
        FeeHistory(min(20, height + 1), height, (10.0, 60.0)),
        Storage(height, OUTBOX, big(0)),
        *(Account(height, user) for user in users),
    ]


async def compare(chain, link, cache, users, counts):
    height = chain.tree.head.info.height
    reads = ShardReads(chain, link, None, lambda: 0, cache=cache)
    accounts, _ = await read_senders(lambda: chain, link, cache, users[:1])
    assert accounts == {users[0]: link.uncached(Account(height, users[0]))}
    for request in requests_at(height, users) + requests_at(max(0, height - 1), users[:1]):
        counts["asked"] += 1
        try:
            found = await reads.request(request)
        except InvalidQuery as error:
            found = error.message
        assert found == link.uncached(request), request


def rotating_world(seed):
    world = World(seed, 8, 2, "none", "fast", "fast", parameters=newest_parameters(2, 4))
    for node in world.nodes:
        node.settings.follows_seats = True
    return world


def rolling_back_world(seed):
    """Return a network whose handovers are forced, which undoes the blocks that are not crosslinked."""
    parameters = Parameters(shard_count=2, epoch_length=6, handover_blocks=1)
    return World(seed, 5, 2, "none", "fast", "fast", parameters=parameters, second_epoch=frozenset({0, 1, 2, 3}))


@pytest.mark.long
@pytest.mark.parametrize(("make_world", "event", "seed"), [(rotating_world, "joins", 1), (rolling_back_world, "rollbacks", 0)])
async def test_cached_reads_equal_uncached_reads(make_world, event, seed):
    world, draw = make_world(seed), random.Random(seed)
    world.plan(20)
    users = [user.address for user in world.users[:3]]
    # The caches are never cleared here, not even when a node leaves a shard.
    caches, heights, counts = defaultdict(HeadCache), {}, Counter()

    def has_a_head_changed():
        before = dict(heights)
        for node, shard in product(filter(lambda node: node.is_alive, world.nodes), range(2)):
            chain, old = node.core.shards.get(shard), heights.get((node.index, shard), 0)
            height = heights[node.index, shard] = None if chain is None else chain.tree.head.info.height
            counts["joins"] += old is None and height is not None
            counts["rollbacks"] += None not in (old, height) and height < old
        return heights != before

    while world.now_ms < RUN_MS:
        assert world.run_until(has_a_head_changed, RUN_MS)
        # Some heads go unread, so a cache may see an undone block and then another block of the same height.
        for node in [node for node in world.nodes if node.is_alive and draw.random() < SHARE_READ]:
            for shard, chain in node.core.shards.items():
                if not chain.forks.is_rolling_back:
                    await compare(chain, Link(node.executors[shard], counts), caches[node.index, shard], users, counts)
    assert counts[event] >= 2
    assert counts["sent"] < 0.8 * counts["asked"], "the caches served many of the reads"
    assert world.checks.violations == []
