"""Keeps a list of the transactions that recently entered a shard's pool, for JSON-RPC subscriptions and filters."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

import trio

from node.backend.interface import RpcObserver
from node.backend.values import PooledTransaction, TransactionPooled
from node.rpc.limits import (
    FILTER_TIMEOUT_SECONDS,
    ITEMS_PER_TURN,
    POOLED_ANSWER_BYTES_MAX,
    POOLED_OVERLAP_SECONDS,
    POOLED_PAUSE_SECONDS,
    POOLED_QUEUED_BYTES_MAX,
    POOLED_QUEUED_MAX,
)
from node.rpc.subscriptions.reported import MissedEventsError
from node.rpc.subscriptions.source import ShardSource
from primitives.blocks import TRANSACTION_BYTES_MAX
from primitives.errors import InvalidTransaction
from primitives.hashing import keccak256
from shard.transactions import read_transaction


class PooledTransactions:
    """A bounded log of the transactions that entered a pool, numbered in arrival order."""

    def __init__(self, observe: RpcObserver) -> None:
        self._observe = observe
        self._entries: deque[tuple[float, TransactionPooled]] = deque()
        self._entry_counts: dict[bytes, int] = {}
        self._only_remote: set[bytes] = set()
        """Hashes of the logged transactions that a peer has reported, but the local pool has not."""
        self._bytes = 0
        self.end = 0
        """The sequence number that the next transaction to enter the pool will get."""
        self._complete_from = 0
        """The lowest position from which no transaction of a peer's pool is missing."""

    @property
    def start(self) -> int:
        """The sequence number of the oldest transaction in the log."""
        return self.end - len(self._entries)

    def __contains__(self, hash: bytes) -> bool:
        return hash in self._entry_counts

    def add_remote(self, pooled: TransactionPooled) -> bool:
        """Append a transaction from a peer's pool, unless it is already logged. Return whether it was appended."""
        if pooled.hash in self:
            return False
        self._only_remote.add(pooled.hash)
        self.add(pooled)
        return True

    def add_local(self, pooled: TransactionPooled, *, allows_repeats: bool) -> bool:
        """Append a transaction that entered the local pool, unless it is already logged. Return whether it was appended.

        With `allows_repeats`, append it again if it had entered the local pool before, as happens after a drop or a revert.
        """
        is_repeat = allows_repeats and pooled.hash not in self._only_remote
        self._only_remote.discard(pooled.hash)
        if not is_repeat and pooled.hash in self:
            return False
        self.add(pooled)
        return True

    def add(self, pooled: TransactionPooled) -> None:
        """Append a transaction. Evict the oldest entries if the log is full, or if they are older than the filter timeout."""
        now = trio.current_time()
        self._entries.append((now, pooled))
        self._entry_counts[pooled.hash] = self._entry_counts.get(pooled.hash, 0) + 1
        self._bytes += len(pooled.transaction.raw)
        self.end += 1
        expired = now - FILTER_TIMEOUT_SECONDS - POOLED_OVERLAP_SECONDS
        while len(self._entries) > POOLED_QUEUED_MAX or self._bytes > POOLED_QUEUED_BYTES_MAX or self._entries[0][0] < expired:
            self._evict_oldest()

    def _evict_oldest(self) -> None:
        _, oldest = self._entries.popleft()
        self._bytes -= len(oldest.transaction.raw)
        if count := self._entry_counts.pop(oldest.hash) - 1:
            self._entry_counts[oldest.hash] = count
        else:
            self._only_remote.discard(oldest.hash)

    def mark_gap(self) -> None:
        """Note that transactions may be missing before the next one that is added."""
        self._complete_from = self.end + 1

    def since(self, position: int) -> list[TransactionPooled]:
        """Return the pooled transactions recorded in this log from `position` on. Raise `MissedEventsError` if some are missing."""
        if position < self.start:
            self._observe.limit_hit("pooled_queued_max")
            raise MissedEventsError
        if position < self._complete_from:
            raise MissedEventsError
        return [self._entries[i][1] for i in range(position - self.start, len(self._entries))]

    def within(self, seconds: float) -> tuple[PooledTransaction, ...]:
        """Return the transactions added in the last `seconds`, oldest first. If they exceed the size limit, keep the newest."""
        first = trio.current_time() - seconds
        found = list[PooledTransaction]()
        size = 0
        for at, pooled in reversed(self._entries):
            size += len(pooled.transaction.raw)
            if at < first:
                break
            if size > POOLED_ANSWER_BYTES_MAX:
                self._observe.limit_hit("pooled_answer_bytes_max")
                break
            found.append(pooled.transaction)
        return tuple(reversed(found))


class RemotePool:
    """Polls peers for new pool transactions, on demand and at a limited rate."""

    def __init__(self, source: ShardSource, log: PooledTransactions, notify: Callable[[TransactionPooled], None]) -> None:
        """Create a poller that calls `notify` for each fetched transaction. Polls overlap, so a transaction may be reported twice."""
        self._source = source
        self._log = log
        self._notify = notify
        self._refreshed_at = -FILTER_TIMEOUT_SECONDS
        self._lock = trio.Lock()

    async def refresh(self) -> None:
        """Poll a peer for new pool transactions, and call the `notify` callback for each. Raise `RpcError` on failure.

        Do nothing if this node serves the shard or has just polled. If the last poll is older than the filter timeout, skip the backlog.
        """
        if self._source.is_here:
            return
        async with self._lock:
            now = trio.current_time()
            since = now - self._refreshed_at
            if since < POOLED_PAUSE_SECONDS:
                return
            # Peers receive a transaction at different times, and the last poll may have gone to another peer.
            # After `FILTER_TIMEOUT_SECONDS`, all filters have expired, so nobody needs the backlog.
            age = POOLED_OVERLAP_SECONDS + (since if since < FILTER_TIMEOUT_SECONDS else 0)
            found = await self._source.pooled(int(1000 * age))
            # A response that reaches back to a known transaction leaves no gap, even if it is cut.
            if _may_be_cut(found) and _is_valid(found[0]) and keccak256(found[0].raw) not in self._log:
                self._log.mark_gap()
            for i, pooled in enumerate(found):
                if _is_valid(pooled):
                    self._notify(TransactionPooled(self._source.number, keccak256(pooled.raw), pooled))
                if i % ITEMS_PER_TURN == ITEMS_PER_TURN - 1:
                    await trio.lowlevel.checkpoint()
            self._refreshed_at = now


def _may_be_cut(found: tuple[PooledTransaction, ...]) -> bool:
    """Return whether a peer's response is so large that its oldest transactions may be missing. The response does not say so itself."""
    size = sum(len(pooled.raw) for pooled in found)
    return len(found) >= POOLED_QUEUED_MAX or size + TRANSACTION_BYTES_MAX > POOLED_ANSWER_BYTES_MAX


def _is_valid(pooled: PooledTransaction) -> bool:
    try:
        read_transaction(pooled.raw)
    except InvalidTransaction:
        return False
    return len(pooled.sender) == 20
