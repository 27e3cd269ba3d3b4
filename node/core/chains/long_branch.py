"""Rules for a long branch of blocks that are notarized but not final (docs/contributing/decisions/limits.md)."""

from __future__ import annotations

from consensus.simplex.pacing import Interval, Pace, Rhythm
from node.core.sync.planner import DISPUTED_WAIT_MS, Position, SyncPlanner
from primitives.parameters import Parameters

LONG_BRANCH_BLOCK_MS = 30_000
"""Block time above a branch that fills the tree. Each block is another chance of a finalization, but its result stays in memory."""
WALK_WAIT_MS = 30_000
"""Time for which a node that is far behind waits for a finalization, before it fetches the notarized blocks one by one."""


def slowed(pace: Pace, parameters: Parameters) -> Pace:
    """Return the pace above a branch that fills the tree. Any other pace than the block time stays."""
    return Interval(max(LONG_BRANCH_BLOCK_MS, parameters.block_time_ms)) if pace is Rhythm.BLOCK_TIME else pace


class BranchWalk:
    """Decides when a chain fetches blocks by root although they are far above its head.

    Ranges only serve final blocks. A validator that has missed a long branch needs all of it to vote, and nothing may become final
    without that vote. Even a finalization is no proof of a range: if every node lacks a part of its branch, none can commit it.
    """

    def __init__(self, sync: SyncPlanner) -> None:
        self._sync = sync
        self._final = -1
        self._stopped_ms = 0
        """Time since which the head has stood still, and no range has been queued."""
        self._offered_ms = 0
        """Time at which a peer last seemed to have a range, or `_stopped_ms` if that is later."""

    def is_due(self, at: Position, now_ms: int, *, is_finalized: bool) -> bool:
        """Return whether the node has waited long enough for a range. `is_finalized` is True while a finalization is pending."""
        if self._sync.ranges or at.final != self._final:
            self._final = at.final
            self._stopped_ms = now_ms
            self._offered_ms = now_ms
        are_ahead = [height > at.final for height in self._sync.sources.claims().values()]
        # A peer that reports no gap disputes the claims of the others, which may be lies.
        is_offered = all(are_ahead) or (any(are_ahead) and now_ms - self._stopped_ms < DISPUTED_WAIT_MS)
        if is_offered and (is_finalized or at.lacks_proven):
            self._offered_ms = now_ms
        return now_ms - self._offered_ms >= WALK_WAIT_MS
