"""What a node tells a peer that takes up a shard: where to begin, the state there, and the transactions that wait."""

from __future__ import annotations

import itertools
from collections import defaultdict

import trio

from node.core.core import Core
from node.core.gossip import transaction_batches
from node.executors.executor import Executor
from node.executors.requests import work
from p2p.messages import ANCESTORS_PER_RESPONSE_MAX, STATE_BYTES_MAX, Ancestry, AncestryOf, Pooled, StateNodes, StateOf
from primitives.receipts import Summary
from shard.pool import Pool


class SyncServer:
    """Answers peers that join."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._reading: defaultdict[int, trio.CapacityLimiter] = defaultdict(lambda: trio.CapacityLimiter(1))
        """By shard. Parts of a state are read one at a time, so the node's own reads never wait for more than one."""

    async def answer(self, request: AncestryOf | StateOf | Pooled, link: Executor) -> bytes:
        """The encoded answer of a node that runs the shard; empty: not here."""
        match request:
            case AncestryOf(_, root):
                headers, summary = await link.request(work.Ancestry(root, ANCESTORS_PER_RESPONSE_MAX))
                return Ancestry(headers, Summary.decode(summary)).encode() if summary else b""
            case StateOf(chain, parts):
                async with self._reading[chain]:
                    nodes = await link.request(work.StateParts(tuple((part.kind, part.hash) for part in parts), STATE_BYTES_MAX))
                return StateNodes(nodes).encode() if nodes else b""
            case Pooled(chain, after):
                return _pooled(self._core.shards[chain].pool, after)


def _pooled(pool: Pool, after: bytes) -> bytes:
    """The transactions that came after one, or all where that one is gone: whoever asks knows what it has."""
    last = pool.get(after)
    arrival = -1 if last is None else last.arrival
    following = (pooled.transaction.raw for pooled in pool.by_arrival() if pooled.arrival > arrival)
    batch = next(transaction_batches(itertools.islice(following, 1024)), None)
    return b"" if batch is None else batch.encode()
