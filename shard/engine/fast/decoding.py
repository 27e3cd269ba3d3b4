"""Decoding of EVM code into stretches, which the fast engine interprets until the code is hot.

A stretch is a run of instructions up to the next jump. The stack's height is checked once per stretch. Gas is charged once per segment,
which ends at each instruction that shows the remaining gas or can fail for another reason than gas.
"""

from __future__ import annotations

from functools import partial
from typing import Any, NamedTuple

from eth.vm import opcode_values as op

from shard.engine.fast.instructions import CONTEXT, CONTEXT_FUNCTIONS, EXPRESSIONS, FUNCTIONS, STACK_MAX
from shard.engine.fast.step_table import STEPS
from shard.engine.fast.steps import is_destination

STRETCH_INSTRUCTIONS_MAX = 128
"""Maximum length of a stretch. It bounds the time wasted on decoding for a frame that fails at once."""

DUP, PUSH, SWAP, BINARY, UNARY, POP, MLOAD, MSTORE, READ_CONTEXT, STEP, CHARGE, TERNARY = range(12)
"""Kinds of decoded operations, the most frequent first."""
JUMP_IF_TO, JUMP_TO, JUMP, JUMP_IF, RETURN, STOP, CONTINUE, INTERPRET = range(8)
"""Ways in which a stretch ends. The first two jump to a constant, valid destination. `INTERPRET` stands for all rare instructions."""
Operation = tuple[int, Any]
"""A decoded instruction: its kind, and an argument such as a constant, a stack index or a function."""


class Stretch(NamedTuple):
    """A decoded run of instructions without jumps, and the instruction that ends it."""

    pc: int
    operations: tuple[Operation, ...]
    gas: int
    """Static gas of the first segment. Each further segment starts with a `CHARGE` operation."""
    height_min: int
    height_max: int
    """The stretch neither underflows nor overflows a stack that starts with `height_min` to `height_max` items."""
    ending: int
    destination: int
    """Jump destination of the endings `JUMP_TO` and `JUMP_IF_TO`."""
    next_pc: int
    """Position of the first instruction that is not part of the stretch."""
    instruction_count: int

    @property
    def ends_with_jump(self) -> bool:
        return self.ending <= JUMP_IF


class _Instruction(NamedTuple):
    """The decoded form of an opcode, its static gas, and its effect on the stack."""

    operation: Operation | None
    gas: int
    pops: int
    pushes: int
    ends_segment: bool = False


_INSTRUCTIONS = {
    **{code: _Instruction(((UNARY, BINARY, TERNARY)[e.pops - 1], FUNCTIONS[code]), e.gas, e.pops, 1) for code, e in EXPRESSIONS.items()},
    **{code: _Instruction((READ_CONTEXT, CONTEXT_FUNCTIONS[code]), gas, 0, 1) for code, (gas, _) in CONTEXT.items()},
    **{code: _Instruction((STEP, step), step.gas, step.pops, step.pushes, step.needs_exact_gas) for code, step in STEPS.items()},
    **{op.DUP1 + i: _Instruction((DUP, -1 - i), 3, i + 1, i + 2) for i in range(16)},
    **{op.SWAP1 + i: _Instruction((SWAP, -2 - i), 3, i + 2, i + 2) for i in range(16)},
    op.POP: _Instruction((POP, None), 2, 1, 0),
    op.MLOAD: _Instruction((MLOAD, None), 3, 1, 1),
    op.MSTORE: _Instruction((MSTORE, None), 3, 2, 0),
    op.MSIZE: _Instruction((READ_CONTEXT, lambda frame: len(frame.memory)), 2, 0, 1),
    op.JUMPDEST: _Instruction(None, 1, 0, 0),
}
_ENDINGS = {op.JUMP: (JUMP, 8, 1), op.JUMPI: (JUMP_IF, 10, 2), op.RETURN: (RETURN, 0, 2), op.STOP: (STOP, 0, 0)}
"""The ending, static gas and number of operands of each opcode that ends a stretch."""


def decode(padded: bytes, marks: bytes, start: int) -> Stretch:
    """Decode the stretch at `start`. `padded` is the code followed by zeros, and `marks` is the code with its PUSH data zeroed."""
    operations: list[Operation] = [(CHARGE, 0)]
    pc, ending = start, CONTINUE
    segment = gas = height = height_min = growth_max = count = 0
    while count < STRETCH_INSTRUCTIONS_MAX:
        count += 1
        opcode = padded[pc]
        if op.PUSH0 <= opcode <= op.PUSH32 or opcode == op.PC:
            data_end = pc + 1 + max(0, opcode - op.PUSH0)
            operations.append((PUSH, pc if opcode == op.PC else int.from_bytes(padded[pc + 1 : data_end])))
            pc, gas, height = data_end, gas + (3 if opcode > op.PUSH0 else 2), height + 1
        elif opcode in _INSTRUCTIONS:
            operation, price, pops, pushes, ends_segment = _INSTRUCTIONS[opcode]
            if pops - height > height_min:
                height_min = pops - height
            pc, gas, height = pc + 1, gas + price, height + pushes - pops
            if operation is not None:
                _append(operations, operation)
            if ends_segment:
                operations[segment] = CHARGE, gas
                segment, gas = len(operations), 0
                operations.append((CHARGE, 0))
        else:
            ending, price, pops = _ENDINGS.get(opcode, (INTERPRET, 0, 0))
            pc, gas, height_min = pc + (ending != INTERPRET), gas + price, max(height_min, pops - height)
            break
        if height > growth_max:
            growth_max = height
    operations[segment] = CHARGE, gas
    destination = 0
    if ending in (JUMP, JUMP_IF) and operations[-1][0] == PUSH and is_destination(marks, operations[-1][1]):
        ending, destination = JUMP_TO if ending == JUMP else JUMP_IF_TO, operations.pop()[1]
    return Stretch(start, tuple(operations[1:]), operations[0][1], height_min, STACK_MAX - growth_max, ending, destination, pc, count)


def _append(operations: list[Operation], operation: Operation) -> None:
    """Append an operation. If it is arithmetic on constants that were just pushed, merge it with those pushes."""
    kind, function = operation
    if kind not in (UNARY, BINARY) or operations[-1][0] != PUSH:
        operations.append(operation)
    elif kind == UNARY:
        operations[-1] = PUSH, function(operations[-1][1])
    elif operations[-2][0] == PUSH:
        operations[-2:] = [(PUSH, function(operations[-1][1], operations[-2][1]))]
    else:
        operations[-1] = UNARY, partial(function, operations[-1][1])
