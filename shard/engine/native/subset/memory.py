"""The memory of the subset: one arena, which is read and written through typed views.

There are no pointers. An address is an `int`, and is taken modulo the arena's size. So a bug can give a wrong result, but cannot reach
memory outside the arena.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from mmap import mmap
from typing import Generic, Literal, TypeVar

from shard.engine.native.subset.numbers import Limb, Unsigned, Word

ARENA_BYTES = 2**30
"""Size of the address space of one native interpreter. Only the pages that a transaction uses take memory."""
PADDING_BYTES = 4096
"""Bytes that follow the arena, so that a value or a record may start at its last address."""
ARENA: ContextVar[mmap] = ContextVar("arena")
"""The arena of code that runs as Python. Compiled code receives its arena as an argument."""

Value = TypeVar("Value", int, Limb, Word)


class View(Generic[Value]):
    """The arena, seen as values of one type. An index is the address of a value's first byte, and need not be aligned."""

    def __init__(self, kind: type[Value], size: int, order: Literal["little", "big"] = "little") -> None:
        self.kind: Callable[[int], Value] = kind
        self.size = size
        self.order = order
        self._is_signed = kind is int and size > 1

    def __getitem__(self, address: int) -> Value:
        return self.read(address, 0)

    def __setitem__(self, address: int, value: Value) -> None:
        self.write(address, 0, value)

    def read(self, address: int, offset: int) -> Value:
        """Return the value `offset` bytes after `address`. Only records use an offset."""
        start = address % ARENA_BYTES + offset
        return self.kind(int.from_bytes(ARENA.get()[start : start + self.size], self.order, signed=self._is_signed))

    def write(self, address: int, offset: int, value: Value) -> None:
        """Store a value `offset` bytes after `address`. A byte keeps the lowest 8 bits, and any other `int` must fit."""
        start = address % ARENA_BYTES + offset
        number = value.exact() if isinstance(value, Unsigned) else value
        if self.size == 1:
            number %= 256
        ARENA.get()[start : start + self.size] = number.to_bytes(self.size, self.order, signed=self._is_signed)


BYTES = View(int, 1)
INTS = View(int, 8)
LIMBS = View(Limb, 8)
WORDS = View(Word, 32)
BIG_WORDS = View(Word, 32, "big")
"""Words in the byte order of the EVM's memory."""


def copy(target: int, source: int, size: int) -> None:
    """Copy bytes between ranges that may overlap. The size is cut at the arena's end, and a negative size counts as zero."""
    target %= ARENA_BYTES
    source %= ARENA_BYTES
    ARENA.get().move(target, source, max(0, min(size, ARENA_BYTES - max(target, source))))


def clear(target: int, size: int) -> None:
    """Set bytes to zero. The size is cut at the arena's end, and a negative size counts as zero."""
    target %= ARENA_BYTES
    size = max(0, min(size, ARENA_BYTES - target))
    ARENA.get()[target : target + size] = bytes(size)
