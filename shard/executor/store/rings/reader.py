"""Reads the trie nodes of a compact database: from memory, from disk, or rebuilt from the log."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import count

from primitives.errors import Busy
from shard.contracts import RINGS
from shard.database import Database
from shard.engine.interface import Meter, NodeReader
from shard.engine.trie import MissingNodeError
from shard.executor.store.rings.log import Logged, RingLog
from shard.executor.store.rings.rebuild import Rebuilder
from shard.executor.store.rings.recent import RecentStates
from shard.executor.store.rings.tries import Nodes, index_of, read_slot, replace_rings
from shard.executor.store.rings.words import WordSearch
from shard.executor.store.schema import StateReader
from shard.results import NEEDS_REBUILD

SERVED_STATES_MAX = 2
"""Number of rebuilt states that stay in memory while peers download them. A new one replaces the one that was read least recently."""


@dataclass(slots=True)
class _Served:
    place: bytes
    nodes: Nodes
    last_use: int


class RingReader:
    """A `NodeReader` for all states of a compact database. Any thread may use it."""

    def __init__(self, database: Database, recent: RecentStates) -> None:
        self.log = RingLog(database)
        self.stored = StateReader(database).get
        self.rebuilder = Rebuilder(self.log, self.stored)
        self.begin_rebuild: Callable[[], Meter] = lambda: lambda: None
        """Returns the meter for a rebuild or a long search of the log on the calling thread. It may refuse by raising `Busy`."""
        self.has_served = False
        """Set whenever a peer requests nodes. The writer resets it."""
        self._recent = recent
        self._served: tuple[_Served, ...] = ()
        self._uses = count()

    def get(self, key: bytes) -> bytes | None:
        """Return a trie node or code that is stored, or that belongs to a recent state."""
        return self._recent.nodes.get(key) or self.stored(key)

    def at(self, state_root: bytes) -> NodeReader:
        """Return a reader that has all nodes of one state, however old it is."""
        return _StateView(self, state_root)

    def account_nodes(self, logged: Logged) -> Nodes:
        """Return the nodes of a state's account trie that the database lacks. This is quick."""
        entry = logged.entry
        return replace_rings(self.stored, entry.accounts, entry.roots)[1] if entry.accounts else {}

    def ring_nodes(self, logged: Logged) -> Nodes:
        """Return the nodes of a state's rings that the database lacks, rebuilding them if necessary."""
        nodes = self.rebuilder.cached(logged)
        return self.rebuilder.rebuild(logged, self.begin_rebuild()) if nodes is None else nodes

    def is_recent(self, key: bytes) -> bool:
        """Return whether a trie node is in memory. All nodes below it can then be read too."""
        return key in self._recent.nodes

    def logged_word(self, search: WordSearch, ring: int, slot: int) -> bytes:
        """Return a word of an old state's ring from the log. This is quick if a near ancestor has written it."""
        index = index_of(ring, slot)
        if index is not None:
            if not search.knows(index):
                search.step(index)
            if not search.knows(index):
                search.finish(index, self.begin_rebuild())
            if index in search.words:
                return search.words[index]
        return read_slot(self.stored, search.logged.entry.origin[ring], slot)

    def for_peer(self, wanted: Sequence[tuple[int, bytes]]) -> Callable[[bytes], bytes | None]:
        """Return the function that reads nodes for a peer's request. It never rebuilds a state.

        A request names nodes, but not their state. Only the first one of a download does, because it has the state root alone.

        Raises:
            Busy: `NEEDS_REBUILD`, if the request is for the root of an old state. Call `rebuild_for_peers`, and repeat it.
        """
        self.has_served = True
        logged = self.log.find(wanted[0][1]) if len(wanted) == 1 else None
        if logged is not None and logged.place not in self._recent and all(state.place != logged.place for state in self._served):
            raise Busy(NEEDS_REBUILD)
        return lambda key: self.get(key) or self._served_node(key)

    def _served_node(self, key: bytes) -> bytes | None:
        found = None
        for state in self._served:
            if key in state.nodes:
                state.last_use = next(self._uses)
                found = state.nodes[key]
        return found

    def rebuild_for_peers(self, state_root: bytes) -> None:
        """Rebuild an old state, and keep it for `for_peer`."""
        logged = self.log.find(state_root)
        if logged is None:
            return
        with suppress(MissingNodeError):  # Pruning keeps the tries of final states, but not those of discarded blocks.
            nodes = self.account_nodes(logged) | self.ring_nodes(logged)
            kept = sorted(self._served, key=lambda state: state.last_use, reverse=True)[: SERVED_STATES_MAX - 1]
            self._served = (*kept, _Served(logged.place, nodes, next(self._uses)))

    def drop_served(self) -> None:
        """Free the states that were rebuilt for peers."""
        self._served = ()


class _StateView:
    """Reads the nodes of one state. It rebuilds the account nodes at the first miss, and the rings only if that was not enough."""

    __slots__ = ("_accounts", "_reader", "_rings", "_search", "_state_root")

    def __init__(self, reader: RingReader, state_root: bytes) -> None:
        self._reader = reader
        self._state_root = state_root
        self._accounts: Nodes | None = None
        self._rings: Nodes | None = None
        self._search: WordSearch | None = None

    def get(self, key: bytes) -> bytes | None:
        return self._reader.get(key) or self._rebuilt(key)

    def ring_word(self, address: bytes, storage_root: bytes, slot: int) -> bytes | None:
        """Return an encoded word of a ring without its trie, or None if the trie is to be read."""
        if self._search is None:
            logged = None if self._reader.is_recent(storage_root) else self._reader.log.find(self._state_root)
            if logged is None:
                return None
            self._search = self._reader.rebuilder.search(logged)
        ring = RINGS.index(address)
        return self._reader.logged_word(self._search, ring, slot) if self._search.logged.entry.roots[ring] == storage_root else None

    def _rebuilt(self, key: bytes) -> bytes | None:
        if self._accounts is None:
            logged = self._reader.log.find(self._state_root)
            self._accounts = {} if logged is None else self._reader.account_nodes(logged)
        if key in self._accounts:
            return self._accounts[key]
        if self._rings is None:
            logged = self._reader.log.find(self._state_root)
            self._rings = {} if logged is None else self._reader.ring_nodes(logged)
        return self._rings.get(key)
