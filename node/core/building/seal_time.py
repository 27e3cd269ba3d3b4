"""Estimates how long sealing a block takes, so that a large one is ready when its proposal is due.

See docs/contributing/decisions/overload.md.
"""

from __future__ import annotations

from node.core.building.pending_block import BUSY_TRANSACTIONS
from primitives.parameters import Parameters

FIRST_MS_PER_TRANSACTION = 0.3
"""The estimate until this node has sealed a large block. It suits a busy machine, because a late block costs more than an early one."""
MS_PER_TRANSACTION_MIN = 0.001
"""A divisor for a clock that has measured no time at all."""


class SealTime:
    """Follows the wall-clock time that this node takes to compute the roots of its large blocks, and to store them."""

    def __init__(self, parameters: Parameters) -> None:
        self._lead_ms_max = parameters.block_time_ms // 2
        self._ms_per_transaction = FIRST_MS_PER_TRANSACTION

    def lead_ms(self, transactions: int) -> int:
        """Return how long before its proposal a block should be sealed. A small block stays open until it is due."""
        if transactions < BUSY_TRANSACTIONS:
            return 0
        return min(self._lead_ms_max, round(transactions * self._ms_per_transaction))

    def count_within(self, time_ms: int) -> int:
        """Return how many transactions can be sealed in this time."""
        return max(BUSY_TRANSACTIONS, int(time_ms / max(self._ms_per_transaction, MS_PER_TRANSACTION_MIN)))

    def record(self, transactions: int, took_ms: int) -> None:
        """Note how long a block took to seal. A slow transaction's seconds count only as far as a lead could cover them."""
        if transactions >= BUSY_TRANSACTIONS:
            self._ms_per_transaction = (self._ms_per_transaction + min(took_ms, self._lead_ms_max) / transactions) / 2
