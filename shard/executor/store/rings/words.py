"""Finds the ring words of an old state in the log, without building any trie."""

from __future__ import annotations

from itertools import islice

from shard.engine.interface import Meter
from shard.engine.trie import MissingNodeError
from shard.executor.store.rings.log import Logged, RingLog
from shard.executor.store.rings.tries import Words, word_count

ENTRIES_PER_STEP_MAX = 512
"""Number of log entries that a search reads between two calls of its meter. They take about 3 ms."""


class WordSearch:
    """The words that the log names for one state. It reads the log backwards, and only as far as it is asked.

    Threads may share it: each one adds the words of newer entries before those of older ones, and no word is ever replaced.
    """

    def __init__(self, log: RingLog, logged: Logged, earlier: WordSearch | None = None) -> None:
        """Begin a search. If the state descends from that of the `earlier` search, the log is not read again from there on."""
        self.logged = logged
        self.words: Words = dict(logged.entry.words)
        self._log = log
        self._oldest = logged
        """The oldest entry whose words are in `words`."""
        # Not the search itself, which would keep all of its predecessors in memory.
        self._earlier = None if earlier is None else (earlier.logged.place, earlier._oldest, earlier.words)

    def knows(self, index: int | None) -> bool:
        """Return whether the search for a word has ended, or with None, that for all words. A word not in `words` is the origin's."""
        return index in self.words or self._oldest.entry.parent is None or len(self.words) == word_count()

    def step(self, index: int | None) -> None:
        """Read up to `ENTRIES_PER_STEP_MAX` further entries, but none beyond the one with the word `index`."""
        words = self.words
        earlier = self._earlier
        start = self._oldest
        oldest = start
        for oldest in islice(self._log.ancestry(start), 1, 1 + ENTRIES_PER_STEP_MAX):
            if earlier is not None and oldest.place == earlier[0]:
                words.update(earlier[2] | words)
                self._oldest = earlier[1]
                self._earlier = None
                return
            for written, word in oldest.entry.words.items():
                words.setdefault(written, word)
            if index in words:
                break
        self._oldest = oldest
        if oldest is start and not self.knows(index):
            raise MissingNodeError("the ring log of this state is pruned")

    def finish(self, index: int | None, meter: Meter) -> None:
        """Read until the search `knows` the word."""
        while not self.knows(index):
            meter()
            self.step(index)
