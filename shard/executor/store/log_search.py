"""Finds the transactions that may match a log filter, at a cost that follows the filter's rarest condition.

A token's address and the topic `Transfer` may occur in every transaction of a block, while a holder's address occurs in few. So index
entries stay packed, and only the shortest are unpacked. The conditions may hold in different logs of a transaction, so callers still
match each log.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Generator, Sequence

from shard.database import Database
from shard.engine.interface import Meter
from shard.executor.store.index import PLACE_BYTES, Constraint, entry_key, packed_occurrences, unpack

FEW_TRANSACTIONS = 4
"""Up to this many transactions of a block are quicker to read than to check against another condition's index entry."""
FEW_VALUES = 16
"""Within one block, only conditions with up to this many values are looked up in the index."""
_READ_COST_BYTES = 256
"""One database read, or one binary search, takes about as long as unpacking this many bytes."""


def places(database: Database, constraints: Sequence[Constraint], first: int, last: int, meter: Meter) -> list[tuple[int, tuple[int, ...]]]:
    """Return (block height, transaction indices) for the blocks from `first` to `last`. `constraints` must not be empty."""
    rarest = _rarest([_Reader(database, constraint, first, last) for constraint in reversed(constraints)], meter)
    others = [constraint for constraint in constraints if constraint is not rarest.constraint]
    found = []
    for height, entries in sorted(rarest.entries.items()):
        meter()
        if at := _narrowed(database, entries, others, height):
            found.append((height, at))
    return found


def places_in(database: Database, constraints: Sequence[Constraint], height: int) -> tuple[int, ...] | None:
    """Return the transaction indices for one block, or None if no condition is suitable for the index."""
    shortest: tuple[Constraint, list[bytes]] | None = None
    for constraint in reversed(constraints):
        if len(constraint[1]) <= FEW_VALUES:
            entries = _entries(database, constraint, height)
            if shortest is None or _count(entries) < _count(shortest[1]):
                shortest = constraint, entries
            if _count(entries) <= FEW_TRANSACTIONS:
                break
    if shortest is None:
        return None
    return _narrowed(database, shortest[1], [constraint for constraint in constraints if constraint is not shortest[0]], height)


class _Reader:
    """Collects the packed index entries of one condition by height, one database read at a time."""

    def __init__(self, database: Database, constraint: Constraint, first: int, last: int) -> None:
        self.constraint = constraint
        self.entries = defaultdict[int, list[bytes]](list)
        self.cost_bytes = 0
        self.reads = self._reads(database, first, last)

    def _reads(self, database: Database, first: int, last: int) -> Generator[int, None, None]:
        """Yield the size of each entry as it is read, and 0 between two values."""
        kind, values = self.constraint
        for position, value in enumerate(sorted(values)):
            if position:
                yield 0
            for height, packed in packed_occurrences(database, kind, value, first, last):
                self.entries[height].append(packed)
                yield len(packed)


def _rarest(readers: Sequence[_Reader], meter: Meter) -> _Reader:
    """Advance whichever reader has cost the least so far, and return the first that ends."""
    try:
        while True:
            meter()
            reader = min(readers, key=lambda each: each.cost_bytes)
            size = next(reader.reads, None)
            if size is None:
                return reader
            reader.cost_bytes += _READ_COST_BYTES + size
    finally:
        for reader in readers:
            reader.reads.close()  # An open iterator keeps the database from deleting files.


def _entries(database: Database, constraint: Constraint, height: int) -> list[bytes]:
    kind, values = constraint
    return [packed for value in values if (packed := database.get(entry_key(kind, value, height))) is not None]


def _count(entries: Sequence[bytes]) -> int:
    return sum(map(len, entries)) // PLACE_BYTES


def _narrowed(database: Database, entries: Sequence[bytes], others: Sequence[Constraint], height: int) -> tuple[int, ...]:
    """Return the transaction indices of a block's `entries`, ascending. If there are many, drop those that fail another condition."""
    at = set[int]().union(*map(unpack, entries))
    for constraint in others:
        if len(at) > FEW_TRANSACTIONS and len(constraint[1]) <= FEW_VALUES:
            at = set[int]().union(*(_among(at, packed) for packed in _entries(database, constraint, height)))
    return tuple(sorted(at))


def _among(wanted: set[int], packed: bytes) -> set[int]:
    """Return the indices in `wanted` that a packed entry lists."""
    if len(wanted) * _READ_COST_BYTES > len(packed):
        return wanted.intersection(unpack(packed))
    starts = range(0, len(packed), PLACE_BYTES)

    def is_listed(place: bytes) -> bool:
        position = bisect_left(starts, place, key=lambda start: packed[start : start + PLACE_BYTES])
        return packed.startswith(place, position * PLACE_BYTES)

    return {place for place in wanted if is_listed(place.to_bytes(PLACE_BYTES, "big"))}
