"""The newest transactions of a shard's pool, in the order they came: of this node's own, or of peers' where the shard may run elsewhere."""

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
from node.rpc.subscriptions.source import ShardSource
from primitives.errors import InvalidTransaction
from primitives.hashing import keccak256
from shard.transactions import read_transaction


class PooledTransactions:
    """Transactions taken into a pool, each with a place in the order they came."""

    def __init__(self, observe: RpcObserver) -> None:
        self._observe = observe
        self._entries: deque[tuple[float, TransactionPooled]] = deque()
        self._hashes: set[bytes] = set()
        self._bytes = 0
        self.end = 0
        """Place of the next one."""

    def __contains__(self, hash: bytes) -> bool:
        return hash in self._hashes

    def add(self, pooled: TransactionPooled) -> None:
        """One more; the oldest make room."""
        self._entries.append((trio.current_time(), pooled))
        self._hashes.add(pooled.hash)
        self._bytes += len(pooled.transaction.raw)
        self.end += 1
        while len(self._entries) > POOLED_QUEUED_MAX or self._bytes > POOLED_QUEUED_BYTES_MAX:
            _, oldest = self._entries.popleft()
            self._hashes.discard(oldest.hash)
            self._bytes -= len(oldest.transaction.raw)

    def since(self, position: int) -> list[TransactionPooled]:
        """Those from a place on, as far as they are held."""
        count = self.end - position
        if count > len(self._entries):
            self._observe.limit_hit("pooled_queued_max")
            count = len(self._entries)
        return [self._entries[i][1] for i in range(len(self._entries) - count, len(self._entries))]

    def within(self, seconds: float) -> tuple[PooledTransaction, ...]:
        """Those that came within the last so many seconds, the oldest first; of too many bytes, the newest."""
        first, found, size = trio.current_time() - seconds, list[PooledTransaction](), 0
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
    """Learns what peers' pools take, at a bounded rate and only when somebody wants to be told."""

    def __init__(self, source: ShardSource, notify: Callable[[TransactionPooled], None]) -> None:
        """`tell` is given each transaction, some of them again."""
        self._source, self._notify = source, notify
        self._refreshed_at = -FILTER_TIMEOUT_SECONDS
        self._lock = trio.Lock()

    async def refresh(self) -> None:
        """Tells of what is new since the last time; of what came long before anybody could have wanted it, nothing.

        Raises:
            RpcError: nobody could be asked.
        """
        if self._source.is_here:
            return
        async with self._lock:
            now = trio.current_time()
            since = now - self._refreshed_at
            if since < POOLED_PAUSE_SECONDS:
                return
            # peers do not get a transaction at the same moment, and the last answer may be another's
            age = POOLED_OVERLAP_SECONDS + (since if since < FILTER_TIMEOUT_SECONDS else 0)
            for i, pooled in enumerate(await self._source.pooled(int(1000 * age))):
                if _is_valid(pooled):
                    self._notify(TransactionPooled(self._source.number, keccak256(pooled.raw), pooled))
                if i % ITEMS_PER_TURN == ITEMS_PER_TURN - 1:
                    await trio.lowlevel.checkpoint()
            self._refreshed_at = now


def _is_valid(pooled: PooledTransaction) -> bool:
    try:
        read_transaction(pooled.raw)
    except InvalidTransaction:
        return False
    return len(pooled.sender) == 20
