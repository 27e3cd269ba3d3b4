"""Adaptive limit on the execution time of a shard block, so that other validators can execute it before the view times out.

They may be slower or busier than this node. The only sign that a block was too heavy for them is that it does not end up in the chain.
"""

from __future__ import annotations

from collections.abc import Collection

MIN_BUDGET_DIVISOR = 32
"""The CPU time allowed for building a block adapts, but never falls below its maximum divided by this number."""


class ExecutionBudget:
    """CPU time allowed for building a shard block. It grows by 50% when the chain accepts this node's block, and is halved otherwise."""

    def __init__(self, max_ms: int) -> None:
        """Start at half of `max_ms`. The budget grows to `max_ms` while other validators keep accepting this node's blocks."""
        self._max_ms, self._min_ms = max_ms, max(1, max_ms // MIN_BUDGET_DIVISOR)
        self.work_ms = max(1, max_ms // 2)
        """CPU time allowed for the transactions of one block."""
        self._last: bytes | None = None
        """Hash of the last block that this node built. It is reset to None once the chain has accepted or orphaned that block."""

    def on_built(self, block_hash: bytes) -> None:
        """Remember a locally built block. The next budget depends on whether the chain accepts it."""
        self._last = block_hash

    def on_final(self, block_hash: bytes) -> None:
        """Raise the budget if the newly final block is the last one built locally."""
        if block_hash == self._last:
            self._adjust(was_accepted=True)

    def next(self, above_head: Collection[bytes]) -> int:
        """Return the next block's budget in ms. `above_head` has the hashes of that block's unfinalized ancestors.

        The budget grows if this node's previous block is among them, and shrinks if that block was orphaned.
        """
        if self._last is not None:
            self._adjust(was_accepted=self._last in above_head)
        return self.work_ms

    def _adjust(self, *, was_accepted: bool) -> None:
        self._last = None
        self.work_ms = min(self._max_ms, 1 + self.work_ms * 3 // 2) if was_accepted else max(self._min_ms, self.work_ms // 2)
