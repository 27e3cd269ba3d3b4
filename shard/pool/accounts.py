"""The pool's per-sender transaction lists, and the heaps that order transactions across senders.

A sender's *run* is its executable transactions: those from its next nonce up to the first gap. The rest are *queued*.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from primitives.types import Address
from shard.outbox import Space, direct_need
from shard.pool.heap import Key, KeyedHeap
from shard.pool.model import PoolTransaction

Price = tuple[int, int]
"""A transaction's max fee and tip, in wei per gas."""

MOVED_MAX = 4096
"""Maximum number of deferred updates to the eviction heap, one per sender. At this number, all of them are applied."""


class Measured(NamedTuple):
    """The need of a deferred transaction. Its sender's other calls of that function likely need the same."""

    function: tuple[bytes | None, bytes]
    need: Space
    is_large: bool
    """True if the need exceeds the users' share of Outbox. Such a transaction may never fit, and so never pay."""


class Entry:
    """A pooled transaction with the fields that the pool orders it by."""

    __slots__ = (
        "account",
        "cost",
        "has_rival",
        "is_queued",
        "nonce",
        "pooled",
        "postponed_ms",
        "price",
        "queued_since_ms",
        "run_price",
        "slow_attempts",
    )

    def __init__(self, pooled: PoolTransaction, account: Account, cost: int) -> None:
        """Wrap a pooled transaction of `account`. `cost` is the most that the transaction can cost its sender, in wei."""
        transaction = pooled.transaction
        self.pooled = pooled
        self.account = account
        self.nonce = transaction.nonce
        self.cost = cost
        self.price: Price = (transaction.max_fee_per_gas, transaction.max_priority_fee_per_gas)
        self.run_price: Price = self.price
        """Price used for eviction: the lowest price of this transaction and its sender's earlier ones, which must run first."""
        self.is_queued = False
        """True while the transaction is in `Ranks.queued` and `Ranks.expiry`."""
        self.queued_since_ms = pooled.arrived_ms
        self.postponed_ms: int | None = None
        """Time at which the transaction timed out in a block, if it has. From then on, only blocks with extra build time may select it."""
        self.has_rival = False
        """True if another transaction with this sender and nonce has arrived. Other nodes may mine that one."""
        self.slow_attempts = 0
        """Number of this node's long views that ran the timed-out transaction first because it was the oldest."""

    @property
    def function(self) -> tuple[bytes | None, bytes]:
        """The address and the selector that the transaction calls."""
        return self.pooled.transaction.to, self.pooled.transaction.data[:4]

    @property
    def outbox_need(self) -> Space | None:
        """The space that the transaction is expected to need in Outbox, or None if it is not known to send a message."""
        transaction = self.pooled.transaction
        need = direct_need(transaction.to, transaction.data)
        measured = self.account.measured
        return measured.need if need is None and measured is not None and measured.function == self.function else need

    @property
    def has_large_need(self) -> bool:
        """True if the transaction is expected to need more than the users' share of Outbox."""
        measured = self.account.measured
        return measured is not None and measured.is_large and measured.need == self.outbox_need


class Account:
    """A sender's on-chain nonce and balance, and its pooled transactions."""

    __slots__ = ("address", "balance", "cost_max", "cost_total", "deferred", "end", "entries", "head", "measured", "nonce", "tail")

    def __init__(self, address: Address, nonce: int, balance: int) -> None:
        self.address = address
        self.nonce = nonce
        self.balance = balance
        self.end = nonce
        """The sender's next free nonce after its consecutive pooled transactions. Pooled transactions with lower nonces are executable."""
        self.entries: dict[int, Entry] = {}
        self.cost_total = 0
        """Sum of the maximum costs of the sender's transactions, in wei."""
        self.cost_max = 0
        """Upper bound on the cost of the sender's most expensive pooled transaction, in wei."""
        self.head: Entry | None = None
        self.tail: Entry | None = None
        self.deferred = range(0)
        """The nonces that had to wait when a block last had no room in Outbox for this sender."""
        self.measured: Measured | None = None
        """The need of the sender's last deferred transaction."""

    def run(self) -> Iterator[Entry]:
        """Yield the sender's executable transactions in nonce order."""
        return (self.entries[nonce] for nonce in range(self.nonce, self.end))

    def queue(self) -> list[Entry]:
        """Return the sender's transactions behind a nonce gap, in nonce order."""
        return [self.entries[nonce] for nonce in sorted(self.entries) if nonce >= self.end]


class Ranks:
    """Heaps that order all senders' transactions for selection, eviction and expiry."""

    __slots__ = (
        "_moved",
        "_protected",
        "_tails",
        "expiry",
        "head_fees",
        "heads",
        "large_head_fees",
        "queued",
        "sending_head_fees",
        "slow_head_fees",
    )

    def __init__(self, protected: int) -> None:
        """Create empty heaps. A full pool prefers to evict from senders that have more than `protected` executable transactions."""
        self._protected = protected
        self.heads: dict[Entry, None] = {}
        """Each sender's first executable transaction, in the order in which they became first."""
        self.head_fees: KeyedHeap[Entry] = KeyedHeap()
        """Those of `heads` that are in none of the next three heaps, highest max fee first."""
        self.sending_head_fees: KeyedHeap[Entry] = KeyedHeap()
        """Those that are known to send a message. A block whose Outbox is full skips them all at once."""
        self.large_head_fees: KeyedHeap[Entry] = KeyedHeap()
        """Those with a large need. They are kept apart, because they could hide all other senders of messages for free."""
        self.slow_head_fees: KeyedHeap[Entry] = KeyedHeap()
        """Those that have timed out. They are kept apart, because every ordinary block would have to skip them all."""
        self._tails: KeyedHeap[Entry] = KeyedHeap()
        """Eviction heap with each sender's last executable transaction.

        Senders with more than `_protected` executable transactions are evicted from first. Ties go by lowest price, then newest arrival.
        """
        self._moved: dict[Account, None] = {}
        """Senders whose position in the eviction heap is out of date. Updates are deferred, because only a full pool evicts."""
        self.queued: KeyedHeap[Entry] = KeyedHeap()
        """Transactions behind a nonce gap, lowest price first, then newest. They are evicted before any executable one."""
        self.expiry: KeyedHeap[Entry] = KeyedHeap()
        """Transactions behind a nonce gap, longest wait first."""

    def queue(self, entry: Entry) -> None:
        """Record that `entry` waits behind a nonce gap."""
        entry.is_queued = True
        arrival = entry.pooled.arrival
        self.queued.set(entry, (*entry.price, -arrival))
        self.expiry.set(entry, (entry.queued_since_ms, arrival))

    def unqueue(self, entry: Entry) -> None:
        """Record that `entry` no longer waits behind a nonce gap."""
        if entry.is_queued:
            entry.is_queued = False
            self.queued.discard(entry)
            self.expiry.discard(entry)

    def postpone(self, entry: Entry, now_ms: int) -> None:
        """Record that `entry` has timed out."""
        entry.postponed_ms = now_ms
        self._rank_again(entry.account)

    def set_need(self, entry: Entry, need: Space, *, is_large: bool) -> None:
        """Record the space that `entry` waits for in Outbox."""
        entry.account.measured = Measured(entry.function, need, is_large) if need else None
        self._rank_again(entry.account)

    def _rank_again(self, account: Account) -> None:
        if (head := account.head) is not None and head not in self._fees_of(head):
            self._unrank_head(head)
            self._rank_head(head)

    def _fees_of(self, head: Entry) -> KeyedHeap[Entry]:
        if head.postponed_ms is not None:
            return self.slow_head_fees
        if head.has_large_need:
            return self.large_head_fees
        return self.head_fees if head.outbox_need is None else self.sending_head_fees

    @property
    def all_head_fees(self) -> tuple[KeyedHeap[Entry], ...]:
        """The heaps that together hold `heads`."""
        return self.head_fees, self.sending_head_fees, self.large_head_fees, self.slow_head_fees

    def _unrank_head(self, head: Entry) -> None:
        for fees in self.all_head_fees:
            fees.discard(head)

    def _rank_head(self, head: Entry) -> None:
        self._fees_of(head).set(head, (-head.price[0], head.pooled.arrival))

    def refresh(self, account: Account) -> None:
        """Update the account's position in the pool's priority queues, after its executable transactions have changed."""
        head = account.entries[account.nonce] if account.end > account.nonce else None
        if account.head is not head:
            if account.head is not None:
                del self.heads[account.head]
                self._unrank_head(account.head)
            if head is not None:
                self.heads[head] = None
                self._rank_head(head)
            account.head = head
        if head is None and account.tail is None:
            # The heap has nothing to update. Most senders leave the pool this way, and must not stay in memory.
            self._moved.pop(account, None)
            return
        self._moved[account] = None
        if len(self._moved) >= MOVED_MAX:
            self._order_tails()

    def _order_tails(self) -> None:
        protected = self._protected
        for account in self._moved:
            tail = account.entries[account.end - 1] if account.end > account.nonce else None
            if account.tail is not tail and account.tail is not None:
                self._tails.discard(account.tail)
            if tail is not None:
                self._tails.set(tail, (tail.nonce < account.nonce + protected, *tail.run_price, -tail.pooled.arrival))
            account.tail = tail
        self._moved.clear()

    def worst_tail(self) -> tuple[Key, Entry] | None:
        """Return the executable transaction to evict first, or None if there is none."""
        self._order_tails()
        return self._tails.peek()

    def extend_run(self, account: Account) -> None:
        """Promote the account's queued transactions that have become executable."""
        entries = account.entries
        while (entry := entries.get(account.end)) is not None:
            self.unqueue(entry)
            entry.run_price = min(entry.price, entries[entry.nonce - 1].run_price) if entry.nonce > account.nonce else entry.price
            account.end += 1
        self.refresh(account)

    def cut_run(self, account: Account, nonce: int, now_ms: int) -> None:
        """Mark the sender's transactions from `nonce` onward as no longer executable, because a nonce gap now precedes them."""
        for later in range(nonce, account.end):
            entry = account.entries.get(later)
            if entry is not None:
                entry.queued_since_ms = now_ms
                self.queue(entry)
        account.end = nonce
        self.refresh(account)

    def reprice_run(self, account: Account, nonce: int) -> None:
        """Recompute `Entry.run_price` from `nonce` on. It is the lowest price among a transaction and its sender's earlier ones."""
        for later in range(nonce, account.end):
            entry = account.entries[later]
            price = min(entry.price, account.entries[later - 1].run_price) if later > account.nonce else entry.price
            if later > nonce and price == entry.run_price:
                break
            entry.run_price = price
        self.refresh(account)
