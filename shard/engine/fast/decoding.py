"""Decoding of EVM code into basic blocks ("stretches"), which the fast engine interprets until the code is hot.

A stretch runs up to the next jump. The stack's height is checked once per stretch. The gas costs of consecutive instructions are summed
and charged together. Such a group ends at each instruction that needs the exact gas left, such as GAS or SSTORE.
"""

from __future__ import annotations

from functools import partial
from typing import Any, NamedTuple

from eth.vm import opcode_values as op

from shard.engine.fast.instructions import CONTEXT, CONTEXT_FUNCTIONS, EXPRESSIONS, FUNCTIONS, STACK_MAX
from shard.engine.fast.step_table import STEPS
from shard.engine.fast.steps import is_destination

STRETCH_INSTRUCTIONS_MAX = 128
"""Maximum number of instructions in a decoded basic block. It bounds the decoding that is wasted if a frame fails early."""

DUP, PUSH, SWAP, BINARY, UNARY, POP, MLOAD, MSTORE, READ_CONTEXT, STEP, CHARGE, TERNARY = range(12)
"""Kinds of decoded EVM instructions, the most frequent first. `STEP` calls a helper function, and `CHARGE` subtracts gas."""
JUMP_IF_TO, JUMP_TO, JUMP, JUMP_IF, RETURN, STOP, CONTINUE, INTERPRET = range(8)
"""Ways in which a basic block can end. `*_TO` jumps have a constant, valid destination. `INTERPRET` means a rare instruction."""
Operation = tuple[int, Any]
"""A decoded instruction: its kind, and an argument such as a constant, a stack index or a function."""


class Stretch(NamedTuple):
    """A basic block of decoded EVM code: a sequence of instructions without jumps, plus one final instruction such as a jump."""

    pc: int
    operations: tuple[Operation, ...]
    gas: int
    """Static gas to charge before the first instruction. `CHARGE` entries in `operations` charge the rest along the way."""
    height_min: int
    height_max: int
    """Greatest initial stack height at which these instructions do not overflow the stack. Below `height_min`, they underflow it."""
    ending: int
    destination: int
    """Destination of the final jump, if that is a valid constant. Otherwise 0."""
    next_pc: int
    """Program counter just after these instructions."""
    instruction_count: int

    @property
    def ends_with_jump(self) -> bool:
        return self.ending <= JUMP_IF


class _Instruction(NamedTuple):
    """Decoding table entry for one opcode: the operation to run, its static gas, and how many stack items it pops and pushes."""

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
"""The opcodes that end a basic block, each with (kind of ending, static gas, number of operands)."""


def decode(padded: bytes, marks: bytes, start: int) -> Stretch:
    """Decode the basic block of EVM code that begins at offset `start`.

    `padded` is the code followed by zeros. `marks` is the code with its PUSH data blanked out, used to validate jump destinations.
    """
    operations: list[Operation] = [(CHARGE, 0)]
    pc = start
    ending = CONTINUE
    segment = 0
    gas = 0
    height = 0
    height_min = 0
    growth_max = 0
    count = 0
    while count < STRETCH_INSTRUCTIONS_MAX:
        count += 1
        opcode = padded[pc]
        if op.PUSH0 <= opcode <= op.PUSH32 or opcode == op.PC:
            data_end = pc + 1 + max(0, opcode - op.PUSH0)
            operations.append((PUSH, pc if opcode == op.PC else int.from_bytes(padded[pc + 1 : data_end])))
            pc = data_end
            gas = gas + (3 if opcode > op.PUSH0 else 2)
            height = height + 1
        elif opcode in _INSTRUCTIONS:
            operation, price, pops, pushes, ends_segment = _INSTRUCTIONS[opcode]
            if pops - height > height_min:
                height_min = pops - height
            pc = pc + 1
            gas = gas + price
            height = height + pushes - pops
            if operation is not None:
                _append(operations, operation)
            if ends_segment:
                operations[segment] = CHARGE, gas
                segment = len(operations)
                gas = 0
                operations.append((CHARGE, 0))
        else:
            ending, price, pops = _ENDINGS.get(opcode, (INTERPRET, 0, 0))
            pc = pc + (ending != INTERPRET)
            gas = gas + price
            height_min = max(height_min, pops - height)
            break
        if height > growth_max:
            growth_max = height
    operations[segment] = CHARGE, gas
    destination = 0
    if ending in (JUMP, JUMP_IF) and operations[-1][0] == PUSH and is_destination(marks, operations[-1][1]):
        ending = JUMP_TO if ending == JUMP else JUMP_IF_TO
        destination = operations.pop()[1]
    return Stretch(
        pc=start,
        operations=tuple(operations[1:]),
        gas=operations[0][1],
        height_min=height_min,
        height_max=STACK_MAX - growth_max,
        ending=ending,
        destination=destination,
        next_pc=pc,
        instruction_count=count,
    )


def _append(operations: list[Operation], operation: Operation) -> None:
    """Append an operation to a decoded basic block. If its operands were just pushed as constants, compute the result now instead."""
    kind, function = operation
    if kind not in (UNARY, BINARY) or operations[-1][0] != PUSH:
        operations.append(operation)
    elif kind == UNARY:
        operations[-1] = PUSH, function(operations[-1][1])
    elif operations[-2][0] == PUSH:
        operations[-2:] = [(PUSH, function(operations[-1][1], operations[-2][1]))]
    else:
        operations[-1] = UNARY, partial(function, operations[-1][1])
