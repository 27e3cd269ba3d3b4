"""Limits the CPU time of a leader's blocks to what the other validators can follow."""

from __future__ import annotations

from collections.abc import Collection

MIN_BUDGET_DIVISOR = 32
"""The CPU time budget for building a block never drops below the maximum budget divided by this number."""


class ExecutionBudget:
    """Adaptive CPU time limit for building a shard block.

    The limit starts at half of its maximum. It grows by 50% when the chain accepts a block of this node, and is halved when one is
    orphaned. An orphaned block is a sign that slower validators could not execute the block before the view timed out.
    """

    def __init__(self, max_ms: int) -> None:
        self._max_ms = max_ms
        self._min_ms = max(1, max_ms // MIN_BUDGET_DIVISOR)
        self.work_ms = max(1, max_ms // 2)
        """CPU time allowed for the transactions of one block."""
        self._last: bytes | None = None
        """Hash of the last block that this node built, while it is unknown whether the chain accepts that block. Otherwise None."""

    def on_built(self, block_hash: bytes) -> None:
        """Remember the block that this node just built. The CPU budget for building grows if this block gets finalized."""
        self._last = block_hash

    def on_final(self, block_hash: bytes) -> None:
        """Handle a finalized block. If it is the block that this node built most recently, raise the CPU budget for building."""
        if block_hash == self._last:
            self._adjust(was_accepted=True)

    def next(self, above_head: Collection[bytes]) -> int:
        """Return the CPU time budget in ms for building a new block. `above_head` has the hashes of that block's unfinalized ancestors.

        The budget grows if the chain accepted this node's previous block, and shrinks if that block was orphaned.
        """
        if self._last is not None:
            self._adjust(was_accepted=self._last in above_head)
        return self.work_ms

    def _adjust(self, *, was_accepted: bool) -> None:
        self._last = None
        self.work_ms = min(self._max_ms, 1 + self.work_ms * 3 // 2) if was_accepted else max(self._min_ms, self.work_ms // 2)
