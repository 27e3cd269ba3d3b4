"""The node's own LevelDB store, for consensus records and the beacon chain. `node.core.records` defines the keys."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import islice
from pathlib import Path

import trio

from node.core.effects import Persist
from node.core.records import GENESIS_KEY, marked_version
from node.driver.compact_records import COMPACT_BLOCK_BYTES, CompactRecords
from primitives.errors import Busy, StartupRefused
from primitives.types import Root
from primitives.upgrades import known_versions
from shard.database import Database, LevelDatabase
from shard.database.interface import prefix_end


class NodeStore:
    """Key-value store for the core's records. `read` and `scan` see a record as soon as its write starts.

    Opening raises StartupRefused if the folder is in use, belongs to another network, or has an unknown block version. Reads raise Busy
    while a snapshot or revert has closed the database.
    """

    def __init__(self, database: Database, genesis_root: Root, where: str, *, is_compact: bool = False) -> None:
        """`is_compact` requests the compact format for new records. A store that has such records keeps that format in any case."""
        self._database = database
        self._records = CompactRecords(database, is_requested=is_compact)
        self._unwritten: dict[bytes, bytes | None] = {}
        self._writing = trio.Lock()
        self._is_held = False
        self.times_held = 0
        """Number of snapshots and reverts so far."""
        known = database.get(GENESIS_KEY)
        if known is None:
            database.write_batch([(GENESIS_KEY, genesis_root)], sync=True)
        elif not known.startswith(genesis_root):
            raise StartupRefused(f"{where} was created with another genesis file: use that file, or a different data folder")
        elif (version := marked_version(known)) not in known_versions():
            raise StartupRefused(f"the network in {where} was upgraded to version {version}: install a newer shardnet")
        self.is_compact = self._records.is_compact
        if self.is_compact and isinstance(database, LevelDatabase):
            database.set_block_bytes(COMPACT_BLOCK_BYTES)

    @classmethod
    def open(cls, path: Path, genesis_root: Root) -> NodeStore:
        database = LevelDatabase(path)
        try:
            return cls(database, genesis_root, str(path))
        except BaseException:
            database.close()
            raise

    def read(self, key: bytes) -> bytes | None:
        self._check_held()
        if key in self._unwritten:
            return self._unwritten[key]
        return self._records.get(key)

    def scan(self, prefix: bytes, start: bytes = b"", count: int | None = None) -> Mapping[bytes, bytes]:
        """Return the records whose keys have this prefix and are >= `start`, in key order. With `count`, return at most the first so many.

        Without `count`, new keys that are being written come last.
        """
        self._check_held()
        read_max = None if count is None else count + len(self._unwritten)  # The write may delete some.
        found = dict(islice(self._records.iterate(max(prefix, start), prefix_end(prefix)), read_max))
        for key, value in self._unwritten.items():
            if key.startswith(prefix) and key >= start:
                if value is None:
                    found.pop(key, None)
                else:
                    found[key] = value
        return found if count is None else dict(sorted(found.items())[:count])

    def first_from(self, start: bytes, prefix: bytes) -> tuple[bytes, bytes] | None:
        """Return the first (key, value) at or after `start` whose key starts with `prefix`, or None. It may miss a write in progress."""
        self._check_held()
        return next(iter(self._records.iterate(start, prefix_end(prefix))), None)

    def last_below(self, stop: bytes, prefix: bytes) -> tuple[bytes, bytes] | None:
        """Return the last (key, value) before `stop` whose key starts with `prefix`, or None. It may miss a write in progress."""
        self._check_held()
        return next(iter(self._records.iterate(prefix, stop, reverse=True)), None)

    def entries(self, start: bytes, stop: bytes, count: int) -> list[tuple[bytes, bytes]]:
        """Return the first `count` (key, value) pairs with start <= key < stop. A write that is in progress may not be visible."""
        self._check_held()
        return list(islice(self._records.iterate(start, stop), count))

    async def write(self, records: Sequence[Persist], times_held: int | None = None) -> None:
        """Write records in a worker thread, with fsync if any is marked durable.

        Raises:
            StorageFailed: the disk is full or broken.
            Busy: the records may be stale, because a snapshot was taken or restored since the caller read `self.times_held`.
        """
        if not records:
            return
        items = [(record.key, record.value) for record in records]
        async with self._writing:
            if times_held not in (None, self.times_held):
                raise Busy("store_held", "the write was cancelled, because a snapshot was taken or restored meanwhile")
            self._unwritten.update(items)
            try:
                await trio.to_thread.run_sync(self._records.write_batch, items, any(record.durable for record in records))
            finally:
                self._unwritten.clear()

    async def reclaim(self) -> None:
        """Start freeing the disk space that deleted records still occupy."""
        async with self._writing:
            await trio.to_thread.run_sync(self._database.reclaim)

    def _check_held(self) -> None:
        if self._is_held:
            raise Busy("store_held", "busy: a snapshot is being taken or restored, try again")

    async def hold(self) -> None:
        """Close the database so that its files can be copied or replaced. Writes block until the same task calls `resume`."""
        await self._writing.acquire()
        self._is_held = True
        self.times_held += 1
        await trio.to_thread.run_sync(self._database.close)

    async def resume(self) -> None:
        """Reopen the database that `hold` closed. Its files may have been replaced meanwhile."""
        await trio.to_thread.run_sync(self._database.reopen)
        self._is_held = False
        self._writing.release()

    def close(self) -> None:
        self._database.close()
