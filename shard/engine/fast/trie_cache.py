"""Keeps loaded tries between blocks, so that a block need not read and parse the nodes that earlier blocks have visited.

A trie is cached under its root, so it is never stale, whichever blocks compete, are rolled back or are pruned. A block changes its tries in
place, so it takes them out of the cache. Only the thread that executes blocks may use the cache.
"""

from __future__ import annotations

from collections.abc import Callable

from shard.engine.trie import Trie

CACHED_TRIES_MAX = 256
"""Maximum number of cached tries. The one that was used least recently is evicted."""
CACHED_NODES_MAX = 131_072
"""Maximum number of nodes in all cached tries. Above it, each loses its lower levels. A leaf takes 200 bytes, a full branch 1.5 kB."""
CACHED_NODES_MIN = 4096
"""The limit on cached nodes while a shard is idle."""
NODES_PER_WRITE = 16
"""Number of nodes that may be cached for each one that a block writes. So only a busy shard uses much memory."""


class TrieCache:
    """The tries that no block is using."""

    def __init__(self) -> None:
        self._tries: dict[bytes, Trie] = {}
        """The tries by root. The one that was used least recently comes first."""
        self._nodes_max = CACHED_NODES_MIN

    @property
    def nodes(self) -> int:
        """Upper bound on the number of cached nodes."""
        return sum([trie.loaded for trie in self._tries.values()])

    def take(self, read: Callable[[bytes], bytes | None], root: bytes) -> Trie:
        """Return the trie at `root` for the caller's sole use. It loads further nodes with `read`."""
        trie = self._tries.pop(root, None) or Trie(read, root)
        trie.read = read  # The reader of a compact database belongs to one state.
        return trie

    def add(self, tries: dict[bytes, Trie], written: int) -> None:
        """Cache the tries of a block, by root. They must have no uncommitted changes. The block has stored `written` nodes."""
        self._tries.update(tries)
        while len(self._tries) > CACHED_TRIES_MAX:
            del self._tries[next(iter(self._tries))]
        # The limit falls slowly, so that an empty block does not evict what the next full one needs.
        wanted = max(NODES_PER_WRITE * written, self._nodes_max * 7 // 8, CACHED_NODES_MIN)
        self._nodes_max = min(wanted, CACHED_NODES_MAX)
        nodes = self.nodes
        if nodes > self._nodes_max:
            # Freeing half of the room makes this rare.
            for trie in self._tries.values():
                trie.unload(trie.loaded * self._nodes_max // (2 * nodes))
