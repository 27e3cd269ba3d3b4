"""Cache of contract code with execution profiles and translations to Python. It affects only speed, never results.

Translating costs about 10 us per instruction, so it has a budget: interpreting instructions adds to the budget, and translating spends it.
This bounds the time wasted on code that is translated but then hardly runs. See `Programs.visit`.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from typing import Any

from shard.engine.fast.interpreter import END as END
from shard.engine.fast.translation import translate
from shard.engine.reference.code import without_pushes
from shard.transactions.model import INIT_CODE_BYTES_MAX

PROGRAMS_MAX = 512
"""Maximum number of contracts in the fast engine's LRU code cache. Each has at most 24 KiB of code."""
TRANSLATED_SIZE_MAX = 131_072
"""Limit on the total size of cached EVM-to-Python translations. Size is the number of instructions plus stack and memory writes."""
ENTRIES_MAX = 4096
"""Maximum number of code positions that the profiler tracks per contract. Real contracts have fewer hot jump destinations."""
PROFILED_AGAIN_AFTER_CALLS, PROFILED_AGAIN_FACTOR = 1024, 16
"""A contract is profiled and translated again after 1,024 calls, again after 16 times as many, and so on.

The code paths that are hot while a contract is being set up are not those that are hot later.
"""
HOT_RUNS = 8
"""Number of times that execution must reach a code position before the code there is translated to Python."""
RUN_PER_TRANSLATED = 16
"""Number of EVM instructions that must be interpreted to earn the translation of one instruction to Python.

Translating one instruction takes less time than py-evm needs to run this many. So no contract makes this engine slower than py-evm.
"""
CREDIT_MAX = 32_768
"""Maximum unspent budget for translating EVM code, counted in interpreted instructions. It pays for about 0.1 s of translating."""

END_PADDING = bytes(33)
"""Zeros appended to code, so that reading past its end gives STOP and a truncated PUSH is zero-padded."""
Translation = Callable[[Any, list[int], Any], int]
"""EVM code translated to a Python function. It takes the call frame, stack and gas meter, and returns the next pc or `END`."""


class Program:
    """One contract's code, with its execution profile and its translations."""

    __slots__ = (
        "calls",
        "calls_to_profile",
        "code",
        "is_cached",
        "marks",
        "padded",
        "runs",
        "successors",
        "translated_size",
        "translations",
    )

    def __init__(self, code: bytes) -> None:
        self.code = code
        self.padded = code + END_PADDING
        self.marks = without_pushes(code) if len(code) <= INIT_CODE_BYTES_MAX else b""
        """The code with PUSH data zeroed, for checking jump destinations. Empty if the code is longer than `INIT_CODE_BYTES_MAX`."""
        self.runs: dict[int, int] = {}
        """Number of times that the interpreter started at each pc, usually 0 or right after a jump. A high count triggers translation."""
        self.successors: dict[int, int] = {}
        """Maps the start of each interpreted run of instructions to the usual target of the jump that ends the run."""
        self.translations: dict[int, Translation] = {}
        self.translated_size = 0
        self.calls, self.calls_to_profile = 0, PROFILED_AGAIN_AFTER_CALLS
        self.is_cached = True
        """False once the program is evicted from the cache. Running frames may still use it, but no more of it is translated."""


class Programs:
    """A bounded LRU cache of contract programs that decides what to translate. Not thread-safe."""

    def __init__(self, hot_runs: int = HOT_RUNS, run_per_translated: int = RUN_PER_TRANSLATED) -> None:
        """Create an empty cache. Tests pass values below `HOT_RUNS` and `RUN_PER_TRANSLATED`, so that code is translated at once."""
        self._hot_runs, self._run_per_translated = hot_runs, run_per_translated
        self._programs: OrderedDict[bytes, Program] = OrderedDict()
        self._translated_size = 0
        self._credit = 0
        self.translations = 0
        self.evictions = 0
        """Number of programs evicted because the cache exceeded its count or size limit."""

    def of(self, code: bytes) -> Program:
        """Return the cached program for `code`, adding it if it is new, and count the call."""
        program = self._programs.get(code)
        if program is None:
            program = self._programs[code] = Program(code)
            if len(self._programs) > PROGRAMS_MAX:
                self._evict()
        else:
            self._programs.move_to_end(code)
            program.calls += 1
            if program.calls == program.calls_to_profile:
                self._profile_again(program)
        return program

    def _profile_again(self, program: Program) -> None:
        program.calls_to_profile *= PROFILED_AGAIN_FACTOR
        self._translated_size -= program.translated_size
        program.translated_size = 0
        program.translations.clear()
        program.runs.clear()
        program.successors.clear()

    def interpreted(self, program: Program, pc: int, after: int, count: int) -> None:
        """Record that `count` instructions were interpreted from `pc`, and that execution continues at `after`."""
        self._credit = min(self._credit + count, CREDIT_MAX)
        runs, successors = program.runs, program.successors
        if pc in runs and runs.get(after, 0) >= runs.get(successors.get(pc, after), 0):
            successors[pc] = after

    def visit(self, program: Program, pc: int) -> Translation | None:
        """Count a visit to `pc`. If the code there is now hot and the translation budget allows, return its translation."""
        runs = program.runs
        count = runs.get(pc, 0)
        if not count and len(runs) >= ENTRIES_MAX:
            return None
        runs[pc] = count + 1
        # Credit need only be non-negative, so one translation may overdraw it. Otherwise a contract's entry code, which leads to everything
        # else but earns little itself, would wait longest.
        if count < self._hot_runs or self._credit < 0 or not program.is_cached:
            return None
        if pc and runs.get(0, 0) > self._hot_runs and 0 not in program.translations:
            # The contract's entry is hot too, and its translation will cover this pc.
            return None
        return self._translate(program, pc)

    def _translate(self, program: Program, pc: int) -> Translation:
        translation: Translation
        translation, size = translate(program, pc, self._hot_runs // 2)
        self._credit -= size * self._run_per_translated
        program.translations[pc] = translation
        program.translated_size += size
        self._translated_size += size
        self.translations += 1
        while self._translated_size > TRANSLATED_SIZE_MAX:
            self._evict()
        return translation

    def _evict(self) -> None:
        _, program = self._programs.popitem(last=False)
        program.is_cached = False
        self._translated_size -= program.translated_size
        self.evictions += 1
