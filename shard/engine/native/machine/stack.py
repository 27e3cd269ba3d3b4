"""A frame's stack, for the instructions outside the main loop. The loop has already checked its height."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.layout import STACK_ITEMS_MAX, WORD_BYTES
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import BYTES, WORDS, Word, inline, never_inline

OFFSET_MAX = 2**31
"""Stands for every larger offset or size. No memory, code or data is that large, and prices computed from it fit an `int`."""


@inline
def as_offset(word: Word) -> int:
    """Return a word as an offset or a size, capped at `OFFSET_MAX`."""
    return int(word) if word < OFFSET_MAX else OFFSET_MAX


@inline
def operand(frame: Frame, index: int) -> Word:
    """Return the stack item at `index`, where 0 is the top."""
    return WORDS[frame.top - WORD_BYTES * index]


@inline
def offset_operand(frame: Frame, index: int) -> int:
    """Return a stack item as an offset or a size."""
    return as_offset(operand(frame, index))


@inline
def drop(frame: Frame, count: int) -> Step:
    """Remove items from the stack. Like `push`, this returns the step that follows a finished instruction."""
    frame.top -= WORD_BYTES * count
    return Step.INTERPRET


@inline
def push(frame: Frame, word: Word) -> Step:
    """Put a word on the stack."""
    frame.top += WORD_BYTES
    WORDS[frame.top] = word
    return Step.INTERPRET


@inline
def replace(frame: Frame, count: int, word: Word) -> Step:
    """Replace an instruction's `count` operands with its result."""
    drop(frame, count)
    return push(frame, word)


@never_inline
def reach_deep(frame: Frame) -> Step:
    """Run DUPN, SWAPN or EXCHANGE (EIP-8024). The next byte of the code encodes the positions. It is never JUMPDEST or a PUSH."""
    byte = BYTES[frame.pc]
    frame.pc += 1
    if (0x52 if frame.opcode == Op.EXCHANGE else 0x5B) <= byte < 0x80:
        return Step.INVALID_INSTRUCTION
    upper = 0
    lower = (byte + 145) & 0xFF
    if frame.opcode == Op.DUPN:
        lower -= 1
    elif frame.opcode == Op.EXCHANGE:
        row = (byte ^ 0x8F) >> 4
        column = (byte ^ 0x8F) & 0xF
        upper = min(row, column) + 1
        lower = column + 1 if row < column else 29 - row
    height = (frame.top - frame.bottom) // WORD_BYTES
    if frame.opcode == Op.DUPN and height == STACK_ITEMS_MAX:
        return Step.STACK_OVERFLOW
    if lower >= height:
        return Step.STACK_UNDERFLOW
    word = operand(frame, lower)
    if frame.opcode == Op.DUPN:
        return push(frame, word)
    WORDS[frame.top - WORD_BYTES * lower] = operand(frame, upper)
    WORDS[frame.top - WORD_BYTES * upper] = word
    return Step.INTERPRET
