"""The daemon's implementation of `node.backend.interface.Feed`.

Listeners are called one by one on the event loop. Each keeps its own bounded queue, so a slow subscriber blocks nothing.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache

from node.backend.values import BlockRef, FeedEvent, FeedListener, HeadMoved, PooledTransaction, Reverted, TransactionPooled
from node.core.core import Core
from primitives.headers import ShardHeader
from primitives.types import Address
from shard.transactions import Transaction


class Feed:
    """Notifies listeners of new finalized heads and of transactions that enter a pool.

    For a shard that the node does not host permanently, the reported head is the highest block that the node knows of.
    """

    def __init__(self, core: Core, kept: Iterable[int] | None = None) -> None:
        """Create the feed. `kept` lists the shards that this node hosts permanently. It defaults to the currently hosted shards."""
        self._core = core
        self._kept = frozenset(core.shards if kept is None else kept)
        self._highest = [self._newest(shard).number for shard in range(core.context.parameters.shard_count)]
        self._heads = {chain.number: chain.tree.head.info.root for chain in core.chains}
        self._listeners: list[FeedListener] = []

    def listen(self, listener: FeedListener) -> None:
        self._listeners.append(listener)

    def after_turn(self) -> None:
        """Notify listeners of each chain head that changed since the last call. If several blocks were added, report only the newest."""
        for number, highest in enumerate(self._highest):
            if number in self._kept and number in self._core.shards:
                continue
            newest = self._newest(number)
            if newest.number > highest:
                self._highest[number] = newest.number
                self._notify(HeadMoved(number, newest.number, newest.hash, b""))
        for chain in self._core.chains:
            head = chain.tree.head
            is_told = chain.number in self._kept or chain is self._core.beacon
            if not is_told or head.info.root == self._heads.get(chain.number):
                continue
            self._heads[chain.number] = head.info.root
            shard = self._core.shards.get(chain.number)
            header = b""
            if shard is not None:
                header = shard.tree.head.executed.result.header
            self._notify(HeadMoved(chain.number, head.info.height, head.info.root, header))

    def _newest(self, shard: int) -> BlockRef:
        """Return a shard's highest block known from the beacon state, gossip or the local chain."""
        state = self._core.beacon.final_state
        record = state.shards[shard]
        found = BlockRef(record.height, record.hash)
        if (told := self._core.contents.heads.newest(shard)) is not None and (number := _number_of(told.header)) > found.number:
            found = BlockRef(number, told.finalization.root)
        if (chain := self._core.shards.get(shard)) is not None and chain.tree.head.info.height > found.number:
            found = BlockRef(chain.tree.head.info.height, chain.tree.head.info.root)
        return found

    def on_revert(self, *, is_reset: bool = False) -> None:
        """Notify listeners that all chains were reverted to a snapshot."""
        self._heads = {chain.number: chain.tree.head.info.root for chain in self._core.chains}
        self._notify(Reverted(is_reset))

    def pooled(self, shard: int, transaction: Transaction, sender: Address) -> None:
        """Notify listeners that a transaction entered a shard's pool."""
        self._notify(TransactionPooled(shard, transaction.hash, PooledTransaction(transaction.raw, sender)))

    def _notify(self, event: FeedEvent) -> None:
        for listener in self._listeners:
            listener(event)


@lru_cache(maxsize=64)
def _number_of(header: bytes) -> int:
    """Return the block number in an encoded shard header. Cached, because the same header is checked after every batch of events."""
    return ShardHeader.decode(header).number
