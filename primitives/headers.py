"""Shard headers: Ethereum headers of the Prague fork, encoded and hashed the standard way (EIP-7685 and before)."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Sequence
from dataclasses import dataclass
from operator import attrgetter

from primitives.blocks import HEADER_BYTES_MAX, ExtraData
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.hashing import keccak256
from primitives.types import Root

_INTEGERS = {"difficulty", "number", "gas_limit", "gas_used", "timestamp", "base_fee_per_gas", "blob_gas_used", "excess_blob_gas"}
_SIZES = {
    "parent_hash": 32,
    "uncles_hash": 32,
    "coinbase": 20,
    "state_root": 32,
    "transactions_root": 32,
    "receipts_root": 32,
    "logs_bloom": 256,
    "prev_randao": 32,
    "nonce": 8,
    "withdrawals_root": 32,
    "parent_beacon_block_root": 32,
    "requests_hash": 32,
}
EMPTY_UNCLES_HASH = keccak256(b"\xc0")
EMPTY_TRIE_ROOT = keccak256(b"\x80")
EMPTY_CODE_HASH = keccak256(b"")
HEADER_CACHE_ENTRIES_MAX = 1024
"""Size of the caches of decoded headers, extra data and hashes. Recent headers are decoded and hashed many times."""
ENCODED_HEADERS_MAX = 16
"""Size of the cache of encodings. A new header is encoded for its block, its hash and its record."""
_SHORT_MAX = 55
"""Longest RLP payload, in bytes, whose length fits into the prefix byte itself."""
_SHORT_PREFIXES = [bytes([0x80 + size]) for size in range(_SHORT_MAX + 1)]


@dataclass(frozen=True, slots=True)
class ShardHeader:
    """Header of a shard block. The fields are in RLP order and have the names of Ethereum's execution specifications."""

    parent_hash: bytes
    uncles_hash: bytes
    coinbase: bytes
    state_root: bytes
    transactions_root: bytes
    receipts_root: bytes
    logs_bloom: bytes
    difficulty: int
    number: int
    gas_limit: int
    gas_used: int
    timestamp: int
    """Unix time in seconds. It may equal the parent's (docs/reference/protocol/shards.md#shard-blocks)."""
    extra_data: bytes
    """Encoded `primitives.blocks.ExtraData`. Empty in the genesis block."""
    prev_randao: bytes
    nonce: bytes
    base_fee_per_gas: int
    withdrawals_root: bytes
    blob_gas_used: int
    excess_blob_gas: int
    parent_beacon_block_root: bytes
    """Root of the beacon block that this block references."""
    requests_hash: bytes
    """Hash of the shard's running totals of wei sent, received and burned (`Summary`). Ethereum uses this field for EIP-7685 requests."""

    def encode(self) -> bytes:
        return _encode(self)

    @classmethod
    def decode(cls, data: bytes) -> ShardHeader:
        """Decode a header.

        Raises:
            InvalidEncoding: `data` is not the canonical RLP of 21 fields of the right sizes.
        """
        if len(data) > HEADER_BYTES_MAX:
            raise InvalidEncoding(EncodingReason.TOO_LARGE, f"the header has {len(data)} bytes, but the limit is {HEADER_BYTES_MAX}")
        return _decode(bytes(data))

    @classmethod
    def _of_items(cls, items: Sequence[bytes]) -> ShardHeader:
        if len(items) != len(_NAMES):
            raise InvalidEncoding(EncodingReason.MALFORMED, f"the header has {len(items)} fields instead of {len(_NAMES)}")
        values: list[bytes | int] = []
        for name, item in zip(_NAMES, items, strict=True):
            if name in _INTEGERS:
                if item[:1] == b"\0" or len(item) > 32:
                    raise InvalidEncoding(EncodingReason.NOT_CANONICAL, f"header field {name} has a leading zero or exceeds 32 bytes")
                values.append(int.from_bytes(item, "big"))
            else:
                if len(item) != _SIZES.get(name, len(item)) or len(item) > 256:
                    raise InvalidEncoding(EncodingReason.MALFORMED, f"header field {name} has an invalid length ({len(item)} bytes)")
                values.append(bytes(item))
        return cls(*values)  # type: ignore[arg-type]

    def hash(self) -> Root:
        """Return the block hash: the keccak hash of the RLP, which the committee votes on."""
        return _hash(self)

    def chain_hash(self) -> Root:
        """Return the hash that this block's children use as their parent hash. Normally this is the block's own hash.

        In `shardnet dev`, the genesis block of a forked shard has the forked block's hash, and a skipped block has a derived one.
        """
        return Root(self.extra_data) if self._names_own_hash else _hash(self)

    @property
    def _names_own_hash(self) -> bool:
        return len(self.extra_data) == 32 and self.parent_beacon_block_root.startswith(bytes(31))

    @property
    def version(self) -> int:
        """The block version (`primitives.forks`), which is always a known one. `extra` has the unchecked byte.

        It is the first version if the header has no consensus fields, as in a genesis block, or names an unknown version, which only a
        corrupted committee can finalize. A block that `shardnet dev` has skipped has its version in place of a beacon block's root.
        """
        if len(self.extra_data) == ExtraData.encoded_bytes_max:
            named = self.extra_data[0]
        else:
            named = self.parent_beacon_block_root[-1] if self._names_own_hash else GENESIS_VERSION
        return named if named in UPGRADES else GENESIS_VERSION

    def extra(self) -> ExtraData:
        """Decode the consensus fields in `extra_data`.

        Raises:
            InvalidEncoding: `extra_data` is not an `ExtraData`.
        """
        return _extra(self.extra_data)


@functools.lru_cache(ENCODED_HEADERS_MAX)
def _encode(header: ShardHeader) -> bytes:
    values = _values_of(header)
    return _encode_list([each.to_bytes((each.bit_length() + 7) // 8, "big") if isinstance(each, int) else each for each in values])


@functools.lru_cache(HEADER_CACHE_ENTRIES_MAX)
def _extra(data: bytes) -> ExtraData:
    return ExtraData.decode(data)


@functools.lru_cache(HEADER_CACHE_ENTRIES_MAX)
def _decode(data: bytes) -> ShardHeader:
    return ShardHeader._of_items(_decode_list(data))


@functools.lru_cache(HEADER_CACHE_ENTRIES_MAX)
def _hash(header: ShardHeader) -> Root:
    return keccak256(header.encode())


def _encode_string(value: bytes) -> bytes:
    size = len(value)
    if size == 1 and value[0] < 0x80:
        return value
    return (_SHORT_PREFIXES[size] if size <= _SHORT_MAX else _length(size, 0x80)) + value


def _encode_list(values: Sequence[bytes]) -> bytes:
    payload = b"".join([_encode_string(value) for value in values])
    return _length(len(payload), 0xC0) + payload


def _length(length: int, base: int) -> bytes:
    if length <= _SHORT_MAX:
        return bytes([base + length])
    size = (length.bit_length() + 7) // 8
    return bytes([base + _SHORT_MAX + size]) + length.to_bytes(size, "big")


def _decode_list(data: bytes) -> list[bytes]:
    """Decode a flat RLP list of byte strings, rejecting non-canonical encodings."""
    start, end = _span(data, 0, 0xC0)
    if end != len(data):
        raise InvalidEncoding(EncodingReason.MALFORMED, "the header's length differs from the length in its RLP prefix")
    items = []
    while start < end:
        if data[start] < 0x80:
            items.append(data[start : start + 1])
            start += 1
            continue
        first, start = _span(data, start, 0x80)
        if start > end:
            raise InvalidEncoding(EncodingReason.MALFORMED, "a header field extends beyond the end of the data")
        items.append(data[first:start])
        if start == first + 1 and data[first] < 0x80:
            raise InvalidEncoding(EncodingReason.NOT_CANONICAL, "a one-byte header field has a needless RLP prefix")
    return items


def _span(data: bytes, at: int, base: int) -> tuple[int, int]:
    """Return the start and end of the payload of the RLP item at offset `at`. `base` is 0x80 for a string, or 0xC0 for a list."""
    prefix = data[at] - base if at < len(data) else -1
    if not 0 <= prefix < 0x40:
        raise InvalidEncoding(EncodingReason.MALFORMED, "the header is not a flat RLP list of byte strings")
    if prefix <= _SHORT_MAX:
        return at + 1, at + 1 + prefix
    size = prefix - _SHORT_MAX
    length = int.from_bytes(data[at + 1 : at + 1 + size], "big")
    if length <= _SHORT_MAX or data[at + 1] == 0:
        raise InvalidEncoding(EncodingReason.NOT_CANONICAL, "an RLP length in the header is not in its shortest form")
    return at + 1 + size, at + 1 + size + length


_NAMES = tuple(f.name for f in dataclasses.fields(ShardHeader))
_values_of = attrgetter(*_NAMES)


def random_after(parent_hash: bytes) -> bytes:
    """Return the `prev_randao` of a block with this parent, under `Rules.has_random_per_block`."""
    return keccak256(parent_hash)
