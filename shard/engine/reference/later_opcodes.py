"""The opcodes that the forks after Prague have added. Under an earlier fork each fails like any undefined opcode."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from eth.abc import OpcodeAPI
from eth.vm.logic.invalid import InvalidOpcode
from eth.vm.opcode import as_opcode

from primitives.evm.opcodes import Op
from primitives.forks import FORKS, PRAGUE


def _count_leading_zeros(frame: Any) -> None:
    frame.stack_push_int(256 - frame.stack_pop1_int().bit_length())


def _push_slot_number(frame: Any) -> None:
    frame.stack_push_int(frame.state.slot_number)


def _immediate(frame: Any, opcode: int, first_invalid: int) -> int:
    """Read the byte after an opcode of EIP-8024. It may not be JUMPDEST or a PUSH, so the analysis of jump destinations can ignore it."""
    byte = int.from_bytes(frame.code.read(1))
    if first_invalid <= byte < 0x80:
        InvalidOpcode(opcode)(frame)
    return byte


def _duplicate(frame: Any) -> None:
    position = (_immediate(frame, Op.DUPN, 0x5B) + 145) % 256
    frame.stack_dup(position)


def _swap(frame: Any) -> None:
    frame.stack_swap((_immediate(frame, Op.SWAPN, 0x5B) + 145) % 256)


def _exchange(frame: Any) -> None:
    row, column = divmod(_immediate(frame, Op.EXCHANGE, 0x52) ^ 0x8F, 16)
    upper, lower = (row + 1, column + 1) if row < column else (column + 1, 29 - row)
    # Three swaps with the top exchange two items and leave the top in place.
    for position in (upper, lower, upper):
        frame.stack_swap(position)


_IMPLEMENTATIONS: Mapping[int, Callable[[Any], None]] = {
    Op.CLZ: _count_leading_zeros,
    Op.SLOTNUM: _push_slot_number,
    Op.DUPN: _duplicate,
    Op.SWAPN: _swap,
    Op.EXCHANGE: _exchange,
}


def _if_defined(opcode: int) -> OpcodeAPI:
    name = Op(opcode).name
    assert opcode in _IMPLEMENTATIONS, f"the reference engine lacks {name}: add it to _IMPLEMENTATIONS in {__name__}"
    run = _IMPLEMENTATIONS[opcode]

    def step(frame: Any) -> None:
        instruction = frame.state.fork.instructions.get(opcode)
        if instruction is None:
            InvalidOpcode(opcode)(frame)
        frame.consume_gas(instruction.gas, name)
        run(frame)

    return as_opcode(step, name, 0)


LATER_INSTRUCTIONS: Mapping[int, OpcodeAPI] = {
    opcode: _if_defined(opcode) for opcode in map(int, FORKS[-1].instructions) if opcode not in PRAGUE.instructions
}
