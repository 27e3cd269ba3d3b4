"""One contract's code, with the decoded and translated forms that the fast engine has made of it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from shard.engine.fast.decoding import Stretch, decode
from shard.engine.fast.entries import NO_FACTS, Entry, Facts, Translation
from shard.engine.fast.interpreter import END, END_PADDING
from shard.engine.reference.code import without_pushes

TRANSLATIONS_PER_PC_MAX = 12
"""Number of translations of one code position after which that position gets no further specialized entry points."""
GENERAL_ENTRY_DELAY = 16
"""Factor by which an entry point without facts needs more runs to become hot. A specialized one is faster, so it should come first."""
OVERHEAD_SIZE = 8
"""Size that each entry point and each decoded stretch adds to a program, besides its contents."""
_NEVER_GUESS = Facts(may_guess=False)


class Program:
    """One contract's code, with its decoded stretches, entry points and translations.

    A program's size is the sum of its decoded instructions, known stack items and translation sizes. One unit takes up to about 100 bytes.
    """

    def __init__(self, code: bytes, hot_runs: int, on_growth: Callable[[int], None]) -> None:
        """Create a program that reports each increase of its size to `on_growth`, which may evict the program."""
        self.code = code
        self.padded = code + END_PADDING
        self.marks = without_pushes(code)
        """The code with PUSH data zeroed, for checking jump destinations."""
        self.start = Entry(0, Facts(memory_bytes=0), hot_runs)
        """The entry point of new call frames."""
        self.stretches: dict[int, tuple[Stretch, Entry]] = {}
        """The decoded stretch and the general entry point at each pc that has been interpreted."""
        self.size = 0
        self.is_cached = True
        """False once the program is evicted from the cache. Running frames may still use it, but it stores nothing any more."""
        self._entries: dict[tuple[int, Facts], Entry] = {}
        self._translations_at: Counter[int] = Counter()
        self._hot_runs, self._on_growth = hot_runs, on_growth

    def entry(self, pc: int, facts: Facts = NO_FACTS) -> Entry:
        """Return the entry point at `pc` for `facts`, creating it if it is new. The result may rely on fewer facts than were given."""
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
        """Return the general entry point at `pc`, or None if `pc` is `END`."""
        return None if pc == END else self.entry(pc)

    def is_translated(self, pc: int, facts: Facts) -> bool:
        """Return whether a translation starts at `pc` with exactly these facts."""
        entry = self._entries.get((pc, facts)) if pc in self._translations_at else None
        return entry is not None and entry.translation is not None

    def add_stretch(self, pc: int) -> tuple[Stretch, Entry]:
        """Decode and store the stretch at `pc`. Return it with the general entry point at `pc`."""
        stretch = decode(self.padded, self.marks, pc)
        added = stretch, self.entry(pc)
        if self._reserve(OVERHEAD_SIZE + stretch.instruction_count):
            self.stretches[pc] = added
        return added

    def add_translation(self, entry: Entry, translation: Translation, size: int) -> None:
        """Store the translation of an entry point."""
        if self._reserve(size):
            entry.translation = translation
            self._translations_at[entry.pc] += 1

    def evict(self) -> None:
        """Free everything that was made of the code, even if frames are still running it."""
        self.is_cached = False
        for entry in (self.start, *self._entries.values()):
            entry.translation = None
        self._entries.clear()
        self._translations_at.clear()
        self.stretches.clear()

    def _reserve(self, size: int) -> bool:
        """Add `size` to the program's size. Return False if the program is not cached, or has been evicted to make room."""
        if self.is_cached:
            self.size += size
            self._on_growth(size)
        return self.is_cached
