"""A frame's memory, and the instructions that read, write, copy and hash it. A callee's memory starts where its caller's ends."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.code import first_byte
from shard.engine.native.machine.keccak import keccak
from shard.engine.native.machine.layout import FRAME_MEMORY_BYTES_MAX, MEMORY_BYTES_MAX, MEMORY_END, PRICES, REGISTERS, RETURNED, WORD_BYTES
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.stack import drop, offset_operand, operand, replace
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import BIG_WORDS, BYTES, clear, copy, inline, never_inline


@inline
def word_count(size: int) -> int:
    """Return the number of words that cover `size` bytes."""
    return (size + WORD_BYTES - 1) // WORD_BYTES


@inline
def _memory_price(words: int) -> int:
    return PRICES.memory_word * words + words * words // 512


@never_inline
def use_memory(frame: Frame, start: int, size: int, price: int) -> Step:
    """Charge `price`, and extend the memory to cover a range. Return the step that ends the frame if that fails."""
    end = WORD_BYTES * word_count(start + size) if size else 0
    old_end = frame.memory_size
    frame.gas -= price
    if end <= old_end:
        return Step.OUT_OF_GAS if frame.gas < 0 else Step.INTERPRET
    frame.gas -= _memory_price(end // WORD_BYTES) - _memory_price(old_end // WORD_BYTES)
    if frame.gas < 0 or end > MEMORY_BYTES_MAX:
        return Step.OUT_OF_GAS
    if end > FRAME_MEMORY_BYTES_MAX or frame.memory + end > MEMORY_END:
        return Step.LIMIT
    clear(frame.memory + old_end, end - old_end)
    frame.memory_size = end
    REGISTERS.memory_peak = max(REGISTERS.memory_peak, frame.memory + end)
    return Step.INTERPRET


@never_inline
def copy_padded(target: int, size: int, source: int, source_size: int, offset: int) -> None:
    """Copy `size` bytes from an offset in the source. Bytes beyond the source's end are zero."""
    available = max(0, min(size, source_size - offset))
    copy(target, source + offset, available)
    clear(target + available, size - available)


def access_word(frame: Frame) -> Step:
    """Run MLOAD, MSTORE or MSTORE8."""
    start = offset_operand(frame, 0)
    failure = use_memory(frame, start, 1 if frame.opcode == Op.MSTORE8 else WORD_BYTES, 0)
    if failure:
        return failure
    if frame.opcode == Op.MLOAD:
        return replace(frame, 1, BIG_WORDS[frame.memory + start])
    if frame.opcode == Op.MSTORE:
        BIG_WORDS[frame.memory + start] = operand(frame, 1)
    else:
        BYTES[frame.memory + start] = int(operand(frame, 1) & 0xFF)
    return drop(frame, 2)


def copy_to_memory(frame: Frame) -> Step:
    """Run CALLDATACOPY, CODECOPY, RETURNDATACOPY or MCOPY."""
    start = offset_operand(frame, 0)
    offset = offset_operand(frame, 1)
    size = offset_operand(frame, 2)
    if frame.opcode == Op.RETURNDATACOPY and offset + size > REGISTERS.returned_size:
        return Step.OUT_OF_BOUNDS_READ
    failure = use_memory(frame, max(start, offset) if frame.opcode == Op.MCOPY else start, size, PRICES.copy_word * word_count(size))
    if failure:
        return failure
    target = frame.memory + start
    match frame.opcode:
        case Op.CALLDATACOPY:
            copy_padded(target, size, frame.data, frame.data_size, offset)
        case Op.CODECOPY:
            copy_padded(target, size, first_byte(frame.code), frame.code.size, offset)
        case Op.RETURNDATACOPY:
            copy(target, RETURNED + offset, size)
        case _:
            copy(target, frame.memory + offset, size)
    return drop(frame, 3)


def hash_memory(frame: Frame) -> Step:
    """Run KECCAK256."""
    start = offset_operand(frame, 0)
    size = offset_operand(frame, 1)
    failure = use_memory(frame, start, size, PRICES.hash_word * word_count(size))
    if failure:
        return failure
    return replace(frame, 2, keccak(frame.memory + start, size))


def return_memory(frame: Frame) -> Step:
    """Run RETURN or REVERT."""
    start = offset_operand(frame, 0)
    size = offset_operand(frame, 1)
    failure = use_memory(frame, start, size, 0)
    if failure:
        return failure
    copy(RETURNED, frame.memory + start, size)
    REGISTERS.returned_size = size
    return Step.RETURN if frame.opcode == Op.RETURN else Step.REVERT
