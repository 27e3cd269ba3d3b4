"""Tracks how much of its gas a call frame did not need, so that gas estimation can compute a limit from one run.

A frame needs more gas than it spends: SSTORE requires a reserve, and each caller withholds 1/64 of its gas.
The result never affects a block. It can be wrong if code depends on the gas left, so estimation confirms it with a second run.
"""

from __future__ import annotations

from typing import Any

STORE_RESERVE_GAS = 2301
"""Gas that must be left when SSTORE starts, however little the instruction costs (EIP-2200)."""
CALL_STIPEND_GAS = 2300
"""Gas that the callee of a call with value receives in addition to the gas that its caller passes."""
UNLIMITED_GAS = 2**64


class TracksSpareGas:
    """Base class for call frames. It tracks how much of a frame's gas was not needed, for use in gas estimation."""

    gas_at_store = UNLIMITED_GAS
    """Gas left at the start of the frame's last SSTORE. The engine sets this attribute."""
    _spare_at_calls = UNLIMITED_GAS
    _gas_meter: Any
    get_gas_remaining: Any

    def note_gas_for(self, child: Any) -> None:
        """Update this frame's spare gas after the call `child` ends. Call this before the child's unused gas is returned to this frame."""
        message = child.msg
        passed = message.gas
        if message.value and message.should_transfer_value and not message.is_create:
            passed -= CALL_STIPEND_GAS
        needed = passed - child.spare_gas()
        # To pass on `needed` gas, a caller must have 64/63 of that amount (EIP-150).
        spare = self._gas_meter.gas_remaining + passed - (needed + (needed - 1) // 63 if needed > 0 else 0)
        self.limit_spare_gas(spare)

    def limit_spare_gas(self, spare: int) -> None:
        """Record that the frame would have run differently with more than `spare` gas less."""
        if spare < self._spare_at_calls:
            self._spare_at_calls = spare

    def spare_gas(self) -> int:
        """Return how much less gas this finished call frame could have started with, and still have run the same way."""
        left: int = self.get_gas_remaining()
        return max(0, min(left, self.gas_at_store - STORE_RESERVE_GAS, self._spare_at_calls))
