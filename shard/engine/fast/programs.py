"""Cache of contract code in decoded and translated form. It affects only speed, never results.

Translating costs about 10 us per instruction, so it has a budget: interpreting instructions adds to the budget, and translating spends it.
This bounds the time wasted on code that is translated but then hardly runs.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Sequence

from shard.engine.fast.entries import Entry, RecordedJump
from shard.engine.fast.program import Program
from shard.engine.fast.translator.translation import translate

PROGRAMS_MAX = 512
"""Maximum number of contracts in the fast engine's LRU code cache. A deployed contract has at most 24 KiB of code."""
CACHED_SIZE_MAX = 393_216
"""Size limit of the cache of decoded and translated EVM code. One unit takes up to about 100 bytes, so this is about 40 MB."""
HOT_RUNS = 48
"""Number of times that EVM code is interpreted before it is translated to Python. Translating costs about as much as these runs."""
RUN_PER_TRANSLATED = 16
"""Rate limit on translating EVM code to Python: the engine must interpret this many instructions for each one that it translates.

Translating one instruction takes less time than py-evm needs to run this many. So no contract makes this engine slower than py-evm.
"""
CREDIT_MAX = 32_768
"""Cap on the translation budget, which grows by one per interpreted EVM instruction. A full budget buys about 0.1 s of translating."""


class Programs:
    """An LRU cache of contract programs. It also decides which code to translate to Python. Not thread-safe."""

    def __init__(self, hot_runs: int = HOT_RUNS, run_per_translated: int = RUN_PER_TRANSLATED) -> None:
        """Create an empty cache. Code is translated to Python once it has run `hot_runs` times.

        To limit the time spent translating, `run_per_translated` instructions must be interpreted for each one that is translated.
        """
        self.hot_runs = hot_runs
        self._run_per_translated = run_per_translated
        self._programs: OrderedDict[bytes, Program] = OrderedDict()
        self._credit = 0
        self.size = 0
        """Total size of the cached programs."""
        self.translations = 0
        self.evictions = 0
        """Number of programs evicted because the cache exceeded its count or size limit."""

    def of(self, code: bytes) -> Program:
        """Return the cached program for `code`, adding it if it is new."""
        program = self._programs.get(code)
        if program is None:
            program = Program(code, self.hot_runs, self._grow)
            self._programs[code] = program
            if len(self._programs) > PROGRAMS_MAX:
                self._evict()
        elif program.code is code:
            self._programs.move_to_end(code)
        else:
            # Each block reads its own copy of the code. With that copy as the key, its further lookups need not compare the bytes.
            del self._programs[code]
            self._programs[code] = program
            program.code = code
        return program

    def earn(self, instruction_count: int) -> None:
        """Add to the budget for translating EVM code to Python. The budget grows with each instruction that is interpreted."""
        self._credit = min(self._credit + instruction_count, CREDIT_MAX)

    def is_due(self, program: Program, entry: Entry) -> bool:
        """Return whether a piece of code should be translated now. It must be hot, and the translation budget must allow it."""
        return entry.runs_until_hot < 0 and self._credit >= 0 and program.is_cached and entry.translation is None

    def translate(self, program: Program, entry: Entry, path: Sequence[RecordedJump]) -> None:
        """Translate a frequently run piece of bytecode to Python, if the translation budget allows it."""
        if self.is_due(program, entry):
            translation, size = translate(program, entry, path)
            self._credit -= size * self._run_per_translated
            self.translations += 1
            program.add_translation(entry, translation, size)

    def _grow(self, size: int) -> None:
        self.size += size
        while self.size > CACHED_SIZE_MAX:
            self._evict()

    def _evict(self) -> None:
        _, program = self._programs.popitem(last=False)
        program.evict()
        self.size -= program.size
        self.evictions += 1
