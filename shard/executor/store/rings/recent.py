"""Keeps the unstored trie nodes of recent states in memory. States share most nodes, so each node has a reference count."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable, Mapping

import msgspec

from shard.executor.store.rings.tries import Nodes, children

RECENT_STATES_MAX = 4096
"""Maximum number of states in memory. The first takes about 12 MB, and each further one 8 kB. An evicted state must be rebuilt."""


class _Saved(msgspec.Struct, frozen=True, array_like=True):
    states: dict[bytes, tuple[bytes, ...]]
    nodes: Nodes
    references: dict[bytes, int]
    """The reference counts, except those of nodes in `nodes` that have one reference."""


class RecentStates:
    """The states whose nodes are in memory, by their place in the log. One thread changes it, and any thread may read."""

    def __init__(self, saved: bytes | None = None) -> None:
        """Start without states, or with those that `encode` has returned."""
        found = _Saved({}, {}, {}) if saved is None else msgspec.msgpack.decode(saved, type=_Saved)
        self.nodes = found.nodes
        self._states = OrderedDict(found.states)
        """The trie roots of each state, least recently used first."""
        self._references = dict.fromkeys(found.nodes, 1)
        """For each hash, the number of states and of nodes in memory that refer to it. Its own node may be in the database."""
        self._references.update(found.references)

    def __contains__(self, place: bytes) -> bool:
        return place in self._states

    def encode(self) -> bytes:
        """Return all states with their nodes, for the next start."""
        references = {key: count for key, count in self._references.items() if count != 1 or key not in self.nodes}
        return msgspec.msgpack.encode(_Saved(dict(self._states), self.nodes, references))

    def add(self, place: bytes, roots: tuple[bytes, ...], new: Mapping[bytes, bytes]) -> None:
        """Keep a state. Each node under its `roots` must be in `new`, in memory or in the database."""
        if place in self._states:
            return
        waiting = list(roots)
        while waiting:
            key = waiting.pop()
            self._references[key] = self._references.get(key, 0) + 1
            if key in new and key not in self.nodes:
                self.nodes[key] = new[key]
                waiting += children(new[key])
        self._states[place] = roots
        if len(self._states) > RECENT_STATES_MAX:
            self.remove([next(iter(self._states))])

    def touch(self, place: bytes) -> None:
        """Make a state the last one to be evicted."""
        self._states.move_to_end(place)

    def places_below(self, end: bytes) -> list[bytes]:
        """Return the places of the states that precede `end` in the log."""
        return [place for place in self._states if place < end]

    def remove(self, places: Iterable[bytes]) -> None:
        """Drop states, and the nodes that only they need."""
        waiting = [root for place in places for root in self._states.pop(place)]
        while waiting:
            key = waiting.pop()
            count = self._references.pop(key) - 1
            if count:
                self._references[key] = count
            elif key in self.nodes:
                waiting += children(self.nodes.pop(key))
