"""The compact format of the node's store, which does not repeat what a beacon block's other records hold.

`CompactRecords` translates between the records of `node.core.records` and the stored ones, so no reader knows the format. Two kinds differ:

- A shard's certificate that a crosslink contains is stored as its position in that beacon block. Pruning deletes it before the block.
- A reference is stored under its beacon block's height. Consecutive references are then neighbours, and LevelDB compresses their
  repetitions. A lookup finds the height through the root's record, which is written and deleted in the same batch.

Each record shows its own format, so a store can hold both. The batch with the first compact record also changes the genesis marker.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Iterator, Mapping

from node.core import records
from shard.database import Database, Item

COMPACT_BLOCK_BYTES = 32 * 1024
"""LevelDB's unit of compression in a compact store. It holds about 15 idle beacon blocks, whose shard headers are much alike."""
SHARED_BLOCK_BYTES_MAX = 2**16 - 1
"""Size limit of a beacon block whose certificates are not stored again. Reading one of them reads the whole block."""

_CERTIFICATES = records.certificate_key(0, 0)[:1]
_CROSSLINKS = records.crosslink_key(0, 0)[:1]
_ROOTS = records.beacon_root_key(0, b"")[:1]
_REFERENCES = records.reference_key(0, b"")[:1]
_BY_HEIGHT = _REFERENCES + b"\xff"
"""Prefix of the compact references. No chain number starts with this byte."""
_AFTER_REFERENCES = bytes([_REFERENCES[0] + 1])
_POSITION = struct.Struct(">BQHH")
"""A compact certificate: the beacon chain's number, a block's height, and an offset and a length in the block. Certificates are longer."""


def _chain(key: bytes) -> int:
    return int.from_bytes(key[1:5], "big")


def _suffix(key: bytes) -> bytes:
    """Return the height or root that follows the chain number in a key."""
    return key[5:]


def _by_height_key(shard: int, height: bytes) -> bytes:
    return _BY_HEIGHT + height + bytes([shard])


def _positions(batch: Mapping[bytes, bytes | None], beacon: int) -> dict[bytes, bytes]:
    """Return the compact form of each certificate in `batch` that is part of the beacon block that crosslinks it, by key."""
    positions = {}
    for link, stamp in batch.items():
        if stamp is None or not link.startswith(_CROSSLINKS):
            continue
        key = _CERTIFICATES + link[1:]
        height = int.from_bytes(stamp[:8], "big")
        certificate = batch.get(key)
        block = batch.get(records.beacon_block_key(beacon, height))
        if certificate and block and len(block) <= SHARED_BLOCK_BYTES_MAX and (offset := block.find(certificate)) >= 0:
            positions[key] = _POSITION.pack(beacon, height, offset, len(certificate))
    return positions


class CompactRecords:
    """A view of a store's `database`, which reads both formats. It caches nothing, so the database may be replaced under it."""

    def __init__(self, database: Database, *, is_requested: bool = False) -> None:
        self._database = database
        self.is_requested = is_requested
        """True if the node's settings ask for the compact format."""

    @property
    def is_compact(self) -> bool:
        """True if new records are compact, because that is requested or the store already has such records."""
        return self.is_requested or records.compact_beacon(self._marker()) is not None

    def _marker(self) -> bytes:
        return self._database.get(records.GENESIS_KEY) or b""

    def get(self, key: bytes) -> bytes | None:
        value = self._database.get(key)
        if value is not None:
            return self._expand(key, value)
        moved = self._moved_key(key) if key.startswith(_REFERENCES) else None
        return None if moved is None else self._database.get(moved)

    def _expand(self, key: bytes, value: bytes) -> bytes | None:
        """Return the record that is stored as `value`, or None if it was part of a block that is pruned."""
        if len(value) != _POSITION.size or not key.startswith(_CERTIFICATES):
            return value
        beacon, height, offset, length = _POSITION.unpack(value)
        block = self._database.get(records.beacon_block_key(beacon, height))
        return None if block is None else block[offset : offset + length]

    def _moved_key(self, key: bytes) -> bytes | None:
        """Return the compact key of the reference `key`, or None if the store is not compact or lacks that beacon block."""
        beacon = records.compact_beacon(self._marker())
        height = None if beacon is None else self._database.get(records.beacon_root_key(beacon, _suffix(key)))
        return None if height is None else _by_height_key(_chain(key), height)

    def iterate(self, start: bytes, stop: bytes, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        """Yield the records in [start, stop) in key order. A range with references loads all of them, so only checks may request one."""
        found: Iterable[tuple[bytes, bytes]] = self._database.iterate(start, stop, reverse)
        if start < _AFTER_REFERENCES and stop > _REFERENCES:
            merged = {key: value for key, value in found if not key.startswith(_BY_HEIGHT)}
            for key, value in self._database.iterate(_BY_HEIGHT, _AFTER_REFERENCES):
                merged[records.reference_key(key[-1], records.ReferenceRecord.decode(value).reference.root)] = value
            found = sorted((item for item in merged.items() if start <= item[0] < stop), reverse=reverse)
        for key, value in found:
            if (expanded := self._expand(key, value)) is not None:
                yield key, expanded

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        """Write all items atomically, in the store's format."""
        batch = list(items)
        if any(key.startswith((_REFERENCES, records.GENESIS_KEY)) for key, _ in batch) and self.is_compact:
            batch = self._compacted(dict(batch))
        self._database.write_batch(batch, sync)

    def _compacted(self, batch: Mapping[bytes, bytes | None]) -> list[Item]:
        """Return the writes that store `batch` in the compact format, with the marker if it changes."""
        stored = self._marker()
        beacon = records.compact_beacon(stored)
        new_heights = {_suffix(key): (_chain(key), value) for key, value in batch.items() if value and key.startswith(_ROOTS)}
        writes: dict[bytes, bytes | None] = {}
        for key, value in batch.items():
            is_reference = key.startswith(_REFERENCES)
            if is_reference and value is not None and _suffix(key) in new_heights:
                beacon, height = new_heights[_suffix(key)]
                writes[_by_height_key(_chain(key), height)] = value
                if self._database.get(key) is not None:  # A copy in the full format would hide the new record.
                    writes[key] = None
                continue
            if is_reference and value is None and (moved := self._moved_key(key)):
                writes[moved] = None
            writes[key] = value
        if beacon is None:
            return list(writes.items())
        writes |= _positions(batch, beacon)
        marker = records.compact_marker(batch.get(records.GENESIS_KEY) or stored, beacon)
        if marker != stored or records.GENESIS_KEY in batch:
            writes[records.GENESIS_KEY] = marker
        return list(writes.items())
