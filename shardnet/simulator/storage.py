"""In-memory databases that lose unsynced writes in a simulated crash."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from node.core.effects import Persist
from node.driver.compact_records import CompactRecords
from shard.database import Item, MemoryDatabase
from shard.database.interface import prefix_end


class CrashingDatabase(MemoryDatabase):
    """An in-memory database with an undo log of all writes since the last sync."""

    def __init__(self) -> None:
        super().__init__()
        self._undo: list[list[Item]] = []

    @property
    def unsynced(self) -> int:
        """Number of write batches that a crash may lose."""
        return len(self._undo)

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        batch = list(items)
        self._undo.append([(key, self.get(key)) for key, _ in batch])
        if batch:
            super().write_batch(batch, sync)
        if sync:
            self.sync()

    def sync(self) -> None:
        """Make all writes so far survive a crash."""
        self._undo.clear()

    def crash(self, kept: int) -> None:
        """Simulate a crash in which only the first `kept` unsynced batches reached the disk."""
        lost = self._undo[kept:]
        self._undo = []
        for old in reversed(lost):
            super().write_batch(old, sync=False)


class SimulatedStore:
    """An in-memory node store, with the interface that `node.core`, `node.peers.serving` and pruning use."""

    def __init__(self) -> None:
        self.database = CrashingDatabase()
        self.records = CompactRecords(self.database)
        self.times_held = 0

    async def write(self, records: Sequence[Persist], times_held: int | None = None) -> None:
        if records:
            self.records.write_batch([(record.key, record.value) for record in records], any(record.durable for record in records))

    async def reclaim(self) -> None:
        """Do nothing, because deleted records take no space."""

    def read(self, key: bytes) -> bytes | None:
        return self.records.get(key)

    def scan(self, prefix: bytes, start: bytes = b"", count: int | None = None) -> Mapping[bytes, bytes]:
        return dict(list(self.records.iterate(max(prefix, start), prefix_end(prefix)))[:count])

    def entries(self, start: bytes, stop: bytes, count: int) -> list[tuple[bytes, bytes]]:
        return list(self.records.iterate(start, stop))[:count]
