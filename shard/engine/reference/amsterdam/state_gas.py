"""State gas (EIP-8037): the price of new accounts, slots and code.

A charge takes gas from the transaction's reservoir. What that lacks is *spilled*: it comes from the frame's own gas. Undoing the new state
*refills* both, the frame's gas first.
"""

from __future__ import annotations

from typing import Any

from shard.engine.reference.spare_gas import TracksSpareGas


class PaysStateGas(TracksSpareGas):
    """Base class for call frames, which pays and refills state gas. At prices without state gas all amounts are 0."""

    spilled_gas = 0
    """State gas that this frame and its successful callees have paid from their own gas."""
    account_gas = 0
    """State gas that this frame has paid because its current call or creation makes a new account."""
    reservoir_at_start: int
    state: Any

    def pay_state_gas(self, amount: int) -> None:
        """Charge state gas. Raise `OutOfGas` if the reservoir and the frame together have too little."""
        reserved = min(amount, self.state.reservoir)
        if amount > reserved:
            self._gas_meter.consume_gas(amount - reserved, "state gas")
            self.spilled_gas += amount - reserved
        self.state.reservoir -= reserved

    def refill_state_gas(self, amount: int) -> None:
        """Give back the state gas of something that this transaction has created and removed again."""
        self.state.reservoir += amount - self._return_spilled_gas(amount)

    def pay_for_account(self, address: bytes) -> None:
        """Charge for the account that the current call or creation makes at `address`, unless one exists."""
        if self.state.account_is_empty(address):
            self.account_gas = self.state.prices.account_state
            self.pay_state_gas(self.account_gas)

    def settle_state_gas(self, *, is_success: bool) -> None:
        """Finish a call or creation, once this frame has its unused gas back."""
        if is_success:
            # The callee may have cleared a slot that this frame paid for. That refill could only go to the reservoir.
            self.state.reservoir -= self._return_spilled_gas(self.state.reservoir)
        else:
            self.refill_state_gas(self.account_gas)
        self.account_gas = 0

    def undo_state_gas(self) -> None:
        """Undo all charges and refills of this frame, which has failed."""
        self._return_spilled_gas(self.spilled_gas)
        self.state.reservoir = self.reservoir_at_start

    def _return_spilled_gas(self, amount_max: int) -> int:
        amount = min(amount_max, self.spilled_gas)
        if amount:
            # The gas limit had to cover the charge, although it is undone.
            self.limit_spare_gas(self._gas_meter.gas_remaining)
            self._gas_meter.return_gas(amount)
            self.spilled_gas -= amount
        return amount
