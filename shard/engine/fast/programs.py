"""Cache of contract code with execution profiles and translations to Python. It affects only speed, never results.

Translating costs about 10 us per instruction, so it is rationed: interpreting instructions earns credit, and translating spends it. Code
that is translated but then hardly runs therefore cannot slow down other code. See `Programs.visit`.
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
"""Capacity of the LRU cache of contracts. The code of each is at most 24 KiB."""
TRANSLATED_SIZE_MAX = 131_072
"""Limit on the total size of all cached Python translations. Each EVM instruction and each stack or memory word written counts as 1."""
ENTRIES_MAX = 4096
"""Limit on the program counters whose visits are counted, per contract. Real contracts have fewer hot jump destinations than this."""
PROFILED_AGAIN_AFTER_CALLS, PROFILED_AGAIN_FACTOR = 1024, 16
"""A contract is translated anew after 1,024 calls, then 16 times as many, and so on, because its hot paths change after its setup."""
HOT_RUNS = 8
"""Number of times that a pc must be reached before the code from there is translated."""
RUN_PER_TRANSLATED = 16
"""Number of EVM instructions that must be interpreted for each instruction that may be translated to Python.

Translating one instruction takes less time than py-evm needs to run this many. So no contract makes this engine slower than py-evm.
"""
CREDIT_MAX = 32_768
"""Cap on the credit that interpreted instructions earn for translating code. Spending all of it at once takes about 0.1 s."""

END_PADDING = bytes(33)
"""Zeros appended to code, so that reading past its end gives STOP and a truncated PUSH is zero-padded."""
Translation = Callable[[Any, list[int], Any], int]
"""Translated EVM code: a function of the call frame, its stack and its gas meter that returns the next pc, or `END`."""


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
        """The code with PUSH data zeroed, for checking jump destinations. Empty if the code exceeds the size limit of init code."""
        self.runs: dict[int, int] = {}
        """Number of times that each pc was reached while it had no translation."""
        self.successors: dict[int, int] = {}
        """Usual target of the next jump after each pc, as observed by the interpreter."""
        self.translations: dict[int, Translation] = {}
        self.translated_size = 0
        self.calls, self.calls_to_profile = 0, PROFILED_AGAIN_AFTER_CALLS
        self.is_cached = True
        """False once evicted from the cache. Running frames may still use the program, but it is not translated any further."""


class Programs:
    """A bounded LRU cache of contract programs that decides what to translate. Not thread-safe."""

    def __init__(self, hot_runs: int = HOT_RUNS, run_per_translated: int = RUN_PER_TRANSLATED) -> None:
        """Create an empty cache. Tests lower both thresholds so that everything is translated at once."""
        self._hot_runs, self._run_per_translated = hot_runs, run_per_translated
        self._programs: OrderedDict[bytes, Program] = OrderedDict()
        self._translated_size = 0
        self._credit = 0
        self.translations = 0
        """Number of translations made so far."""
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
        """Count a visit to an untranslated `pc`. Translate and return the code there if it is hot and the budget allows, else None."""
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
