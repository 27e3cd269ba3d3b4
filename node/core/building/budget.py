"""Adaptive limit on the execution time of a shard block, so that other validators can execute it before the view times out.

They may be slower or busier than this node. The only sign that a block was too heavy for them is that it does not end up in the chain.
"""

from __future__ import annotations

from collections.abc import Collection

MIN_BUDGET_DIVISOR = 32
"""The CPU time budget for building a block never drops below the maximum budget divided by this number."""


class ExecutionBudget:
    """Adaptive CPU time limit for building a shard block.

    It starts at half of its maximum, grows by 50% when the chain accepts a block of this node, and is halved when one is orphaned.
    """

    def __init__(self, max_ms: int) -> None:
        self._max_ms, self._min_ms = max_ms, max(1, max_ms // MIN_BUDGET_DIVISOR)
        self.work_ms = max(1, max_ms // 2)
        """CPU time allowed for the transactions of one block."""
        self._last: bytes | None = None
        """Hash of the last block that this node built, while it is unknown whether the chain accepts that block. Otherwise None."""

    def on_built(self, block_hash: bytes) -> None:
        """Remember a locally built block. The next budget depends on whether the chain accepts it."""
        self._last = block_hash

    def on_final(self, block_hash: bytes) -> None:
        """Raise the budget if the newly final block is the last one built locally."""
        if block_hash == self._last:
            self._adjust(was_accepted=True)

    def next(self, above_head: Collection[bytes]) -> int:
        """Adjust and return the CPU time budget in ms for a new block. `above_head` has the hashes of its unfinalized ancestors.

        The budget grows if the chain has accepted this node's previous block, and shrinks if that block was orphaned.
        """
        if self._last is not None:
            self._adjust(was_accepted=self._last in above_head)
        return self.work_ms

    def _adjust(self, *, was_accepted: bool) -> None:
        self._last = None
        self.work_ms = min(self._max_ms, 1 + self.work_ms * 3 // 2) if was_accepted else max(self._min_ms, self.work_ms // 2)
