"""State gas (EIP-8037). `shard.engine.reference.amsterdam.state_gas` explains the terms. At earlier prices all amounts are 0."""

from __future__ import annotations

from shard.engine.native.machine.layout import REGISTERS
from shard.engine.native.machine.records import Frame


def pay_state_gas(frame: Frame, amount: int) -> bool:
    """Charge state gas. Return False if the reservoir and the frame together have too little."""
    spilled = max(amount - REGISTERS.reservoir, 0)
    if spilled > frame.gas:
        return False
    REGISTERS.reservoir -= amount - spilled
    frame.gas -= spilled
    frame.spilled_gas += spilled
    # State gas takes no time, so it must not bring the next pause closer.
    REGISTERS.pause_gas -= spilled
    return True


def refill_state_gas(frame: Frame, amount: int) -> None:
    """Give back the state gas of something that this transaction has created and removed again."""
    returned = _return_spilled_gas(frame, amount)
    REGISTERS.reservoir += amount - returned


def settle_state_gas(caller: Frame, frame: Frame, is_success: bool) -> None:
    """Finish a call or creation, once the caller has its unused gas back."""
    caller.spilled_gas += frame.spilled_gas
    if is_success:
        returned = _return_spilled_gas(caller, REGISTERS.reservoir)
        REGISTERS.reservoir -= returned
    else:
        refill_state_gas(caller, frame.account_gas)


def undo_state_gas(frame: Frame) -> None:
    """Undo all charges and refills of a frame that has failed."""
    _return_spilled_gas(frame, frame.spilled_gas)
    REGISTERS.reservoir = frame.reservoir


def _return_spilled_gas(frame: Frame, amount_max: int) -> int:
    amount = min(amount_max, frame.spilled_gas)
    if amount:
        frame.spare_gas = min(frame.spare_gas, frame.gas)
        frame.gas += amount
        frame.spilled_gas -= amount
        REGISTERS.pause_gas += amount
    return amount
