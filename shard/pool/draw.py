"""Selection of pool transactions for one block. Transactions that arrive while the block is being built are considered too."""

from __future__ import annotations

import heapq
import math
from collections.abc import Mapping
from itertools import islice, takewhile

from primitives.types import Address
from shard.outbox import NO_SPACE, ONE_TRANSFER, Space
from shard.pool.accounts import Account, Entry, Ranks
from shard.pool.deferred import DeferredQueue
from shard.pool.heap import Key
from shard.pool.model import PoolTransaction

TAKEN_BYTES_MAX = 2 * 1024 * 1024
"""Limit on the total size of the transactions that one `Draw.take` returns. More would not fit in a block."""
COMPARED_MIN = 1024
"""Senders are ranked by tip in batches, because ranking a large pool at once is slow. This is the minimum batch per `Draw.take` call."""
SKIPPED_MAX = 1024
"""A block skips at most this many senders in search of a message that still fits. Those with large needs do not count."""
LARGE_MAX = 64
"""Number of transactions with large needs that a block considers by tip. The others rely on their turns."""
DEMAND_EXTRA_MAX = 1024
"""Number of transactions that `Draw.outbox_demand` may read, beyond one for each message of the share."""


class _Lane:
    """The candidates of one kind: those with a large need, those that are known to send less, or the others."""

    def __init__(self, heads: list[tuple[Key, Entry]], budget: float = math.inf) -> None:
        self.budget = budget
        """The remainder of `SKIPPED_MAX` or `LARGE_MAX`."""
        self.heads = heads
        """Heap of each sender's first executable transaction, highest max fee first. It may have stale entries, and is consumed."""
        self.ready: list[tuple[int, int, Entry]] = []
        """Heap of each sender's next transaction, ordered by (-tip, arrival)."""
        self.is_closed = False

    def close(self) -> None:
        """Drop all candidates, and accept no more."""
        self.is_closed = True
        self.heads.clear()
        self.ready.clear()


class Draw:
    """Selects executable transactions for a block by effective tip, then by arrival. Each sender's transactions come in nonce order.

    No transaction is returned twice. A transaction is skipped, along with its sender's later ones, if its execution has timed out or
    Outbox has no room for it. Those that send messages have their own heaps, so that a full Outbox skips any number of them at once.

    In a large pool the order is approximate: for speed, tips are compared only among the senders with the highest max fees.
    """

    def __init__(
        self,
        accounts: Mapping[Address, Account],
        ranks: Ranks,
        deferred: DeferredQueue,
        base_fee: int,
        nonces: Mapping[Address, int],
        only: Address | None = None,
    ) -> None:
        """Start selecting transactions for a block from the pool.

        Args:
            accounts: the senders in the pool.
            ranks: their order.
            deferred: receives the transactions that are skipped for lack of room in Outbox.
            base_fee: the block's base fee in wei per gas. A transaction that cannot pay it also blocks its sender's later ones.
            nonces: the next nonce of each sender that has transactions in unfinalized blocks.
            only: the one sender to select from, or None for all.
        """
        self._only = only
        self._deferred = deferred
        self._base_fee = base_fee
        self._next = dict(nonces)
        self._local = _Lane(ranks.head_fees.copy() if only is None else [])
        self._sending = _Lane(ranks.sending_head_fees.copy() if only is None else [], SKIPPED_MAX)
        self._large = _Lane(ranks.large_head_fees.copy() if only is None else [], LARGE_MAX)
        self._ready_senders: set[Address] = set()
        """Senders whose next transaction is already in a heap of candidates."""
        self._skipped: set[Address] = set()
        self._outbox_left = NO_SPACE
        self._outbox_limit = NO_SPACE
        self.first: Entry | None = None
        """A sender's next transaction, to select before all others."""
        self.is_held_back = False
        """True if the last `take` stopped at its limit on transactions that send messages."""
        # If a pending block already has a sender's first transaction, `ranks` has that sender under the wrong max fee.
        for address in nonces if only is None else (only,):
            if address in accounts:
                self.offer(accounts[address])
        self._compare(0)

    def __bool__(self) -> bool:
        """Return whether there may be another transaction to take for the block."""
        return bool(self._local.ready or self._sending.ready or self._large.ready)

    def has_passed(self, sender: Address, nonce: int) -> bool:
        """Return whether the sender's `nonce` is already used by a transaction selected for this block or for an unfinalized ancestor."""
        return nonce < self._next.get(sender, 0)

    def _compare(self, count: int) -> None:
        """Move each lane's next `count` senders, by max fee, into the set whose tips are compared. Move more if that set is still empty."""
        for lane in (self._local, self._sending, self._large):
            heads = lane.heads
            left = count
            while heads and (left > 0 or not lane.ready):
                (negative_fee, _), entry = heapq.heappop(heads)
                if -negative_fee < self._base_fee:
                    heads.clear()
                self.offer(entry.account)
                left -= 1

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
        lane = self._local if entry.outbox_need is None else self._large if entry.has_large_need else self._sending
        if tip >= 0 and entry.postponed_ms is None and not lane.is_closed:
            heapq.heappush(lane.ready, (-tip, pooled.arrival, entry))
            self._ready_senders.add(entry.account.address)

    def take(self, count_max: int, sending_max: float = math.inf) -> list[PoolTransaction]:
        """Select and return up to `count_max` more transactions.

        Stop early once their total size reaches `TAKEN_BYTES_MAX`, or before more than `sending_max` of them are known to send messages.
        Those with large needs count against `LARGE_MAX` instead.
        """
        self._compare(max(count_max, COMPARED_MIN))
        chosen: list[PoolTransaction] = []
        size = 0
        self.is_held_back = False
        if self.first is not None and self._is_next(self.first):
            chosen.append(self.first.pooled)
            self._next[self.first.account.address] = self.first.nonce + 1
        while (lane := self._best_lane()).ready and len(chosen) < count_max and size < TAKEN_BYTES_MAX:
            is_sending = lane is self._sending
            if is_sending and sending_max <= 0:
                self.is_held_back = True
                break
            entry = heapq.heappop(lane.ready)[2]
            account = entry.account
            self._ready_senders.discard(account.address)
            if account.address in self._skipped:
                continue
            if self._is_next(entry):
                if lane is not self._local and not self._admit(entry, lane):
                    continue
                chosen.append(entry.pooled)
                size += len(entry.pooled.transaction.raw)
                sending_max -= is_sending
                self._next[account.address] = entry.nonce + 1
            # If the entry was replaced or removed, this offers its successor.
            self.offer(account)
        self._compare(0)
        return chosen

    def _best_lane(self) -> _Lane:
        best = self._local
        for lane in (self._sending, self._large):
            if lane.ready and (not best.ready or lane.ready[0][:2] < best.ready[0][:2]):
                best = lane
        return best

    def _is_next(self, entry: Entry) -> bool:
        account = entry.account
        return account.entries.get(entry.nonce) is entry and self._next.get(account.address, 0) <= entry.nonce < account.end

    # Outbox

    def outbox_demand(self, share: Space) -> Space:
        """Return how much of `share` the transactions that are known to send messages could use. Call this before `take`.

        If there are too many to read, return all of `share`, so that transactions that cannot run hide no others.
        """
        self._compare(max(share.messages, COMPARED_MIN) if self._sending.heads else 0)
        demand = NO_SPACE
        reads_left = share.messages + DEMAND_EXTRA_MAX
        for _, _, head in self._sending.ready:
            run = (head.account.entries[nonce] for nonce in range(head.nonce, head.account.end))
            for entry in islice(takewhile(lambda each: self._deferred.can_run(each, self._base_fee), run), reads_left):
                reads_left -= 1
                more = demand + (entry.outbox_need or NO_SPACE)
                if not more.fits(share):
                    break
                demand = more
        if (self._sending.heads or not reads_left) and (demand + ONE_TRANSFER).fits(share):
            self._deferred.limit_hits["outbox_demand_reads_max"] += 1
            return share
        return demand

    def set_outbox_left(self, left: Space, limit: Space) -> None:
        """From now on, skip the transactions that need more than `left`, unless they exceed a whole block's `limit`."""
        self._outbox_left = left
        self._outbox_limit = limit

    def skip(self, sender: Address) -> None:
        """Select no more transactions of a sender."""
        self._skipped.add(sender)

    def close_outbox(self) -> None:
        """Select no more transactions that are known to send messages."""
        self._sending.close()
        self._large.close()

    def _admit(self, entry: Entry, lane: _Lane) -> bool:
        """Return whether Outbox may have room for a transaction, and defer it otherwise. Close its lane if that has reached its limit."""
        need = entry.outbox_need
        fits = need is None or need.fits(self._outbox_left) or not need.fits(self._outbox_limit)
        if not fits:
            self._deferred.add(entry)
            self.skip(entry.account.address)
        lane.budget -= lane is self._large or not fits
        if not lane.budget:
            lane.close()
            self._deferred.limit_hits["outbox_large_max" if lane is self._large else "outbox_skipped_max"] += 1
        return fits
