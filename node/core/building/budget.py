"""How much work a shard's block may hold, so that the other validators can execute it before their timers end its view.

They may be busier than this node, or slower. Nobody tells, but a block that was too much is not in the chain later.
"""

from __future__ import annotations

from collections.abc import Collection

MIN_BUDGET_DIVISOR = 32
"""The allowance never falls below the most it can be, divided by this."""


class ExecutionBudget:
    """That of the blocks which this node builds for one shard."""

    def __init__(self, max_ms: int) -> None:
        """`most_ms`: the allowance where everybody keeps up."""
        self._max_ms, self._min_ms = max_ms, max(1, max_ms // MIN_BUDGET_DIVISOR)
        self.work_ms = max(1, max_ms // 2)
        """Processor time for the transactions of one block."""
        self._last: bytes | None = None
        """The newest block built here, until it is known what became of it."""

    def on_built(self, block_hash: bytes) -> None:
        """A block was built here."""
        self._last = block_hash

    def on_final(self, block_hash: bytes) -> None:
        """A block is final."""
        if block_hash == self._last:
            self._adjust(was_accepted=True)

    def next(self, above_head: Collection[bytes]) -> int:
        """The allowance of the next block, built on blocks of which these are not final yet."""
        if self._last is not None:
            self._adjust(was_accepted=self._last in above_head)
        return self.work_ms

    def _adjust(self, *, was_accepted: bool) -> None:
        self._last = None
        self.work_ms = min(self._max_ms, 1 + self.work_ms * 3 // 2) if was_accepted else max(self._min_ms, self.work_ms // 2)
