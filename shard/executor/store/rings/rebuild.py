"""Computes the ring nodes of an old state from the log. The work is bounded by the size of the rings, whatever the state's age."""

from __future__ import annotations

from typing import NamedTuple

from shard.engine.interface import Meter
from shard.executor.store.rings.log import Logged, RingLog
from shard.executor.store.rings.tries import Nodes, Read, Words, apply_words, read_word
from shard.executor.store.rings.words import WordSearch

REUSED_NODES_MAX = 65_536
"""A rebuild starts from the previous one, and inherits its obsolete nodes, unless that has more nodes than this. Full rings have 33,000."""


class _Rebuilt(NamedTuple):
    logged: Logged
    words: Words
    nodes: Nodes


class Rebuilder:
    """Rebuilds rings, and caches the last result. Results never change, so any thread may use it."""

    def __init__(self, log: RingLog, stored: Read) -> None:
        self._log = log
        self._stored = stored
        self._last: _Rebuilt | None = None
        self._search: WordSearch | None = None
        self.rebuilds = 0
        """Number of rebuilds that have begun."""

    def search(self, logged: Logged) -> WordSearch:
        """Return the search for a state's words. It continues the previous one if possible."""
        search = self._search
        if search is None or search.logged != logged:
            search = WordSearch(self._log, logged, search)
            self._search = search
        return search

    def cached(self, logged: Logged) -> Nodes | None:
        """Return the ring nodes of a state if it was the last one rebuilt."""
        last = self._last
        return last.nodes if last is not None and last.logged.place == logged.place else None

    def rebuild(self, logged: Logged, meter: Meter) -> Nodes:
        """Return the ring nodes that the database lacks for a state. This takes up to a second, and `meter` may interrupt it."""
        self.rebuilds += 1
        origin = logged.entry.origin
        last = self._last
        if last is not None and last.logged.entry.origin != origin:
            last = None
        search = self.search(logged)
        search.finish(None, meter)
        words = search.words.copy()
        if last is None or len(last.nodes) > REUSED_NODES_MAX:
            nodes: Nodes = {}
            roots = apply_words(self._stored, origin, words, nodes, meter)
        else:
            changes = {index: word for index, word in words.items() if last.words.get(index) != word}
            for index in last.words.keys() - words.keys():
                meter()
                changes[index] = read_word(self._stored, origin, index)
            nodes = dict(last.nodes)
            roots = apply_words(self._stored, last.logged.entry.roots, changes, nodes, meter)
        assert roots == logged.entry.roots, "the log gives the rings that it was written for"
        self._last = _Rebuilt(logged, words, nodes)
        return nodes
