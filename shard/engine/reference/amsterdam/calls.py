"""The instructions that open a frame, at the prices of EIP-8037 and EIP-8038. py-evm's classes still make the call or creation."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from eth.constants import CREATE_CONTRACT_ADDRESS, STACK_DEPTH_LIMIT, UINT_64_MAX
from eth.exceptions import OutOfGas, WriteProtection
from eth.vm import opcode_values
from eth.vm.forks.prague.computation import PragueComputation
from eth.vm.logic.call import max_child_gas_eip150

from primitives.hashing import keccak256
from primitives.prices import PRAGUE_PRICES, Prices
from shard.contracts import MOVER
from shard.engine.reference.amsterdam.access import pay_for_access
from shard.engine.reference.creation import check_init_code

_HOOK_SELECTOR = keccak256(b"onShardMoved(uint32)")[:4]
_HOOK_CALL_GAS = 10_000
"""Upper bound of the price of the CALL with which Mover runs a contract's `onShardMoved`."""
_Parent: Any = object
"""Stands for the py-evm class that `_repriced_call` puts behind `_Call`."""


def _settle(frame: Any) -> None:
    """Settle the state gas of the call or creation whose result is on top of the stack."""
    result = frame.stack_pop1_int()
    frame.stack_push_int(result)
    frame.settle_state_gas(is_success=bool(result))


class _Call(_Parent):  # type: ignore[misc]
    def __call__(self, frame: Any) -> None:
        super().__call__(frame)
        _settle(frame)

    def get_call_params(self, frame: Any) -> tuple[Any, ...]:
        gas, *rest = super().get_call_params(frame)
        if frame.here == MOVER and self.mnemonic == "CALL" and gas == PRAGUE_PRICES.move_hook:
            gas = _scale_move_hook(frame, gas, input_start=rest[4])
        return gas, *rest

    def consume_account_load_gas(self, frame: Any, address: bytes) -> None:
        pay_for_access(frame, address)

    def compute_msg_gas(self, frame: Any, gas: int, to: bytes, value: int) -> tuple[int, int]:
        """Pay for the value and a new account. Return the callee's gas, and how much of it the caller pays."""
        prices: Prices = frame.state.prices
        stipend = 0
        if value and self.mnemonic in ("CALL", "CALLCODE"):
            stipend = prices.call_stipend
            frame.consume_gas(prices.call_value, self.mnemonic)
            if self.mnemonic == "CALL":
                frame.pay_for_account(to)
        passed = min(gas, max_child_gas_eip150(frame.get_gas_remaining()))
        return passed + stipend, passed


def _scale_move_hook(frame: Any, gas: int, input_start: int) -> int:
    """Return the gas for a CALL of Mover. Its deployed code gives `onShardMoved` too little for one new slot, and ignores a failure."""
    if input_start + 32 > len(frame._memory) or frame.memory_read_bytes(input_start, 4) != _HOOK_SELECTOR:
        return gas
    scaled: int = frame.state.prices.move_hook
    if frame.get_gas_remaining() < scaled * 64 // 63 + _HOOK_CALL_GAS:
        raise OutOfGas("whoever opens a moved contract must not leave its hook without gas")
    return scaled


def _repriced_call(opcode: int) -> Callable[[Any], None]:
    instruction: Callable[[Any], None] = type("RepricedCall", (_Call, type(PragueComputation.opcodes[opcode])), {})()
    return instruction


def _create(earlier: Any, frame: Any) -> None:
    """Run CREATE or CREATE2. `earlier` is py-evm's instruction, which would pass the gas on before the new account is paid for."""
    state = frame.state
    prices: Prices = state.prices
    name = earlier.mnemonic
    if frame.msg.is_static:
        raise WriteProtection(f"{name} in a static call")
    operands = earlier.get_stack_data(frame)
    word_price = prices.init_code_word + (prices.hash_word if name == "CREATE2" else 0)
    frame.consume_gas(prices.create + word_price * ((operands.memory_length + 31) // 32), name)
    frame.extend_memory(operands.memory_start, operands.memory_length)
    check_init_code(prices, operands.memory_length)
    frame.return_data = b""
    is_poor = state.get_balance(frame.here) < operands.endowment
    if is_poor or frame.msg.depth == STACK_DEPTH_LIMIT or state.get_nonce(frame.here) == UINT_64_MAX:
        frame.stack_push_int(0)
        return
    code = frame.memory_read_bytes(operands.memory_start, operands.memory_length)
    address = earlier.generate_contract_address(operands, code, frame)
    frame.pay_for_account(address)
    passed = max_child_gas_eip150(frame.get_gas_remaining())
    frame.consume_gas(passed, name)
    if state.has_code_or_nonce(address):
        frame.stack_push_int(0)
        return
    message = frame.prepare_child_message(passed, CREATE_CONTRACT_ADDRESS, operands.endowment, b"", code, create_address=address)
    earlier.apply_create_message(frame, message)
    _settle(frame)


_CALLS = (opcode_values.CALL, opcode_values.CALLCODE, opcode_values.DELEGATECALL, opcode_values.STATICCALL)
CALL_INSTRUCTIONS: Mapping[int, Callable[[Any], None]] = {
    **{opcode: _repriced_call(opcode) for opcode in _CALLS},
    **{opcode: partial(_create, PragueComputation.opcodes[opcode]) for opcode in (opcode_values.CREATE, opcode_values.CREATE2)},
}
