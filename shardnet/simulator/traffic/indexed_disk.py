"""A simulated disk whose scans stay quick as it grows. A plain one sorts all of its keys again after each write."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator

from primitives.genesis import Genesis
from shard.database import Item
from shardnet.simulator.executors.reference import ReferenceDisk


class IndexedDisk(ReferenceDisk):
    """Keeps the keys of a table in order once it has been scanned. A key's first byte names its table."""

    def __init__(self, genesis: Genesis, shard: int) -> None:
        super().__init__(genesis, shard)
        self._tables: dict[bytes, list[list[bytes]]] = {}
        """The keys of each table, in one list for each second byte. Inserting into a single long list would take quadratic time."""

    def iterate(self, start: bytes, stop: bytes, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        table = start[:1]
        if table != stop[:1]:
            return super().iterate(start, stop, reverse)
        if table not in self._tables:
            self._tables[table] = [[] for _ in range(256)]
            for key in sorted(key for key in self._values if key[:1] == table):
                self._tables[table][_group(key)].append(key)
        groups = self._tables[table][_group(start) : _group(stop) + 1]
        found = [(key, self._values[key]) for keys in groups for key in keys[bisect_left(keys, start) : bisect_left(keys, stop)]]
        return reversed(found) if reverse else iter(found)

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        batch = dict(items)
        for key, value in batch.items():
            if (groups := self._tables.get(key[:1])) is None:
                continue
            keys = groups[_group(key)]
            if value is None and key in self._values:
                del keys[bisect_left(keys, key)]
            elif value is not None and key not in self._values:
                keys.insert(bisect_left(keys, key), key)
        super().write_batch(batch.items(), sync)

    def crash(self, kept: int) -> None:
        super().crash(kept)
        self._tables.clear()


def _group(key: bytes) -> int:
    return int.from_bytes(key[1:2])
