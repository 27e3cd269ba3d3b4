"""Gossips acknowledged transactions again if peers may lack them: after a restart, and when blocks pass them over.

An overloaded peer drops gossip. Without a second attempt, only this node could mine such a transaction, and an observer never does.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping

import trio

from node.admission.journal_file import Change
from node.core.chains.shard.chain import ShardChain
from node.core.core import Core
from node.core.effects import Effect, Observe, Publish
from node.core.gossip import transaction_batches
from p2p.topics import Topic, TopicKind
from shard.pool import PoolTransaction
from shard.views import small

GOSSIP_SECONDS = 1.0
GOSSIP_BYTES_MAX = 256 * 1024
"""This many bytes of transactions are resent per shard every `GOSSIP_SECONDS`, once it has a peer."""
WATCHED_TRANSACTIONS_MAX = 256
"""Number of transactions at the front of a pool that are watched. The others have a reason to wait."""
PASSED_OVER_BLOCKS = 3
"""Number of blocks after which a transaction at the front of the pool is resent. It doubles each time."""


def _front_of(chain: ShardChain) -> list[PoolTransaction]:
    """Return the transactions that a leader would include first. If links limit the blocks, return only about one block's worth."""
    left_bytes = chain.policy.limits.bytes_max or math.inf
    front = []
    for pooled in chain.pool.preview(small(chain.tree.head.executed.result.next_base_fee), WATCHED_TRANSACTIONS_MAX):
        front.append(pooled)
        left_bytes -= len(pooled.transaction.raw)
        if left_bytes <= 0:
            break
    return front


class Resender:
    """A queue of the journal's transactions, which are gossiped at a limited rate."""

    def __init__(self, core: Core, perform: Callable[[list[Effect]], None]) -> None:
        self._core = core
        self._perform = perform
        self._queued: dict[bytes, Change] = {}
        self._filled = trio.Event()
        self._watched: dict[int, dict[bytes, tuple[int, int]]] = {}
        """By shard and hash, the height at which a transaction is resent, and the number of blocks that it waits for that."""

    def add(self, changes: Mapping[bytes, Change]) -> None:
        """Queue transactions, which are given by hash."""
        if changes and not self._core.context.runs_all_validators:
            self._queued.update(changes)
            self._filled.set()

    def check(self, kept: Mapping[bytes, Change]) -> None:
        """Queue those of the journal's transactions whose sender the leaders pass over."""
        if not kept or self._core.context.runs_all_validators:
            self._watched = {}
            return
        for shard, chain in self._core.shards.items():
            front = _front_of(chain)
            if senders := self._passed_over(chain, front, kept):
                # On slow links, the first copies of a sender's later transactions may still be on their way.
                hashes = kept if chain.policy.limits.bytes_max is None else [each.hash for each in front if each.hash in kept]
                pooled = filter(None, map(chain.pool.get, hashes))
                self.add({each.hash: (shard, each.transaction.raw) for each in pooled if each.sender in senders})

    def _passed_over(self, chain: ShardChain, front: list[PoolTransaction], kept: Mapping[bytes, Change]) -> set[bytes]:
        head = chain.tree.head.executed.result
        before = self._watched.get(chain.number, {})
        watched = {}
        senders: set[bytes] = set()
        seen: set[bytes] = set()
        for pooled in front:
            if pooled.hash in kept and pooled.sender not in seen:
                seen.add(pooled.sender)  # Its later transactions wait for this one.
                height, blocks = before.get(pooled.hash, (head.number + PASSED_OVER_BLOCKS, PASSED_OVER_BLOCKS))
                if head.number >= height:
                    senders.add(pooled.sender)
                    blocks *= 2
                    height = head.number + blocks
                watched[pooled.hash] = height, blocks
        self._watched[chain.number] = watched
        return senders

    async def run(self) -> None:
        """Gossip the queued transactions until cancelled."""
        while True:
            await self._filled.wait()
            while self._queued:
                await trio.sleep(GOSSIP_SECONDS)
                self._gossip_some()
            self._filled = trio.Event()

    def _gossip_some(self) -> None:
        """Gossip the oldest queued transactions, and forget those that have left the pool."""
        pools = self._core.pools
        room = {shard: GOSSIP_BYTES_MAX for shard in pools if self._core.context.fetcher.followers(shard)}
        chosen: dict[int, list[bytes]] = {}
        left = {}
        for name, (shard, raw) in self._queued.items():
            pooled = pools[shard].get(name) if shard in pools else None
            if pooled is None or pooled.transaction.is_impersonated:
                continue
            if room.get(shard, 0) > 0:
                room[shard] -= len(raw)
                chosen.setdefault(shard, []).append(raw)
            else:
                left[name] = shard, raw
        self._queued = left
        for shard, raws in chosen.items():
            batches = [Publish(Topic(TopicKind.TRANSACTIONS, shard), batch) for batch in transaction_batches(raws)]
            self._perform([*batches, Observe("transactions_resent", {"shard": str(shard)}, len(raws))])
