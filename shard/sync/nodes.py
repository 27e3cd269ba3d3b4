"""Encodes and inspects the trie nodes and contract code that state sync transfers."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum

import rlp

from primitives.errors import EncodingReason, InvalidEncoding
from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT
from shard.engine.trie import expand

_PLAIN_END = b"\xa0" + EMPTY_TRIE_ROOT + b"\xa0" + EMPTY_CODE_HASH
"""Byte suffix of the trie leaf of an account without code or storage. Such a leaf has no children to download, so it is not decoded."""
_LENGTH_BYTES = 3
NODE_BYTES_MAX = 532
"""Size of the largest trie node, a branch with 16 hashes. Longer data cannot be a trie node, so it is rejected without parsing."""


class Kind(IntEnum):
    """The kind of data stored under a hash."""

    ACCOUNTS = 0
    STORAGE = 1
    CODE = 2


Part = tuple[int, bytes]
"""A reference to one trie node or contract code: (`Kind`, hash)."""


def parts_below(kind: int, data: bytes) -> list[Part]:
    """Return the (kind, hash) of each child of the trie node `data`, in key order. A child is another trie node or contract code.

    Raises:
        InvalidEncoding: `data` is not a trie node. The peer is not at fault: the hash matched, so the finalized state is corrupt.
    """
    if kind == Kind.CODE or (kind == Kind.ACCOUNTS and data.endswith(_PLAIN_END)):
        return []
    if len(data) > NODE_BYTES_MAX:
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"a trie node has {len(data)} bytes, but the limit is {NODE_BYTES_MAX}")
    found: list[Part] = []
    try:
        _collect(kind, rlp.decode(data), found)
    except (rlp.exceptions.RLPException, ValueError, TypeError, IndexError) as error:
        raise InvalidEncoding(EncodingReason.MALFORMED, f"not a trie node: {error}") from error
    return found


def _collect(kind: int, item: Sequence[bytes | list[bytes]], found: list[Part]) -> None:
    if len(item) == 17:
        if item[16] != b"":
            raise ValueError("a branch node has a value, which only leaf nodes may have")
        for child in item[:16]:
            if child:
                _refer(kind, child, found)
        return
    path, value = item
    if not expand(bytes(path))[1]:  # type: ignore[arg-type]
        if isinstance(value, list) and len(value) != 17:
            raise ValueError("an extension node does not lead to a branch")
        _refer(kind, value, found)
    elif not isinstance(value, bytes):
        raise ValueError("a leaf node has no value")
    elif kind == Kind.ACCOUNTS:
        _, _, storage_root, code_hash = rlp.decode(value)
        if storage_root != EMPTY_TRIE_ROOT:
            found.append(_part(Kind.STORAGE, storage_root))
        if code_hash != EMPTY_CODE_HASH:
            found.append(_part(Kind.CODE, code_hash))


def _refer(kind: int, child: bytes | list[bytes], found: list[Part]) -> None:
    """Add the hash of a child trie node to `found`. If the child is embedded in its parent, add the hashes that it contains."""
    if isinstance(child, bytes):
        found.append(_part(kind, child))
    else:
        _collect(kind, child, found)


def _part(kind: int, key: bytes) -> Part:
    if len(key) != 32:
        raise ValueError(f"a child hash has {len(key)} bytes instead of 32")
    return int(kind), key


def join(nodes: Sequence[bytes]) -> bytes:
    """Encode nodes for the wire, each prefixed with its length in three bytes."""
    return b"".join([len(node).to_bytes(_LENGTH_BYTES, "big") + node for node in nodes])


def split(joined: bytes) -> list[bytes]:
    """Decode a sequence of length-prefixed nodes. Raise `InvalidEncoding` if the last one is truncated."""
    nodes = []
    at = 0
    while at < len(joined):
        first = at + _LENGTH_BYTES
        at = first + int.from_bytes(joined[at:first], "big")
        nodes.append(joined[first:at])
    if at != len(joined):
        raise InvalidEncoding(EncodingReason.MALFORMED, "the last trie node is truncated")
    return nodes
