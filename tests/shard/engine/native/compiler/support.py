"""Runs a function of the subset both compiled and as Python, and compares the outcomes."""

import ctypes
import itertools
import linecache
import mmap
import textwrap
from contextlib import ExitStack

from llvmlite import binding as llvm

from shard.engine.native.compiler import compile_object
from shard.engine.native.compiler.targets import target_machine
from shard.engine.native.subset.memory import ARENA, ARENA_BYTES, PADDING_BYTES

WINDOW_BYTES = 16384
"""Tests use this many bytes at each end of the arena."""
GUARD_BYTES = 65536
INT_MIN = -(2**63)
INT_MAX = 2**63 - 1
EDGE_INTS = (0, 1, 2, 7, 63, 64, 255, 256, 513, 2**32, INT_MAX, -1, -7, -256, INT_MIN + 1, INT_MIN)

_HEADER = "from __future__ import annotations; from shard.engine.native.subset import *; from enum import IntEnum, IntFlag\n"
_FILE_NUMBERS = itertools.count()


def load(source):
    """Execute source text as a module that has imported the subset. Return its names."""
    text = _HEADER + textwrap.dedent(source)
    file = f"<subset {next(_FILE_NUMBERS)}>"
    linecache.cache[file] = (len(text), None, text.splitlines(keepends=True), file)
    names = {}
    exec(compile(text, file, "exec"), names)
    return names


class Twins(ExitStack):
    """A function in both forms, each with an arena. The native arena's padding ends at an inaccessible page."""

    def __init__(self, function):
        super().__init__()
        self._function = function
        self._python_arena = self.enter_context(mmap.mmap(-1, ARENA_BYTES + PADDING_BYTES, flags=mmap.MAP_PRIVATE))
        self._address = self._map_guarded_arena()
        engine = self.enter_context(llvm.create_mcjit_compiler(llvm.parse_assembly(""), target_machine(None)))
        engine.add_object_file(llvm.ObjectFileRef.from_data(compile_object(function)))
        engine.finalize_object()
        prototype = ctypes.CFUNCTYPE(ctypes.c_int64, ctypes.c_void_p, *[ctypes.c_int64] * function.__code__.co_argcount)
        self._native = prototype(engine.get_function_address(function.__name__))
        self.callback(ARENA.reset, ARENA.set(self._python_arena))

    def _map_guarded_arena(self):
        size = ARENA_BYTES + PADDING_BYTES
        accessible = size + -size % mmap.PAGESIZE
        mapping = self.enter_context(mmap.mmap(-1, accessible + 2 * GUARD_BYTES, flags=mmap.MAP_PRIVATE))
        start = ctypes.addressof(ctypes.c_char.from_buffer(mapping))
        end = start + GUARD_BYTES + accessible
        for guard in (start, end):
            assert ctypes.CDLL(None).mprotect(ctypes.c_void_p(guard), ctypes.c_size_t(GUARD_BYTES), 0) == 0
        return end - size

    def write(self, address, data):
        self._python_arena[address : address + len(data)] = data
        ctypes.memmove(self._address + address, data, len(data))

    def native(self, *arguments):
        return self._native(self._address, *arguments)

    def read_native(self, address, size):
        return ctypes.string_at(self._address + address, size)

    def check(self, *arguments, describe=hex):
        """Run both forms, and assert equal results and memory. `describe` explains the first address that differs."""
        assert self.native(*arguments) == self._function(*arguments), arguments
        for start, size in ((0, WINDOW_BYTES), (ARENA_BYTES - WINDOW_BYTES, WINDOW_BYTES + PADDING_BYTES)):
            native = self.read_native(start, size)
            python = self._python_arena[start : start + size]
            if native != python:
                first = next(start + index for index in range(size) if native[index] != python[index])
                raise AssertionError(f"memory differs at {describe(first)} for the arguments {arguments}")
