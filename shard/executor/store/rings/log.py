"""The records of the ring log. Each logged state has one entry, which names its parent's.

Besides the words of its block, an entry repeats one word of the rings, a different one at each height. So `word_count()` consecutive
entries hold all words. That bounds a rebuild and lets pruning cut the log, without ever storing a snapshot.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

import msgspec

from shard.database import Database, Item
from shard.database.interface import prefix_end
from shard.executor.store.rings.tries import Roots, Words, word_count
from shard.executor.store.schema import RING_INDEX_TABLE, RING_LOG_TABLE

ROOT_PREFIX_BYTES = 16
"""Length of the part of a state root that the index holds. A collision would take 2**64 computed states."""
KEYS_PER_STEP_MAX = 512
"""Number of records that one step of pruning examines."""
_HEIGHT_BYTES = 8
_SIBLING_BYTES = 4


class Entry(msgspec.Struct, frozen=True, array_like=True):
    """Describes how to rebuild the trie nodes that the database lacks for one state."""

    parent: int | None
    """The sibling number of the parent's entry, or None if the parent state is whole."""
    origin: Roots
    """The rings of the nearest ancestor that is whole. They have the words that no entry names."""
    accounts: bytes
    """Root of a stored account trie that differs from this state's only in the rings. Empty if this state's own is stored."""
    roots: Roots
    words: Words


class Logged(NamedTuple):
    """An entry with its place in the log."""

    place: bytes
    """The height, followed by a sibling number that counts the states logged at that height."""
    entry: Entry

    @property
    def height(self) -> int:
        return int.from_bytes(self.place[:_HEIGHT_BYTES], "big")

    @property
    def sibling(self) -> int:
        return int.from_bytes(self.place[_HEIGHT_BYTES:], "big")


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Entry).decode


def place_of(height: int, sibling: int = 0) -> bytes:
    """Encode a place in the log, so that byte order equals the order of heights."""
    return height.to_bytes(_HEIGHT_BYTES, "big") + sibling.to_bytes(_SIBLING_BYTES, "big")


def _index_key(state_root: bytes) -> bytes:
    return RING_INDEX_TABLE + state_root[:ROOT_PREFIX_BYTES]


class RingLog:
    """Reads the ring log of one shard, and prepares writes to it."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def find(self, state_root: bytes) -> Logged | None:
        """Return a state's entry, or None if the state is whole or unknown."""
        place = self._database.get(_index_key(state_root))
        data = None if place is None else self._database.get(RING_LOG_TABLE + place)
        return None if place is None or data is None else Logged(place, _decode(data))

    def ancestry(self, newest: Logged) -> Iterator[Logged]:
        """Yield an entry and those of its ancestors, newest first, down to the first entry or the part that is pruned."""
        wanted = RING_LOG_TABLE + newest.place
        first = RING_LOG_TABLE + place_of(max(0, newest.height - word_count()))
        for key, data in self._database.iterate(first, wanted + b"\0", reverse=True):
            if key == wanted:
                logged = Logged(key[1:], _decode(data))
                yield logged
                if logged.entry.parent is None:
                    return
                wanted = RING_LOG_TABLE + place_of(logged.height - 1, logged.entry.parent)

    def append(self, height: int, state_root: bytes, entry: Entry) -> tuple[Logged, list[Item]]:
        """Give a new entry its place. Return it with the writes that store it, which must be done before the next call."""
        place = place_of(height)
        if self._database.get(RING_LOG_TABLE + place) is not None:
            key, _ = next(self._database.iterate(RING_LOG_TABLE + place, RING_LOG_TABLE + place_of(height + 1), reverse=True))
            place = place_of(height, int.from_bytes(key[-_SIBLING_BYTES:], "big") + 1)
        return Logged(place, entry), [(RING_LOG_TABLE + place, _encode(entry)), (_index_key(state_root), place)]

    def prune(self, base: int) -> Iterator[None]:
        """Delete the records that no state from height `base` on needs. Yield regularly, so that the caller can pause."""
        for records in self._batches(RING_INDEX_TABLE, prefix_end(RING_INDEX_TABLE)):
            self._database.write_batch([(key, None) for key, place in records if place < place_of(base)], sync=False)
            yield
        for records in self._batches(RING_LOG_TABLE, RING_LOG_TABLE + place_of(max(0, base - word_count()))):
            self._database.write_batch([(key, None) for key, _ in records], sync=False)
            yield

    def _batches(self, first: bytes, end: bytes) -> Iterator[list[tuple[bytes, bytes]]]:
        while records := list(islice(self._database.iterate(first, end), KEYS_PER_STEP_MAX)):
            yield records
            first = records[-1][0] + b"\0"
