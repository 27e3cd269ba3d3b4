"""One contract's code, with the decoded and translated forms that the fast engine has made of it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from shard.engine.fast.decoding import Stretch, decode
from shard.engine.fast.entries import NO_FACTS, Entry, Facts, Translation
from shard.engine.fast.interpreter import END, END_PADDING
from shard.engine.reference.code import without_pushes

TRANSLATIONS_PER_PC_MAX = 12
"""Maximum number of translations of one code position that are specialized for known stack and memory values."""
GENERAL_ENTRY_DELAY = 16
"""Code must run this many times more often to get a generic translation than to get a faster one, specialized for known values."""
OVERHEAD_SIZE = 8
"""Fixed overhead that each entry point and each decoded basic block counts towards the code cache's size limit."""
_NEVER_GUESS = Facts(may_guess=False)


class Program:
    """One contract's code in the fast engine's cache, with the parts that have been decoded or translated to Python so far.

    `size` is a rough estimate of its memory use. One unit is at most about 100 bytes.
    """

    def __init__(self, code: bytes, hot_runs: int, on_growth: Callable[[int], None]) -> None:
        """Wrap `code` without decoding it yet. `on_growth` is called with each increase of `size`, so the cache can enforce its limit."""
        self.code = code
        self.padded = code + END_PADDING
        self.marks = without_pushes(code)
        """The code with PUSH data zeroed, for checking jump destinations."""
        self.start = Entry(0, Facts(memory_bytes=0), hot_runs)
        """The entry point at pc 0, where every call of this contract starts."""
        self.stretches: dict[int, tuple[Stretch, Entry]] = {}
        """The basic blocks decoded so far, by starting pc. Each is paired with the unspecialized entry point at that pc."""
        self.size = 0
        self.is_cached = True
        """False once the program is evicted from the cache. Running frames may still use it, but it stores nothing any more."""
        self._entries: dict[tuple[int, Facts], Entry] = {}
        self._translations_at: Counter[int] = Counter()
        self._hot_runs = hot_runs
        self._on_growth = on_growth

    def entry(self, pc: int, facts: Facts = NO_FACTS) -> Entry:
        """Return the entry point at `pc`, optimized for the known values in `facts`. Ignore `facts` if `pc` has too many translations."""
        entry = self._entries.get((pc, facts))
        if entry is not None:
            return entry
        if facts not in (NO_FACTS, _NEVER_GUESS) and self._translations_at[pc] >= TRANSLATIONS_PER_PC_MAX:
            return self.entry(pc, _NEVER_GUESS)
        entry = Entry(pc, facts, self._hot_runs * (GENERAL_ENTRY_DELAY if facts == NO_FACTS else 1))
        if self._reserve(OVERHEAD_SIZE + len(facts.stack)):
            self._entries[pc, facts] = entry
        return entry

    def entry_or_end(self, pc: int) -> Entry | None:
        """Return the entry point at which execution continues from `pc`, or None if the frame has halted."""
        return None if pc == END else self.entry(pc)

    def is_translated(self, pc: int, facts: Facts) -> bool:
        """Return whether a Python translation exists for this code position, specialized for these known constants."""
        entry = self._entries.get((pc, facts)) if pc in self._translations_at else None
        return entry is not None and entry.translation is not None

    def add_stretch(self, pc: int) -> tuple[Stretch, Entry]:
        """Decode and cache the basic block at `pc`. Return the block and its entry point."""
        stretch = decode(self.padded, self.marks, pc)
        added = stretch, self.entry(pc)
        if self._reserve(OVERHEAD_SIZE + stretch.instruction_count):
            self.stretches[pc] = added
        return added

    def add_translation(self, entry: Entry, translation: Translation, size: int) -> None:
        if self._reserve(size):
            entry.translation = translation
            self._translations_at[entry.pc] += 1

    def evict(self) -> None:
        """Free this contract's decoded and translated code. This is safe even while frames are running the contract."""
        self.is_cached = False
        for entry in (self.start, *self._entries.values()):
            entry.translation = None
        self._entries.clear()
        self._translations_at.clear()
        self.stretches.clear()

    def _reserve(self, size: int) -> bool:
        """Add `size` to this program's memory estimate, which may trigger evictions. Return whether the program is still cached."""
        if self.is_cached:
            self.size += size
            self._on_growth(size)  # may evict this program
        return self.is_cached
