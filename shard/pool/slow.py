"""Decides the order in which long views run slow transactions (docs/contributing/decisions/slow-transactions.md#floods).

Senders wait in a *line*, each with its next transaction. The newest runs first, but the oldest is never passed over twice in a row.
So a transaction with `n` senders ahead of it runs first within `2 * (n + 1)` long views of this node, whatever arrives later.
One more long view can pass before that, because the line forms only after a timeout.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import islice, takewhile

from primitives.types import Address
from shard.outbox import NO_SPACE, Space
from shard.pool.accounts import Entry
from shard.pool.model import PoolTransaction
from shard.pool.repeats import Repeats
from shard.time_limits import LIGHT_GAS

SLOW_CANDIDATES_MAX = 16
"""Maximum number of timed-out transactions that a long view is offered. The same limit applies to untried ones, and to repeats."""
REPEAT_SENDERS_MAX = 1024
"""Maximum number of senders that a plan marks for their repeats. An unmarked repeat that times out in the block runs after the line."""
OFFENDERS_MAX = 1024
"""Maximum number of senders that are remembered for a transaction that was too slow. The oldest is evicted."""


@dataclass(frozen=True, slots=True)
class SlowPlan:
    """The slow transactions that one long view should run, in order."""

    candidates: list[PoolTransaction]
    repeats: list[PoolTransaction]
    """Timed-out copies of a flood's call, newest first. They run only if no candidate is mined."""
    exhausted: list[PoolTransaction]
    """Timed-out transactions that have no attempts left. The caller drops them."""
    repeat_senders: frozenset[bytes] = frozenset()
    """Senders whose next transaction copies a flood's call, even if it has not timed out yet."""
    reserved_gas: int = 0
    """Gas to reserve for the first candidate. Only the oldest gets any, so that a flood cannot take the gas of every long view."""
    reserved_outbox: Space = NO_SPACE
    """Space in Outbox to reserve for the first candidate, if it is the oldest and has timed out."""


def _is_untried(entry: Entry) -> bool:
    return entry.postponed_ms is None


def _with_successors(entry: Entry, base_fee: int) -> Iterator[PoolTransaction]:
    run = (entry.account.entries[nonce].pooled for nonce in range(entry.nonce, entry.account.end))
    return takewhile(lambda pooled: pooled.transaction.max_fee_per_gas >= base_fee, run)


def _select(order: Iterable[Entry], base_fee: int) -> list[PoolTransaction]:
    """Return the first transactions of `order`. One that has timed out is followed by its sender's later ones."""
    chosen: list[PoolTransaction] = []
    # Most untried transactions are quick. They have their own limit, so that they cannot displace those that are known to be slow.
    untried_left = SLOW_CANDIDATES_MAX
    timed_out_left = SLOW_CANDIDATES_MAX
    for entry in order:
        if _is_untried(entry) and untried_left:
            chosen.append(entry.pooled)
            untried_left -= 1
        elif not _is_untried(entry) and timed_out_left:
            run = list(islice(_with_successors(entry, base_fee), timed_out_left))
            chosen += run
            timed_out_left -= len(run)
    return chosen


class SlowQueue:
    """The pooled transactions that timed out, and the turns that they get in long views. The pool's limits bound its size."""

    def __init__(self, heads: dict[Entry, None]) -> None:
        """Create an empty queue. `heads` is the pool's own list of each sender's next transaction. Its order is that of the line."""
        self.entries: dict[bytes, Entry] = {}
        """The timed-out transactions by hash, in the order of their timeouts."""
        self.repeats = Repeats()
        self.has_new_timeout = False
        """True if a transaction has timed out since this node planned its last long view, even if it has left the pool since."""
        self._heads = heads
        self._offenders: dict[Address, None] = {}
        self._view: tuple[int, int] | None = None
        self._is_contended = False
        """True if slow transactions compete in the current view. Otherwise it has no line."""
        self._served: Entry | None = None
        """The oldest in the line, if the current view is its turn."""
        self._passes_over = False
        """True if the line is not empty, and the current view is not the oldest's turn. The next view then is."""

    def add(self, entry: Entry) -> None:
        """Queue a transaction that has timed out."""
        self.entries[entry.pooled.hash] = entry
        self.repeats.add(entry)

    def remove(self, entry: Entry) -> None:
        """Remove a timed-out transaction that leaves the pool."""
        del self.entries[entry.pooled.hash]
        self.repeats.remove(entry)

    def convict(self, pooled: PoolTransaction, now_ms: int) -> None:
        """Remember the call and the sender of a transaction that exceeded the time limit. That sender no longer overtakes others."""
        self.repeats.convict(pooled.transaction, now_ms)
        self._offenders[pooled.sender] = None
        if len(self._offenders) > OFFENDERS_MAX:
            del self._offenders[next(iter(self._offenders))]

    def plan(
        self, view: tuple[int, int], base_fee: int, nonces: Mapping[Address, int], attempts_max: int, *, retries_in_order: bool = False
    ) -> SlowPlan:
        """Choose the slow transactions for a long view that this node leads. Calling it again for the same view uses up no turn.

        Args:
            view: the view's epoch and number.
            base_fee: the block's base fee in wei per gas.
            nonces: the next nonce of each sender that has transactions in unfinalized blocks.
            attempts_max: number of long views in which a transaction may run first as the oldest.
            retries_in_order: True to take only timed-out transactions, oldest first, which keeps the order of sending.
        """
        is_new_view = view != self._view
        if is_new_view:
            self._begin(view)
        if not self._is_contended and not self.entries:
            self._passes_over = False
            return SlowPlan([], [], [])
        waiting, repeats = self._waiting(base_fee, nonces, takes_untried=not retries_in_order)
        exhausted = [entry.pooled for entry in waiting if entry.slow_attempts >= attempts_max]
        line = [entry for entry in waiting if entry.slow_attempts < attempts_max]
        order = line if retries_in_order else sorted(reversed(line), key=lambda entry: entry.account.address in self._offenders)
        if is_new_view:
            is_served = bool(line) and (self._passes_over or (order[0] is line[0] and not _is_untried(line[0])))
            self._served = line[0] if is_served else None
            self._passes_over = bool(line) and not is_served
        order.sort(key=lambda entry: entry is not self._served)
        reserved_gas = order[0].pooled.transaction.gas_limit if order and order[0] is self._served else 0
        timed_out_repeats = [entry for entry in reversed(repeats) if not _is_untried(entry)]
        repeat_senders = frozenset(entry.account.address for entry in [*timed_out_repeats, *repeats][:REPEAT_SENDERS_MAX])
        need = order[0].outbox_need if reserved_gas and not _is_untried(order[0]) else None
        return SlowPlan(
            _select(order, base_fee), _select(timed_out_repeats, base_fee), exhausted, repeat_senders, reserved_gas, need or NO_SPACE
        )

    def pass_turn(self, transaction_hash: bytes) -> None:
        """Move a transaction to the back of the line, if this view is its turn. That uses up no attempt."""
        served = self._served
        if served is not None and served.pooled.hash == transaction_hash:
            self._served = None
            if (head := served.account.head) is not None:
                self._heads[head] = self._heads.pop(head)

    def _begin(self, view: tuple[int, int]) -> None:
        if self._served is not None and _is_untried(self._served):
            self.pass_turn(self._served.pooled.hash)
        elif self._served is not None:
            self._served.slow_attempts += 1
        self._served = None
        self._view = view
        self._is_contended = self.has_new_timeout or bool(self.entries)
        self.has_new_timeout = False

    def _waiting(self, base_fee: int, nonces: Mapping[Address, int], *, takes_untried: bool) -> tuple[list[Entry], list[Entry]]:
        """Return each sender's next transaction that could be slow, oldest first, in two lists: the line and the repeats.

        With `takes_untried`, a high gas limit is enough, because a flood can keep ordinary blocks from ever trying a transaction.
        """
        line: list[Entry] = []
        repeats: list[Entry] = []
        for head in self._heads:
            account = head.account
            nonce = max(account.nonce, nonces.get(account.address, 0))
            if nonce >= account.end:
                continue
            entry = account.entries[nonce]
            transaction = entry.pooled.transaction
            may_be_slow = not _is_untried(entry) or (takes_untried and transaction.gas_limit > LIGHT_GAS)
            if may_be_slow and transaction.max_fee_per_gas >= base_fee:
                (repeats if self.repeats.is_repeat(transaction) else line).append(entry)
        return line, repeats
