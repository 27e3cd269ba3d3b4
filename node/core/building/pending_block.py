"""A shard block under construction. The leader executes transactions as they arrive, so the block is nearly done at proposal time."""

from __future__ import annotations

from node.core.effects import Build
from shard.outbox import Space
from shard.pool import Draw, PoolTransaction
from shard.results import BuildContext, BuiltBlock, FillProgress
from shard.transactions.handover import hand_over

CANDIDATES_WAITING_MAX = 4096
"""Maximum number of transactions that wait at the executor to be added to the block being built."""
SENDING_EXTRA_MAX = 64
"""Number of transactions with messages that may wait at the executor beyond what a block can send. Some of the others may fail."""
FILL_MS = 40
"""Duration in ms of one step of adding transactions to a new block. Between steps, the executor can run other jobs."""
PAUSE_MS = 40
"""Minimum time in ms between the steps of a busy block, while the executor keeps up. Each step is a round trip between processes."""
BUSY_TRANSACTIONS = 256
"""Number of transactions from which a block counts as busy."""
BACKLOG_TRANSACTIONS = 1024
"""About as many transactions as a block can still execute once it is due. Its further candidates are not handed over in decoded form."""
SEAL_MS = 40
"""The final step of building a block may execute transactions for at least this many ms, even if the block is overdue."""
RESTART_WORKED_MS_MAX = 100
"""When new cross-shard receipts arrive, the block under construction is restarted only if it has used at most this many ms so far."""


class PendingBlock:
    """A shard block that is being built. It sends transactions to the executor in batches until the block is sealed."""

    def __init__(self, shard: int, parent: bytes, context: BuildContext, draw: Draw, outbox_limit: Space) -> None:
        self.parent = parent
        self.context = context
        self.proposal_ms: int | None = None
        """Monotonic time of the proposal, if the block may be sealed before it."""
        self.is_early = False
        """True from the start of an early seal until consensus requests the block."""
        self.built: BuiltBlock | None = None
        self._shard = shard
        self._draw = draw
        self._outbox_limit = outbox_limit
        self._seal_by_ms: int | None = None
        self._waiting = 0
        self._is_full = False
        self._worked_ms = 0.0
        self.drawn = 0
        self._last_step_ms = 0
        self._last_step_transactions = 0

    def matches(self, parent: bytes, epoch: int, view: int) -> bool:
        return (self.parent, self.context.epoch, self.context.view) == (parent, epoch, view)

    @property
    def is_due(self) -> bool:
        """True once the block has a deadline for being sealed."""
        return self._seal_by_ms is not None

    def seal_by(self, moment_ms: int) -> None:
        """Set the deadline for finishing the block, on the monotonic clock. The block may be finished earlier."""
        self._seal_by_ms = moment_ms

    def lacks_receipts(self, fresh: BuildContext) -> bool:
        """Return whether to rebuild this unfinished block, because `fresh` has new cross-shard receipts and little work would be lost."""
        more = sum(map(len, fresh.available.values())) > sum(map(len, self.context.available.values()))
        return more and self._worked_ms <= RESTART_WORKED_MS_MAX

    def has_all_of(self, other: BuildContext) -> bool:
        """Return whether this block was offered at least the receipts of `other`, from each source."""
        return all(len(receipts) <= len(self.context.available.get(source, ())) for source, receipts in other.available.items())

    def filled(self, filled: FillProgress) -> None:
        """Record the executor's progress in filling the block with transactions."""
        self._waiting = filled.waiting
        self._is_full = filled.is_full
        self._worked_ms = filled.worked_ms
        if filled.outbox_left is not None:
            self._draw.set_outbox_left(filled.outbox_left, self._outbox_limit)

    def next(self, now_ms: int) -> Build | None:
        """Return the executor's next build step, or None if there is nothing to do."""
        if self.built is not None or self._is_pausing(now_ms):
            return None
        chosen = [] if self._is_full else self._take(now_ms)
        candidates = tuple([(pooled.transaction.raw, pooled.sender) for pooled in chosen])
        checked = hand_over(pooled.transaction for pooled in (chosen[:BACKLOG_TRANSACTIONS] if self.is_due else chosen))
        self.drawn += len(chosen)
        if self._seal_by_ms is None:
            if self._is_full or not (candidates or self._waiting):
                return None
            self._last_step_ms = now_ms
            self._last_step_transactions = len(chosen)
            return Build(self._shard, self.parent, self.context, candidates, FILL_MS, is_sealed=False, checked=checked)
        left_ms = self._seal_by_ms - now_ms
        is_sealed = left_ms <= 0 or self._is_full or not self._draw
        budget_ms = max(left_ms, SEAL_MS) if is_sealed else FILL_MS
        return Build(self._shard, self.parent, self.context, candidates, budget_ms, is_sealed, checked)

    def _take(self, now_ms: int) -> list[PoolTransaction]:
        """Return the next candidates. Beyond one Outbox's worth, the draw waits for the executor to report how much room is left."""
        count_max = CANDIDATES_WAITING_MAX - self._waiting
        chosen = self._draw.take(count_max, self._outbox_limit.messages + SENDING_EXTRA_MAX - self._waiting)
        if self._draw.is_held_back and self._seal_by_ms is not None and now_ms >= self._seal_by_ms:
            # No report will come, and local transactions must not wait behind messages.
            self._draw.close_outbox()
            chosen += self._draw.take(count_max - len(chosen))
        return chosen

    def _is_pausing(self, now_ms: int) -> bool:
        """Return whether to pause building the block, so that more transactions can arrive first.

        No timer ends the pause. At the latest, building resumes when consensus requests the block.
        """
        if self.is_due or self._draw.is_held_back or self.drawn < BUSY_TRANSACTIONS or now_ms >= self._last_step_ms + PAUSE_MS:
            return False
        # The executor runs the second half of a step's transactions after it has responded, without another step.
        return 2 * self._waiting <= self._last_step_transactions < CANDIDATES_WAITING_MAX // 4
