"""An in-memory database with savepoints ("marks") that it can roll back to."""

from __future__ import annotations

import threading
from bisect import bisect_left, insort
from collections.abc import Iterable, Iterator, Sequence

import trio

from node.core.effects import Persist
from node.driver.store import NodeStore
from primitives.errors import Busy
from shard.database.interface import Item

Earlier = dict[bytes, bytes | None]
"""The values that keys had before some writes. None means that a key was absent."""


class UndoDatabase:
    """An in-memory `shard.database.Database` that can roll back to a savepoint, called a mark.

    The first byte of a key selects its table. For speed, a table is not sorted until it is first iterated.
    """

    def __init__(self, values: dict[bytes, bytes] | None = None) -> None:
        self.values = {} if values is None else values
        """All keys and values. Read-only for callers."""
        self.get = self.values.get
        self.rewinds = 0
        """A counter that increases whenever `undo`, `put_back` or `clear` changes the contents."""
        self._tables: dict[int, list[bytes]] = {}
        self._undo: list[Earlier] = []
        """For each mark, the earlier values of the keys that were written between this mark and the next."""
        self._recorded: Earlier | None = None
        self._lock = threading.Lock()

    def iterate(self, start: bytes, stop: bytes, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        values = self.values
        found = list[bytes]()
        with self._lock:
            for table in range(start[0] if start else 0, stop[0] + (len(stop) > 1)):
                keys = self._tables.get(table)
                if keys is None:
                    keys = sorted(key for key in values if key[0] == table)
                    self._tables[table] = keys
                found += keys[bisect_left(keys, start) : bisect_left(keys, stop)]
            if reverse:
                found.reverse()
            # Pruning reads only the start of a long range, so the pairs are created on demand.
            return zip(found, list(map(values.__getitem__, found)), strict=True)

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        self._write(items, self._undo[-1] if self._undo else None)

    def _write(self, items: Iterable[Item], undo: Earlier | None) -> None:
        values = self.values
        tables = self._tables
        with self._lock:
            for key, value in items:
                before = values.get(key)
                if self._recorded is not None:
                    self._recorded.setdefault(key, before)
                if value is not None:
                    values[key] = value
                    if before is None and key[0] in tables:
                        insort(tables[key[0]], key)
                elif before is not None:
                    del values[key]
                    if (keys := tables.get(key[0])) is not None:
                        del keys[bisect_left(keys, key)]
                # A key that is created and pruned after a mark leaves no trace.
                if undo is not None and undo.setdefault(key, before) is value is None:
                    del undo[key]

    def copy(self) -> dict[bytes, bytes]:
        """Return a copy of all keys and values. The copy never contains a partly written batch."""
        with self._lock:
            return self.values.copy()

    def mark(self) -> None:
        """Create a savepoint ("mark") for `undo`. Marks are numbered from 0."""
        self._undo.append({})

    def unmark(self) -> None:
        """Delete the newest savepoint without undoing any writes."""
        last = self._undo.pop()
        if self._undo:
            self._undo[-1] = last | self._undo[-1]

    def record(self) -> Earlier:
        """Start recording changes, so that they can be undone. Return a dict that will collect the old value of each changed key."""
        with self._lock:
            self._recorded = {}  # This ends the previous recording. Rollbacks are recorded like other writes.
            return self._recorded

    def put_back(self, earlier: Earlier) -> None:
        """Undo a group of writes by restoring the old values that `record` captured."""
        self.write_batch(earlier.items(), sync=False)
        self.rewinds += bool(earlier)

    def undo(self, mark: int) -> None:
        """Roll back to savepoint number `mark`, and delete that savepoint and all later ones."""
        while len(self._undo) > mark:
            if earlier := self._undo.pop():
                self._write(earlier.items(), None)
                self.rewinds += 1

    def clear(self) -> None:
        """Delete all keys and savepoints (marks)."""
        with self._lock:
            self.rewinds += 1
            self.values.clear()
            self._tables.clear()
            self._undo.clear()

    def reclaim(self) -> None:
        """Do nothing: the database is in memory."""

    def reopen(self) -> None:
        """Do nothing: the database is always open."""

    def close(self) -> None:
        """Do nothing: the database holds no resources."""


class MemoryStore(NodeStore):
    """The node's store, kept in memory. Each write completes at once, so it cannot overlap with a snapshot or a revert."""

    async def write(self, records: Sequence[Persist], times_held: int | None = None) -> None:
        if times_held not in (None, self.times_held):
            raise Busy("store_held", "the write was cancelled, because a snapshot was restored meanwhile")
        self._database.write_batch([(record.key, record.value) for record in records], sync=False)
        await trio.lowlevel.checkpoint()
