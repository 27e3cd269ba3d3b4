"""The newest transactions of a shard's pool, in the order they came: of this node's own, or of peers' where the shard may run elsewhere."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

import trio

from node.backend.interface import RpcObserver
from node.backend.values import PooledTransaction, TransactionPooled
from node.rpc.limits import (
    FILTER_SECONDS_MAX,
    ITEMS_PER_TURN,
    POOLED_AGAIN_SECONDS,
    POOLED_ANSWER_BYTES_MAX,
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
        self._held: deque[tuple[float, TransactionPooled]] = deque()
        self._hashes: set[bytes] = set()
        self._bytes = 0
        self.end = 0
        """Place of the next one."""

    def __contains__(self, hash: bytes) -> bool:
        return hash in self._hashes

    def add(self, pooled: TransactionPooled) -> None:
        """One more; the oldest make room."""
        self._held.append((trio.current_time(), pooled))
        self._hashes.add(pooled.hash)
        self._bytes += len(pooled.transaction.raw)
        self.end += 1
        while len(self._held) > POOLED_QUEUED_MAX or self._bytes > POOLED_QUEUED_BYTES_MAX:
            _, oldest = self._held.popleft()
            self._hashes.discard(oldest.hash)
            self._bytes -= len(oldest.transaction.raw)

    def since(self, place: int) -> list[TransactionPooled]:
        """Those from a place on, as far as they are held."""
        count = self.end - place
        if count > len(self._held):
            self._observe.limit_hit("pooled_queued_max")
            count = len(self._held)
        return [self._held[i][1] for i in range(len(self._held) - count, len(self._held))]

    def within(self, seconds: float) -> tuple[PooledTransaction, ...]:
        """Those that came within the last so many seconds, the oldest first; of too many bytes, the newest."""
        first, found, size = trio.current_time() - seconds, list[PooledTransaction](), 0
        for at, pooled in reversed(self._held):
            size += len(pooled.transaction.raw)
            if at < first:
                break
            if size > POOLED_ANSWER_BYTES_MAX:
                self._observe.limit_hit("pooled_answer_bytes_max")
                break
            found.append(pooled.transaction)
        return tuple(reversed(found))


class PeersPool:
    """Learns what peers' pools take, at a bounded rate and only when somebody wants to be told."""

    def __init__(self, source: ShardSource, tell: Callable[[TransactionPooled], None]) -> None:
        """`tell` is given each transaction, some of them again."""
        self._source, self._tell = source, tell
        self._asked = -FILTER_SECONDS_MAX
        self._turn = trio.Lock()

    async def refresh(self) -> None:
        """Tells of what is new since the last time; of what came long before anybody could have wanted it, nothing.

        Raises:
            RpcError: nobody could be asked.
        """
        if self._source.is_here:
            return
        async with self._turn:
            now = trio.current_time()
            since = now - self._asked
            if since < POOLED_PAUSE_SECONDS:
                return
            # peers do not get a transaction at the same moment, and the last answer may be another's
            age = POOLED_AGAIN_SECONDS + (since if since < FILTER_SECONDS_MAX else 0)
            for i, pooled in enumerate(await self._source.pooled(int(1000 * age))):
                if _is_sound(pooled):
                    self._tell(TransactionPooled(self._source.number, keccak256(pooled.raw), pooled))
                if i % ITEMS_PER_TURN == ITEMS_PER_TURN - 1:
                    await trio.lowlevel.checkpoint()
            self._asked = now


def _is_sound(pooled: PooledTransaction) -> bool:
    try:
        read_transaction(pooled.raw)
    except InvalidTransaction:
        return False
    return len(pooled.sender) == 20
