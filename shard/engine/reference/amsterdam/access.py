"""SSTORE and the instructions that read another account, at the prices of EIP-8037 and EIP-8038."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from eth.exceptions import OutOfGas, WriteProtection
from eth.vm import opcode_values
from eth.vm.logic import context

from primitives.prices import Prices


def pay_for_access(frame: Any, address: bytes) -> None:
    """Charge a frame for accessing an account, which becomes warm."""
    state = frame.state
    frame.consume_gas(state.prices.warm_access if state.is_address_warm(address) else state.prices.cold_account, "account access")
    state.mark_address_warm(address)


def _reading_account(read: Callable[[Any], None], inputs: int, *, reads_code: bool) -> Callable[[Any], None]:
    """Return an instruction that pays for the account on top of the stack, and then runs py-evm's `read`, which charges no access."""

    def step(frame: Any) -> None:
        operands = frame.stack_pop_ints(inputs)
        for operand in reversed(operands):
            frame.stack_push_int(operand)
        pay_for_access(frame, operands[0].to_bytes(32)[12:])
        if reads_code:
            frame.consume_gas(frame.state.prices.code_read, "code read")
        read(frame)

    return step


def _store(frame: Any) -> None:
    state = frame.state
    prices: Prices = state.prices
    if frame.msg.is_static:
        raise WriteProtection("SSTORE in a static call")
    if frame.get_gas_remaining() < prices.store_reserve:
        raise OutOfGas("SSTORE needs more gas than a call's stipend")
    frame.limit_spare_gas(frame.get_gas_remaining() - prices.store_reserve)
    slot, value = frame.stack_pop_ints(2)
    current = state.get_storage(frame.here, slot)
    original = state.get_storage(frame.here, slot, from_journal=False)
    first_change = prices.store_again if original else prices.store_new
    frame.consume_gas(first_change if original == current != value else prices.warm_access, "SSTORE")
    if value != current:
        clearings = bool(original) * ((not value) - (not current))
        frame.refund_gas(clearings * prices.clear_refund + (first_change - prices.warm_access if value == original else 0))
        state.set_storage(frame.here, slot, value)
    if not state.is_storage_warm(frame.here, slot):
        state.mark_storage_warm(frame.here, slot)
        frame.consume_gas(prices.store_cold, "SSTORE")
    if not original and value and not current:
        frame.pay_state_gas(prices.slot_state)
    elif not original and current and not value:
        frame.refill_state_gas(prices.slot_state)


ACCESS_INSTRUCTIONS: Mapping[int, Callable[[Any], None]] = {
    opcode_values.BALANCE: _reading_account(context.balance, 1, reads_code=False),
    opcode_values.EXTCODEHASH: _reading_account(context.extcodehash, 1, reads_code=False),
    opcode_values.EXTCODESIZE: _reading_account(context.extcodesize, 1, reads_code=True),
    opcode_values.EXTCODECOPY: _reading_account(context.extcodecopy, 4, reads_code=True),
    opcode_values.SSTORE: _store,
}
