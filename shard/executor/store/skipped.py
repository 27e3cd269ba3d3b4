"""Ranges of empty blocks that `shardnet dev` has skipped instead of mining them (docs/contributing/decisions/dev.md).

One record describes a range. Its blocks are derived from that record whenever they are read. A node's database has no such records.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import replace

import msgspec

from primitives.blocks import ShardBlock
from primitives.errors import InvalidEncoding
from primitives.forks import GENESIS_VERSION
from primitives.hashing import keccak256
from primitives.headers import ShardHeader, random_after
from primitives.types import ZERO_ROOT
from shard.database import Database, Item
from shard.database.interface import prefix_end
from shard.executor.store.schema import SKIPPED_TABLE, BlockLocation, StoredBlock
from shard.results import BlockResult
from shard.views import Big, big, small


def empty_body(header: bytes) -> bytes:
    """Return the SSZ encoding of the block that has this encoded header and no content."""
    return ShardBlock(header, (), ()).encode()


def _number_in(block_hash: bytes) -> int:
    return int.from_bytes(block_hash[:8], "big") ^ int.from_bytes(block_hash[-8:], "big")


def range_key(end: int) -> bytes:
    """Return the database key of the skipped range that ends just below height `end`."""
    return SKIPPED_TABLE + end.to_bytes(8, "big")


class SkippedRange(msgspec.Struct, frozen=True, array_like=True):
    """The skipped blocks between two stored ones."""

    before: BlockResult
    """The empty block just below the range. Skipped blocks copy most of its fields."""
    end: int
    """Height of the stored block just above the range."""
    interval_s: int
    base_fees: tuple[Big, ...]
    """Base fees of the first skipped blocks. The last one no longer changes, and so applies to all later blocks."""
    state_root: bytes
    """The state of all skipped blocks."""
    has_random_per_block: bool = False
    """The rule of that name when the range was skipped. If False, all its blocks have the `prev_randao` of `before`."""

    @property
    def first(self) -> int:
        return self.before.number + 1

    def hash_at(self, number: int) -> bytes:
        """Return the hash of a skipped block, or of the block before the range. The number is hidden in it, for lookups by hash."""
        if number == self.before.number:
            return self.before.hash
        digest = keccak256(self.before.hash + number.to_bytes(32, "big"))
        return digest[:24] + (int.from_bytes(digest[:8], "big") ^ number).to_bytes(8, "big")

    def place(self, number: int) -> BlockLocation:
        """Return the number, hash and timestamp of a skipped block."""
        return BlockLocation(number, self.hash_at(number), self.before.timestamp + (number - self.before.number) * self.interval_s)

    def _base_fee(self, number: int) -> Big:
        return self.base_fees[min(number - self.first, len(self.base_fees) - 1)]

    def header(self, number: int) -> ShardHeader:
        """Return a skipped block's header. It names its own hash and version (`ShardHeader.chain_hash`, `ShardHeader.version`)."""
        before = ShardHeader.decode(self.before.header)
        return replace(
            before,
            parent_hash=self.hash_at(number - 1),
            prev_randao=random_after(self.hash_at(number - 1)) if self.has_random_per_block else before.prev_randao,
            state_root=self.state_root,
            number=number,
            timestamp=self.place(number).timestamp,
            extra_data=self.hash_at(number),
            base_fee_per_gas=small(self._base_fee(number)),
            parent_beacon_block_root=ZERO_ROOT if before.version == GENESIS_VERSION else before.version.to_bytes(32, "big"),
        )

    def block(self, header: ShardHeader) -> StoredBlock:
        """Return the record of the empty block with this header, which is in the range or just above it."""
        result = msgspec.structs.replace(
            self.before,
            hash=header.chain_hash(),
            parent=header.parent_hash,
            number=header.number,
            timestamp=header.timestamp,
            header=header.encode(),
            base_fee=big(header.base_fee_per_gas),
            next_base_fee=self._base_fee(header.number + 1),
        )
        return StoredBlock(result, 0, {}, len(empty_body(result.header)))


_decode = msgspec.msgpack.Decoder(SkippedRange).decode


def is_valid_record(key: bytes, value: bytes) -> bool:
    """Return whether a database record describes a skipped range from which blocks can be derived."""
    try:
        skipped = _decode(value)
        before = ShardHeader.decode(skipped.before.header)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError, InvalidEncoding):
        return False
    return (
        (before.number, before.timestamp, before.chain_hash()) == (skipped.before.number, skipped.before.timestamp, skipped.before.hash)
        and skipped.first <= skipped.end < 2**64
        and key == range_key(skipped.end)
        and before.timestamp <= skipped.place(skipped.end).timestamp < 2**63
        and bool(skipped.base_fees)
        and len(skipped.state_root) == len(before.state_root)
    )


class SkippedRanges:
    """A shard's skipped ranges. One thread writes, and any thread may read."""

    def __init__(self, database: Database) -> None:
        self.all = tuple(_decode(value) for _, value in database.iterate(SKIPPED_TABLE, prefix_end(SKIPPED_TABLE)))
        """The ranges in ascending order."""

    def add(self, skipped: SkippedRange) -> Item:
        """Add a range above all others. Return the database write that stores it."""
        self.all += (skipped,)
        return range_key(skipped.end), msgspec.msgpack.encode(skipped)

    def _from(self, height: int) -> tuple[SkippedRange, ...]:
        ranges = self.all
        return ranges[bisect_left(ranges, height + 1, key=lambda each: each.end) :]

    def at(self, height: int) -> SkippedRange | None:
        """Return the range that contains `height`, or None."""
        return next((each for each in self._from(height)[:1] if each.first <= height), None)

    def place(self, height: int) -> BlockLocation | None:
        """Return the number, hash and timestamp of the skipped block at `height`, or None."""
        found = self.at(height)
        return None if found is None else found.place(height)

    def block(self, block_hash: bytes) -> StoredBlock | None:
        """Return the record of the skipped block with this hash, or None."""
        number = _number_in(block_hash)
        found = self.at(number)
        return None if found is None or found.hash_at(number) != block_hash else found.block(found.header(number))

    def count(self, first: int, end: int) -> int:
        """Return how many heights in [first, end) are skipped."""
        return sum(max(0, min(each.end, end) - max(each.first, first)) for each in self._from(first))

    def other_heights(self, first: int, end: int) -> Iterator[int]:
        """Yield the heights in [first, end) that are not skipped, in ascending order."""
        for each in self._from(first):
            yield from range(first, min(each.first, end))
            first = each.end
        yield from range(first, end)
