"""Rules for a long branch of blocks that are notarized but not final (docs/decisions/0075-no-limit-stops-a-chain.md)."""

from __future__ import annotations

from consensus.simplex.pacing import Interval, Pace, Rhythm
from primitives.parameters import Parameters

LONG_BRANCH_BLOCK_MS = 30_000
"""Block time above a branch that fills the tree. Each block is another chance of a finalization, but its result stays in memory."""
WALK_WAIT_MS = 30_000
"""Time for which a node that is far behind waits for a finalization, before it fetches the notarized blocks one by one."""


def slowed(pace: Pace, parameters: Parameters) -> Pace:
    """Return the pace above a branch that fills the tree. A pace that a developer has set stays."""
    return Interval(max(LONG_BRANCH_BLOCK_MS, parameters.block_time_ms)) if pace is Rhythm.BLOCK_TIME else pace


class BranchWalk:
    """Decides when a chain fetches blocks by root although they are far above its head.

    Ranges only serve final blocks. A validator that has missed a long branch needs all of it to vote, and nothing may become final
    without that vote.
    """

    def __init__(self) -> None:
        self._final = -1
        self._since_ms = 0

    def is_due(self, final: int, now_ms: int, *, may_be_served: bool) -> bool:
        """Return whether the head has stood still for `WALK_WAIT_MS`, without any sign that a range can bring later blocks."""
        if may_be_served or final != self._final:
            self._final = final
            self._since_ms = now_ms
        return now_ms - self._since_ms >= WALK_WAIT_MS
