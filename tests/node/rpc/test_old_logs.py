"""The node's own searches of logs, on a history that is too long for one query."""

from types import SimpleNamespace

import pytest

from node.rpc import contracts, shard_reads
from node.rpc.moving import read_events
from node.rpc.shard_reads import OLDER_QUERIES_MAX, RECENT_BLOCKS, stored_logs
from primitives.errors import InvalidQuery, QueryReason
from shard.contracts import MOVER_CONTRACT
from shard.executor.queries.reads import INDEXED_BLOCKS_MAX
from shard.views import OLDEST, LogFilter

HEAD = 1_000_000
MOVE, CONTRACT = b"m" * 32, b"c" * 20


class History:
    """A shard whose Mover logged `events`, by block number."""

    def __init__(self, events, begins=0, head=HEAD):
        self.begins = begins
        self.head = head
        self.queries = 0
        data = CONTRACT.rjust(32, b"\0")
        self.logs = [SimpleNamespace(block_number=at, topics=(MOVER_CONTRACT.topics[name], MOVE), data=data) for at, name in events.items()]

    async def request(self, request):
        self.queries += 1
        query = request.wanted
        first = self.begins if query.first == OLDEST else query.first
        last = self.head if query.last == "latest" else query.last
        if first < self.begins:
            raise InvalidQuery(QueryReason.HISTORY_BEGINS, f"this node's history of shard 0 begins at block {self.begins}")
        if last - first >= INDEXED_BLOCKS_MAX:
            raise InvalidQuery(QueryReason.OVER_LIMIT, "narrow it")
        return tuple(log for log in self.logs if first <= log.block_number <= last)


def context_of(history, remote=None):
    head = SimpleNamespace(crosslinks=[SimpleNamespace(block=SimpleNamespace(number=history.head - 2))])
    hits = []
    backend = SimpleNamespace(shard=lambda _: history, beacon_head=lambda: head)
    return SimpleNamespace(backend=backend, remote=remote, observe=SimpleNamespace(limit_hit=hits.append), hits=hits)


def blocks(logs):
    return [log.block_number for log in logs]


@pytest.mark.parametrize("begins", [0, 7, 500_000, HEAD - 95_000, HEAD - 10])
async def test_every_stored_log_is_found_once(begins):
    edge = HEAD - 2 - RECENT_BLOCKS
    logged = [0, 7, 499_999, 500_000, edge - RECENT_BLOCKS - 1, edge - RECENT_BLOCKS, edge - 1, edge, HEAD]
    history = History(dict.fromkeys(logged, "Left"), begins)
    assert blocks(await stored_logs(context_of(history), 0, LogFilter())) == [block for block in logged if block >= begins]


async def test_search_for_the_steps_of_a_move_ends_at_its_request():
    history = History({800_000: "Requested", 950_000: "Left"})
    assert blocks(await read_events(context_of(history), 0, MOVE)) == [800_000, 950_000]
    assert history.queries == 4


async def test_old_departure_of_a_contract_is_found():
    history = History({10: "Requested", 50: "Closed"})
    assert await contracts._moved(context_of(history), 0, CONTRACT, "Requested", "Closed") == 50


async def test_node_without_old_blocks_finds_a_move_at_a_peer_with_a_long_history(monkeypatch):
    events = {10: "Requested", HEAD: "Opened"}
    monkeypatch.setattr(shard_reads, "request_remote", lambda peer, shard, request, **_: peer.request(request))
    context = context_of(History(events, begins=HEAD - 10), remote=History(events))
    assert blocks(await read_events(context, 0, MOVE, asks_peers=True)) == [10, HEAD]


async def test_search_is_bounded():
    history = History({10: "Requested"}, head=10**12)
    context = context_of(history)
    assert await read_events(context, 0, MOVE) == ()
    assert (history.queries, context.hits) == (2 + OLDER_QUERIES_MAX, ["older_queries_max"])
