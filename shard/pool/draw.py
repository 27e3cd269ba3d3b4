"""Selection of pool transactions for one block. Transactions that arrive while the block is being built are considered too."""

from __future__ import annotations

import heapq
from collections.abc import Mapping

from primitives.types import Address
from shard.pool.accounts import Account, Entry
from shard.pool.heap import Key
from shard.pool.model import PoolTransaction

TAKEN_BYTES_MAX = 2 * 1024 * 1024
"""Limit on the total size of the transactions that one `Draw.take` returns. More would not fit in a block."""
COMPARED_MIN = 1024
"""Senders are ranked by tip in batches, because ranking a large pool at once is slow. This is the minimum batch per `Draw.take` call."""


class Draw:
    """Selects executable transactions for a block by effective tip, then by arrival. Each sender's transactions come in nonce order.

    No transaction is returned twice. A transaction whose execution has timed out is skipped, along with its sender's later ones.

    In a large pool the order is approximate: for speed, tips are compared only among the senders with the highest max fees.
    """

    def __init__(
        self,
        accounts: Mapping[Address, Account],
        heads: list[tuple[Key, Entry]],
        base_fee: int,
        nonces: Mapping[Address, int],
        only: Address | None = None,
    ) -> None:
        """Start selecting transactions for a block from the pool.

        Args:
            accounts: the senders in the pool.
            heads: a heap of each sender's first executable transaction, highest max fee first. It may have stale entries, and is consumed.
            base_fee: the block's base fee in wei per gas. A transaction that cannot pay it also blocks its sender's later ones.
            nonces: the next nonce of each sender that has transactions in unfinalized blocks.
            only: the one sender to select from, or None for all.
        """
        self._only = only
        self._base_fee = base_fee
        self._next = dict(nonces)
        self._ready: list[tuple[int, int, Entry]] = []
        """Heap of each sender's next transaction, ordered by (-tip, arrival)."""
        self._ready_senders: set[Address] = set()
        """Senders whose next transaction is already in the heap of candidates."""
        self._heads = heads if only is None else []
        # If a pending block already has a sender's first transaction, `heads` ranks that sender by the wrong max fee.
        for address in nonces if only is None else (only,):
            if address in accounts:
                self.offer(accounts[address])
        self._compare(0)

    def __bool__(self) -> bool:
        """Return whether there may be another transaction to take for the block."""
        return bool(self._ready)

    def has_passed(self, sender: Address, nonce: int) -> bool:
        """Return whether the sender's `nonce` is already used by a transaction selected for this block or for an unfinalized ancestor."""
        return nonce < self._next.get(sender, 0)

    def _compare(self, count: int) -> None:
        """Move the next `count` senders, by highest max fee, into the set whose tips are compared. Move more if that set is still empty."""
        heads = self._heads
        while heads and (count > 0 or not self._ready):
            (negative_fee, _), entry = heapq.heappop(heads)
            if -negative_fee < self._base_fee:
                heads.clear()
            self.offer(entry.account)
            count -= 1

    def offer(self, account: Account) -> None:
        """Make a sender's next executable transaction a candidate for the block. Call this when the sender's transactions have changed."""
        address = account.address
        if address in self._ready_senders or (self._only is not None and address != self._only):
            return
        nonce = max(self._next.get(address, 0), account.nonce)
        if nonce < account.end:
            self._push(account.entries[nonce])

    def _push(self, entry: Entry) -> None:
        pooled = entry.pooled
        tip = pooled.transaction.effective_tip(self._base_fee)
        if tip >= 0 and entry.postponed_ms is None:
            heapq.heappush(self._ready, (-tip, pooled.arrival, entry))
            self._ready_senders.add(entry.account.address)

    def take(self, count_max: int) -> list[PoolTransaction]:
        """Select and return up to `count_max` more transactions. Stop early once their total size reaches `TAKEN_BYTES_MAX`."""
        self._compare(max(count_max, COMPARED_MIN))
        ready = self._ready
        chosen: list[PoolTransaction] = []
        size = 0
        while ready and len(chosen) < count_max and size < TAKEN_BYTES_MAX:
            entry = heapq.heappop(ready)[2]
            account = entry.account
            nonce = entry.nonce
            self._ready_senders.discard(account.address)
            if account.entries.get(nonce) is entry and nonce < account.end:
                chosen.append(entry.pooled)
                size += len(entry.pooled.transaction.raw)
                self._next[account.address] = nonce + 1
            # If the entry was replaced or removed, this offers its successor.
            self.offer(account)
        self._compare(0)
        return chosen
