"""A database with branches, above one that it never changes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from shard.database import Database, Item
from shard.executor.store.schema import LATEST_KEY, STATE_TABLE

ENTRY_BYTES = 130
"""Memory that one entry takes besides its key and value."""


class Branch(NamedTuple):
    """The writes of one block or edit, above those of `parent`. None marks a deleted key."""

    writes: Mapping[bytes, bytes | None]
    parent: Branch | None
    size_bytes: int
    """The memory of this branch and its ancestors."""


class BranchingDatabase:
    """A `shard.database.Database` that reads and extends `branch`, which the caller may replace at any time.

    The key of a trie node or of code is the hash of its value, so all branches share those.
    """

    def __init__(self, base: Database) -> None:
        self._base = base
        self._nodes: dict[bytes, bytes] = {}
        self.nodes_bytes = 0
        self.branch = Branch({LATEST_KEY: base.get(LATEST_KEY)}, None, 0)

    def get(self, key: bytes) -> bytes | None:
        if key.startswith(STATE_TABLE):
            return self._nodes.get(key) or self._base.get(key)
        branch: Branch | None = self.branch
        while branch is not None:
            if key in branch.writes:
                return branch.writes[key]
            branch = branch.parent
        return self._base.get(key)

    def iterate(self, start: bytes, stop: bytes, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        written: dict[bytes, bytes | None] = {}
        branch: Branch | None = self.branch
        while branch is not None:
            written = {key: value for key, value in branch.writes.items() if start <= key < stop} | written
            branch = branch.parent
        merged = dict(self._base.iterate(start, stop)) | written
        return iter(sorted(((key, value) for key, value in merged.items() if value is not None), reverse=reverse))

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        writes: dict[bytes, bytes | None] = {}
        size_bytes = self.branch.size_bytes
        for key, value in items:
            entry_bytes = ENTRY_BYTES + len(key) + len(value or b"")
            if not key.startswith(STATE_TABLE):
                writes[key] = value
                size_bytes += entry_bytes
            elif value is not None and key not in self._nodes:
                self._nodes[key] = value
                self.nodes_bytes += entry_bytes
        self.branch = Branch(writes, self.branch, size_bytes)

    def reclaim(self) -> None:
        """Do nothing: the database is in memory."""

    def reopen(self) -> None:
        """Do nothing: the database is always open."""

    def close(self) -> None:
        """Do nothing: the database holds no resources."""
