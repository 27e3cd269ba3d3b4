"""The memory in which the native interpreter runs one message at a time. Between messages it keeps only contract code."""

from __future__ import annotations

import ctypes
import functools
import mmap

from primitives.forks import Fork
from primitives.prices import Prices
from shard.engine.native.host.constants import write_constants, write_fork
from shard.engine.native.loading.linking import Resume
from shard.engine.native.machine import layout
from shard.engine.native.machine.code import room_for_code
from shard.engine.native.machine.records import Code
from shard.engine.native.subset import Record
from shard.engine.native.subset.memory import ARENA_BYTES, PADDING_BYTES

CACHED_CODE_BYTES_MAX = 16 * 1024 * 1024
"""Contract code that a native interpreter keeps between messages. Above it, the next message starts with an empty cache."""

_CODE = Code.layout(*Code.FIELDS)


class RegionFull(Exception):
    """Raised when a message needs more room than the arena has for it. The reference engine must run that message."""


def cell_of(record: Record, field: str) -> int:
    """Return the index of a record's `int` field in `Arena.cells`."""
    return (record.at + record.FIELDS[field].offset) // 8


def register(field: str) -> int:
    """Return the index of a field of `Registers` in `Arena.cells`."""
    return cell_of(layout.REGISTERS, field)


class Arena:
    """One instance of the native interpreter. Only one thread may use it at a time."""

    def __init__(self, resume: Resume) -> None:
        """Reserve the address space. Raise `OSError` if the process has too little."""
        self.memory = mmap.mmap(-1, ARENA_BYTES + PADDING_BYTES, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS)
        self.cells = memoryview(self.memory).cast("q")
        """The memory as 64-bit integers. As long as this view exists, the memory cannot move."""
        self.resume = functools.partial(resume, ctypes.addressof(ctypes.c_char.from_buffer(self.memory)))
        """Runs native code from the given step, and returns its request."""
        self.codes: dict[bytes, int] = {}
        """The address of each cached contract's `Code` record."""
        self._codes_end = layout.CODES
        self._fork: Fork | None = None
        self._prices: Prices | None = None
        write_constants(self.memory)

    def prepare(self, fork: Fork, prices: Prices) -> int:
        """Get ready for a message at one of `fork`'s prices. Return the number of contracts that were dropped from the cache."""
        if fork is not self._fork or prices is not self._prices:
            self._fork = fork
            self._prices = prices
            write_fork(self.memory, fork, prices)
        if self._codes_end <= layout.CODES + CACHED_CODE_BYTES_MAX:
            return 0
        dropped = len(self.codes)
        self.codes.clear()
        self._codes_end = layout.CODES
        return dropped

    def add_code(self, code: bytes) -> int:
        """Copy code into the arena, and return the address of its `Code` record."""
        at = self._codes_end
        end = at + room_for_code(len(code))
        if end > layout.CODES_END:
            raise RegionFull
        _CODE.pack_into(self.memory, at, len(code), False)
        self.memory[at + Code.SIZE : at + Code.SIZE + len(code)] = code
        self._codes_end = end
        self.codes[code] = at
        return at

    @property
    def code_bytes(self) -> int:
        return self._codes_end - layout.CODES
