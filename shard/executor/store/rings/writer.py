"""Logs the states of new blocks, and decides which states stay in memory."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice

from shard.contracts import RINGS
from shard.database import Database, Item
from shard.engine.interface import RingChanges
from shard.executor.store.rings import tries
from shard.executor.store.rings.log import Entry, Logged, place_of
from shard.executor.store.rings.reader import RingReader
from shard.executor.store.rings.recent import RECENT_STATES_MAX, RecentStates
from shard.executor.store.rings.tries import Nodes, Roots
from shard.executor.store.schema import RECENT_STATES_KEY

RECENT_BLOCKS = 128
"""Number of blocks below the crosslinked one whose states stay in memory. Joining peers download one of them."""
DOWNLOAD_IDLE_BLOCKS = 256
"""No state expires until this many blocks have passed without a peer's request for nodes. `RECENT_STATES_MAX` still applies."""
EXPIRED_PER_BLOCK_MAX = 16
"""Maximum number of states that one new head drops from memory. They take about 2 ms."""
REAPPLIED_ENTRIES_MAX = 64
"""A state is computed from an ancestor in memory if it is at most this many blocks away. Otherwise it is rebuilt."""


def oldest_recent_height(head: int, crosslinked: int) -> int:
    """Return the height of the oldest state that should be in memory. Unless `RECENT_STATES_MAX` cuts in, no rollback goes below it."""
    return max(0, min(head, crosslinked) - RECENT_BLOCKS, head - RECENT_STATES_MAX + RECENT_BLOCKS)


class RingWriter:
    """Writes the ring log of one shard. Only the thread that executes blocks may use it, but any thread may use `reader`."""

    def __init__(self, database: Database) -> None:
        saved = database.get(RECENT_STATES_KEY)
        self._database = database
        self._recent = RecentStates(saved)
        self._is_saved = saved is not None
        self._downloads_end = 0
        """The height from which states expire again, after a peer's download."""
        self._reported_rebuilds = 0
        self.reader = RingReader(database, self._recent)
        self.log = self.reader.log

    def add(
        self, height: int, parent_root: bytes, root: bytes, writes: Mapping[bytes, bytes], changes: RingChanges
    ) -> tuple[Nodes, list[Item]]:
        """Log the state of a new block. Return the part of `writes` that must be stored, and the other writes for the block's batch."""
        self.load(parent_root)
        after = tries.overlay(writes, self.reader.get)
        roots, paths = tries.find_rings(after, root)
        stored = {key: node for key, node in writes.items() if key not in changes.nodes}
        items: list[Item] = []
        logged = self.log.find(root)  # Blocks of one height can have the same state.
        if logged is None:
            entry = self._entry(height, parent_root, roots, changes, after)
            if entry is None:
                return {**writes, **paths, **self._unstored(roots, writes)}, []
            is_idle = stored.keys() <= paths.keys() and tries.replace_rings(self.reader.stored, entry.accounts, roots)[0] == root
            if not is_idle:
                entry = Entry(entry.parent, entry.origin, b"", entry.roots, entry.words)
            logged, items = self.log.append(height, root, entry)
        if self._is_saved:
            self._is_saved = False
            items.append((RECENT_STATES_KEY, None))
        if logged.entry.accounts:
            self._recent.add(logged.place, (*roots, root), {**writes, **paths})
            return {}, items
        self._recent.add(logged.place, roots, writes)
        return stored | paths, items

    def _entry(self, height: int, parent_root: bytes, roots: Roots, changes: RingChanges, after: tries.Read) -> Entry | None:
        """Return the entry of a block as if it changed only the rings, or None if its words do not explain the new `roots`.

        The rings' code writes only its slots. But a corrupted committee can finalize a state with any other code there.
        """
        parent = self.log.find(parent_root)
        before = tries.find_rings(self.reader.get, parent_root)[0] if parent is None else parent.entry.roots
        words = tries.index_words(changes.words)
        if words is None or not len(before) == len(roots) == len(RINGS) or tries.apply_words(self.reader.get, before, words, {}) != roots:
            return None
        repeated = height % tries.word_count()
        words[repeated] = tries.read_word(after, roots, repeated)
        if parent is None:
            return Entry(None, before, parent_root, roots, words)
        return Entry(parent.sibling, parent.entry.origin, parent.entry.accounts or parent_root, roots, words)

    def _unstored(self, roots: Roots, writes: Mapping[bytes, bytes]) -> Nodes:
        """Return the nodes under `roots` that are new or in memory."""
        read = tries.overlay(writes, self._recent.nodes.get)
        nodes: Nodes = {}
        waiting = list(roots)
        while waiting:
            key = waiting.pop()
            if key not in nodes and (node := read(key)) is not None:
                nodes[key] = node
                waiting += tries.children(node)
        return nodes

    def load(self, state_root: bytes) -> None:
        """Bring a state into memory if it is not there, so that a block can follow it."""
        logged = self.log.find(state_root)
        if logged is None:
            return
        if logged.place in self._recent:
            self._recent.touch(logged.place)
            return
        entry = logged.entry
        nodes = self._ring_nodes(logged) | self.reader.account_nodes(logged)
        self._recent.add(logged.place, (*entry.roots, state_root) if entry.accounts else entry.roots, nodes)

    def _ring_nodes(self, logged: Logged) -> Nodes:
        """Return the ring nodes of a state that are neither stored nor in memory. Rebuild them unless a near ancestor is in memory."""
        words: tries.Words = {}
        for place, entry in islice(self.log.ancestry(logged), REAPPLIED_ENTRIES_MAX):
            if place in self._recent:
                nodes: Nodes = {}
                roots = tries.apply_words(self.reader.get, entry.roots, words, nodes)
                assert roots == logged.entry.roots, "the log gives the rings that it was written for"
                return nodes
            words = entry.words | words
        return self.reader.rebuilder.rebuild(logged, lambda: None)

    def expire(self, head: int, crosslinked: int) -> None:
        """Drop some states that are no longer recent from memory, unless a peer may be downloading one of them."""
        if self.reader.has_served:
            self.reader.has_served = False
            self._downloads_end = head + DOWNLOAD_IDLE_BLOCKS
        if head >= self._downloads_end:
            if self._downloads_end:
                self._downloads_end = 0
                self.reader.drop_served()
            old = self._recent.places_below(place_of(oldest_recent_height(head, crosslinked)))
            self._recent.remove(old[:EXPIRED_PER_BLOCK_MAX])

    def take_rebuilds(self) -> int:
        """Return the number of rebuilds since this method was last called."""
        before = self._reported_rebuilds
        self._reported_rebuilds = self.reader.rebuilder.rebuilds
        return self._reported_rebuilds - before

    def save(self, head: int, crosslinked: int) -> None:
        """Store the recent states, so that the next start need not rebuild them. The next logged block deletes that record."""
        if not self._is_saved:
            self._recent.remove(self._recent.places_below(place_of(oldest_recent_height(head, crosslinked))))
            self._database.write_batch([(RECENT_STATES_KEY, self._recent.encode())], sync=False)
            self._is_saved = True
