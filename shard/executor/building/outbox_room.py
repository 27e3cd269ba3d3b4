"""Keeps a transaction or an optional delivery out of a block whose Outbox has no room for it (docs/contributing/decisions/overload.md).

The engine counts the calls that Outbox itself refuses. So a contract can neither fake the error, nor hide it by catching it.

A refused transaction is undone and pays nothing. It then runs once on an empty Outbox, which shows the space that it needs. Later blocks
skip it without execution until they have that space. If even the empty Outbox refuses it, it has nothing to wait for, and is included.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable

from primitives.errors import Interrupted
from shard.engine.interface import BlockExecution, Charge, Meter, TransactionOutcome
from shard.outbox import NO_SPACE, ONE_TRANSFER, Space, direct_need
from shard.transactions import Transaction

NEEDS_MAX = 65_536
"""Number of transactions whose need is cached, as many as a default pool holds. The oldest is evicted, and is then measured again."""
SMALL_NEED_DIVISOR = 8
"""A need is small if it is one message, or at most the limit divided by this number."""

Needs = OrderedDict[bytes, Space]
"""The needs of refused transactions, by hash."""


class OutboxOverflow(Interrupted):
    """Raised to undo a transaction or delivery that Outbox has refused, or that has taken reserved space."""

    def __init__(self) -> None:
        super().__init__("receipts_per_block_max", "this block has no room for more messages")


class Deferred(Exception):
    """Raised for a transaction that must wait for a block with more room. The block is unchanged."""

    def __init__(self, need: Space, *, has_run: bool, is_small: bool = False) -> None:
        self.need = need
        self.has_run = has_run
        """True if finding this out took unpaid execution."""
        self.is_small = is_small
        """True if that execution has shown a small need. Outbox is then nearly full, which takes paid messages."""


class OutboxRoom:
    """The space that one block has left in Outbox. `needs` outlives the block."""

    def __init__(self, execution: BlockExecution, needs: Needs) -> None:
        self._execution = execution
        self._needs = needs
        self._limit = execution.outbox_limit
        self._end = self._limit
        """The limit without the reserved space."""
        self.at_start = self.left
        """The space that mandatory deliveries have left."""
        self.evicted_needs = 0

    @property
    def left(self) -> Space:
        """The space that is neither used nor reserved."""
        return self._end - self._execution.outbox_used

    def reserve(self, share: Space = NO_SPACE, turn: Space = NO_SPACE) -> None:
        """Replace the reservation: keep as much of `share` as is free, and the need `turn` of one transaction if all of that is free."""
        free = self._limit - self._execution.outbox_used
        self._end = self._limit - (share.at_least(turn) if turn.fits(free) else share).at_most(free)

    def release(self) -> None:
        """Make the reserved space available."""
        self._end = self._limit

    def guard(self, *, allows_refusal: bool = False) -> Callable[[], None]:
        """Return a check for the end of the next transaction or delivery. It raises `OutboxOverflow` if the block must not keep that."""
        execution = self._execution
        refusals = execution.outbox_refusals
        before = execution.outbox_used

        def check() -> None:
            if before and execution.outbox_refusals != refusals and not allows_refusal:
                raise OutboxOverflow
            if self._end != self._limit and not execution.outbox_used.fits(self._end):
                raise OutboxOverflow

        return check

    def apply(self, transaction: Transaction, sender: bytes, meter: Meter | None, charge: Charge | None) -> TransactionOutcome:
        """Execute a transaction as `BlockExecution.apply` does. Raise `Deferred` if Outbox has no room for it."""
        known = self._needs.get(transaction.hash)
        need = direct_need(transaction.to, transaction.data) if known is None else known
        if need is not None and not need.fits(self.left) and need.fits(self._limit):
            raise Deferred(need, has_run=False)
        try:
            return self._execution.apply(transaction, sender, meter, _checked(self.guard(), charge))
        except OutboxOverflow:
            need = self._measure(transaction, sender, meter, known or NO_SPACE)
        if need is None:
            try:
                return self._execution.apply(transaction, sender, meter, _checked(self.guard(allows_refusal=True), charge))
            except OutboxOverflow:
                raise Deferred(NO_SPACE, has_run=True) from None  # It has caught the error, and taken reserved space.
        self._needs[transaction.hash] = need
        if len(self._needs) > NEEDS_MAX:
            self._needs.popitem(last=False)
            self.evicted_needs += 1
        small = Space(self._limit.messages // SMALL_NEED_DIVISOR, self._limit.size_bytes // SMALL_NEED_DIVISOR)
        raise Deferred(need, has_run=True, is_small=need.messages == 1 or need.fits(small))

    def _measure(self, transaction: Transaction, sender: bytes, meter: Meter | None, known: Space) -> Space | None:
        """Return the need of a refused transaction, or None if it exceeds the limit alone. The earlier result `known` was too small."""
        try:
            need = self._execution.measure_outbox_need(transaction, sender, meter)
        except Interrupted:
            need = NO_SPACE  # The second run must not make the transaction count as slow.
        if need is None:
            return None
        if need.fits(self.left):
            # The run was cut short, or has reverted its messages. The estimate doubles, but goes at most halfway to all that is available.
            count = min(self.left.messages, self.left.size_bytes // ONE_TRANSFER.size_bytes) + 1
            need = Space(count, count * ONE_TRANSFER.size_bytes).at_least(known + known.at_most((self.at_start - known).half))
        return need.at_least(known).at_most(self._limit)


def _checked(check: Callable[[], None], charge: Charge | None) -> Charge:
    def check_and_charge(gas: int) -> None:
        check()
        if charge is not None:
            charge(gas)

    return check_and_charge
