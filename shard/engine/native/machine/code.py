"""Contract code in the arena: its jump destinations, and EIP-7702 delegations."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.records import Code
from shard.engine.native.subset import BIG_WORDS, BYTES, Word, clear, inline, never_inline

_PADDING_BYTES = 33
"""Zeros after the code: the missing data of a final PUSH32, and a STOP."""
_DELEGATION_BYTES = 23
_DELEGATION_PREFIX = 0xEF0100


@inline
def room_for_code(size: int) -> int:
    """Return the bytes that code of a given size takes, with its header, padding and jump destinations."""
    return Code.SIZE + size + _PADDING_BYTES + size // 8 + 1


@inline
def first_byte(code: Code) -> int:
    """Return the address of the code's first byte."""
    return code.at + Code.SIZE


@inline
def _marks(code: Code) -> int:
    return first_byte(code) + code.size + _PADDING_BYTES


@never_inline
def analyse(code: Code) -> None:
    """Pad the code and mark its jump destinations, unless that is done."""
    if code.is_analysed:
        return
    code.is_analysed = True
    start = first_byte(code)
    size = code.size
    marks = _marks(code)
    clear(start + size, room_for_code(size) - Code.SIZE - size)
    offset = 0
    while offset < size:
        opcode = BYTES[start + offset]
        if opcode == Op.JUMPDEST:
            BYTES[marks + offset // 8] |= 1 << (offset & 7)
        elif Op.PUSH1 <= opcode <= Op.PUSH32:
            offset += opcode - Op.PUSH0
        offset += 1


@inline
def is_destination(code: Code, offset: int) -> bool:
    """Return whether analysed code may jump to `offset`."""
    return offset < code.size and (BYTES[_marks(code) + offset // 8] >> (offset & 7)) & 1 == 1


@inline
def is_delegation(code: Code) -> bool:
    """Return whether the code names a delegate (EIP-7702)."""
    return code.size == _DELEGATION_BYTES and BIG_WORDS[first_byte(code)] >> 232 == _DELEGATION_PREFIX


@inline
def delegate_of(code: Code) -> Word:
    """Return a word whose lowest 20 bytes are the address that a delegation names."""
    return BIG_WORDS[first_byte(code)] >> (8 * (32 - _DELEGATION_BYTES))
