"""A shard's block while it is being put together: what its executor is to do next, until the block is sealed.

The leader of a view has transactions executed as they arrive. When the block is due, little is left to do.
"""

from __future__ import annotations

from node.core.effects import Build
from shard.pool import Draw
from shard.results import BuildContext, FillProgress

CANDIDATES_WAITING_MAX = 4096
"""Transactions that wait at the executor; more follow as it gets on."""
FILL_MS = 40
"""How long the executor works on a block that is not due before it looks for other work."""
SEAL_MS = 40
"""How long it goes on with transactions once the block is due."""
RESTART_WORKED_MS_MAX = 100
"""A block with less work in it than this is begun anew when it is due and receipts have become deliverable meanwhile."""


class PendingBlock:
    """One block."""

    def __init__(self, shard: int, parent: bytes, context: BuildContext, draw: Draw) -> None:
        self.parent, self.context = parent, context
        self._shard, self._draw = shard, draw
        self._seal_by_ms: int | None = None
        self._waiting = 0
        self._is_full = False
        self._worked_ms = 0.0

    def matches(self, parent: bytes, epoch: int, view: int) -> bool:
        """Whether it is the block for a view."""
        return (self.parent, self.context.epoch, self.context.view) == (parent, epoch, view)

    @property
    def is_due(self) -> bool:
        """Whether it is to be sealed."""
        return self._seal_by_ms is not None

    def seal_by(self, moment_ms: int) -> None:
        """Has it sealed: at once when no more transactions are there, and at this moment in any case."""
        self._seal_by_ms = moment_ms

    def is_outdated(self, fresh: BuildContext, *, is_time_ordered: bool) -> bool:
        """Whether the block is better begun anew, now that it is due.

        Args:
            fresh: what a block begun now would take from outside.
            is_time_ordered: whether a developer may have set the time.
        """
        if is_time_ordered and not 0 <= fresh.timestamp - self.context.timestamp <= 1:
            return True
        more = sum(map(len, fresh.available.values())) > sum(map(len, self.context.available.values()))
        return more and self._worked_ms <= RESTART_WORKED_MS_MAX

    def filled(self, filled: FillProgress) -> None:
        """The executor's answer to `Build` where the block is not sealed."""
        self._waiting, self._is_full, self._worked_ms = filled.waiting, filled.is_full, filled.worked_ms

    def next(self, now_ms: int) -> Build | None:
        """What the executor is to do next; None while there is nothing."""
        chosen = [] if self._is_full else self._draw.take(CANDIDATES_WAITING_MAX - self._waiting)
        candidates = tuple([(pooled.transaction.raw, pooled.sender) for pooled in chosen])
        if self._seal_by_ms is None:
            if self._is_full or not (candidates or self._waiting):
                return None
            return Build(self._shard, self.parent, self.context, candidates, FILL_MS, is_sealed=False)
        left_ms = self._seal_by_ms - now_ms
        is_sealed = left_ms <= 0 or self._is_full or not self._draw
        budget_ms = max(left_ms, SEAL_MS) if is_sealed else FILL_MS
        return Build(self._shard, self.parent, self.context, candidates, budget_ms, is_sealed)
