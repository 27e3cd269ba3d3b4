"""The order in which a pool's transactions go into one block, kept up while more arrive."""

from __future__ import annotations

import heapq
from collections.abc import Mapping

from primitives.types import Address
from shard.pool.accounts import Account, Entry
from shard.pool.heap import Key
from shard.pool.model import PoolTransaction

TAKEN_BYTES_MAX = 2 * 1024 * 1024
"""More would not fit a block."""
COMPARED_MIN = 1024
"""Senders that a call of `Draw.take` compares, if there are more of them than transactions asked for."""


class Draw:
    """Gives executable transactions, best effective tip first, then first come; a sender's by rising nonce, and each once.

    The pool may have many more senders than a block has room for. So each call of `take` brings only some of them into the comparison: as
    many as it is asked for transactions, but at least `COMPARED_MIN`. Those with the highest max fees come first.
    """

    def __init__(
        self,
        accounts: Mapping[Address, Account],
        heads: list[tuple[Key, Entry]],
        base_fee: int,
        nonces: Mapping[Address, int],
        only: Address | None = None,
    ) -> None:
        """Starts with what the accounts of a pool hold.

        Args:
            accounts: the senders in the pool.
            heads: a heap of their first executable transactions, highest max fee first, which becomes the draw's own. Some may be outdated.
            base_fee: of the block, wei a gas; a transaction below it stops its sender.
            nonces: first nonce to give of senders whose earlier ones are in blocks that are not final.
            only: the one sender whose transactions are given; None: all.
        """
        self._only = only
        self._base_fee = base_fee
        self._next = dict(nonces)
        self._ready: list[tuple[int, int, Entry]] = []
        """The next transaction of each sender that has one, by rising (-tip, arrival)."""
        self._standing: set[Address] = set()
        """Senders with a place in `_ready`."""
        self._heads = heads if only is None else []
        # The max fee that counts is not that of the first transaction if a block has it already.
        for address in nonces if only is None else (only,):
            if address in accounts:
                self.offer(accounts[address])
        self._compare(0)

    def __bool__(self) -> bool:
        """Whether `take` may give something."""
        return bool(self._ready)

    def _compare(self, count: int) -> None:
        """Brings in so many more senders, and goes on until there is something to give."""
        heads = self._heads
        while heads and (count > 0 or not self._ready):
            (negative_fee, _), entry = heapq.heappop(heads)
            if -negative_fee < self._base_fee:
                heads.clear()
            self.offer(entry.account)
            count -= 1

    def offer(self, account: Account) -> None:
        """Notes that what a sender can have executed has changed."""
        address = account.address
        if address in self._standing or (self._only is not None and address != self._only):
            return
        nonce = max(self._next.get(address, 0), account.nonce)
        if nonce < account.end:
            self._stand(account.entries[nonce])

    def _stand(self, entry: Entry) -> None:
        pooled = entry.pooled
        tip = pooled.transaction.effective_tip(self._base_fee)
        if tip >= 0:
            heapq.heappush(self._ready, (-tip, pooled.arrival, entry))
            self._standing.add(entry.account.address)

    def take(self, count_max: int) -> list[PoolTransaction]:
        """The next transactions, at most so many, and none after `TAKEN_BYTES_MAX`."""
        self._compare(max(count_max, COMPARED_MIN))
        ready = self._ready
        chosen: list[PoolTransaction] = []
        size = 0
        while ready and len(chosen) < count_max and size < TAKEN_BYTES_MAX:
            entry = heapq.heappop(ready)[2]
            account, nonce = entry.account, entry.nonce
            self._standing.discard(account.address)
            if account.entries.get(nonce) is entry and nonce < account.end:
                chosen.append(entry.pooled)
                size += len(entry.pooled.transaction.raw)
                self._next[account.address] = nonce + 1
            # what was replaced or has left makes room for what stands in its place
            self.offer(account)
        self._compare(0)
        return chosen
