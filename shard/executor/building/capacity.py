"""The gas, bytes and CPU time that a block under construction has left."""

from __future__ import annotations

import math

from shard.engine.interface import BlockExecution
from shard.transactions.model import TRANSACTION_GAS

SSZ_OFFSET_BYTES = 4
"""Size of the offset that SSZ stores for each variable-size element of a list."""
SPARE_DIVISOR = 16
"""A block at its target size still has room for this part of its largest transaction. So transfers pass a queue of large ones."""
TRANSFER_BYTES = 128
"""About the size of a plain transfer."""


class Capacity:
    """The limits of one block, and how much of them is used or reserved."""

    def __init__(
        self,
        execution: BlockExecution,
        gas_end: int,
        block_bytes: int,
        work_ms_max: int | None,
        worked_ms: float,
        target_bytes: int | None = None,
        unused_gas: int = 0,
    ) -> None:
        self._execution = execution
        self.gas_end = gas_end
        """The block's gas limit."""
        self._usable_gas = gas_end - unused_gas
        """Total gas at which the block is full."""
        self.bytes_left = block_bytes
        self._target_bytes_left = math.inf if target_bytes is None else target_bytes
        self._largest_bytes = 0
        self._spare_bytes = math.inf
        """Room that is left once another transaction like the largest would exceed the target. Until then, one of any size fits."""
        self._work_ms_max = work_ms_max
        self.worked_ms = worked_ms
        """CPU time spent on the block's user transactions and optional cross-shard receipts. Timed-out transactions do not count."""
        self._reserved_gas = 0
        self._reserved_bytes = 0

    @property
    def is_full(self) -> bool:
        """True if the block has used up its gas or its CPU time, or has reached its target size."""
        if self._spare_bytes < TRANSFER_BYTES:
            return True
        if self._work_ms_max is not None and self.worked_ms >= self._work_ms_max:
            return True
        return self._execution.gas_used + TRANSACTION_GAS > self._usable_gas - self._reserved_gas

    def fits(self, raw: bytes, gas: int) -> bool:
        """Return whether the unreserved space holds the signed transaction `raw`, if it uses all of `gas`."""
        has_gas = self._execution.gas_used_at_most(gas) <= self._usable_gas - self._reserved_gas
        return has_gas and len(raw) + SSZ_OFFSET_BYTES <= min(self.bytes_left - self._reserved_bytes, self._spare_bytes)

    def take(self, raw: bytes) -> None:
        """Count the bytes of a transaction that the block has included."""
        size_bytes = len(raw) + SSZ_OFFSET_BYTES
        self.bytes_left -= size_bytes
        self._target_bytes_left -= size_bytes
        self._largest_bytes = max(self._largest_bytes, size_bytes)
        if self._largest_bytes > self._target_bytes_left:
            self._spare_bytes = min(self._spare_bytes - size_bytes, self._largest_bytes // SPARE_DIVISOR)

    def reserve(self, raw: bytes, gas: int) -> bool:
        """Keep space for one transaction until `release` is called. Return False, and reserve nothing, if it does not fit."""
        if not self.fits(raw, gas):
            return False
        self._reserved_gas = gas
        self._reserved_bytes = len(raw) + SSZ_OFFSET_BYTES
        return True

    def release(self) -> None:
        """Make the reserved space available, and allow one more transaction beyond the target size."""
        self._spare_bytes = math.inf
        self._reserved_gas = 0
        self._reserved_bytes = 0
