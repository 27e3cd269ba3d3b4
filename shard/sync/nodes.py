"""What a state consists of: trie nodes and code by hash, each of which names what is below it."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum

import rlp

from primitives.errors import EncodingReason, InvalidEncoding
from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.engine.trie import expand

EMPTY_CODE_HASH = keccak256(b"")
_PLAIN_END = b"\xa0" + EMPTY_TRIE_ROOT + b"\xa0" + EMPTY_CODE_HASH
"""How the leaf of an account without code and storage ends. Most leaves do, and need no decoding."""
_LENGTH_BYTES = 3
NODE_BYTES_MAX = 532
"""A trie node with 16 hashes below it. Code may be longer, and whoever deploys it decides what it looks like."""


class Kind(IntEnum):
    """What is stored under a hash."""

    ACCOUNTS = 0
    """A node of the trie of accounts."""
    STORAGE = 1
    """A node of an account's storage."""
    CODE = 2


Part = tuple[int, bytes]
"""A `Kind` and a hash: one node or code."""


def parts_below(kind: int, data: bytes) -> list[Part]:
    """What a node refers to, in the order of the keys. `data` is what its hash stands for.

    Raises:
        InvalidEncoding: it is no trie node; then whoever finalized the state made it so.
    """
    if kind == Kind.CODE or (kind == Kind.ACCOUNTS and data.endswith(_PLAIN_END)):
        return []
    if len(data) > NODE_BYTES_MAX:
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"a trie node of {len(data)} bytes, at most {NODE_BYTES_MAX}")
    found: list[Part] = []
    try:
        _collect(kind, rlp.decode(data), found)
    except (rlp.exceptions.RLPException, ValueError, TypeError, IndexError) as error:
        raise InvalidEncoding(EncodingReason.MALFORMED, f"not a trie node: {error}") from error
    return found


def _collect(kind: int, item: Sequence[bytes | list[bytes]], found: list[Part]) -> None:
    if len(item) == 17:
        if item[16] != b"":
            raise ValueError("a branch with a value, although all keys have one length")
        for child in item[:16]:
            if child:
                _refer(kind, child, found)
        return
    path, value = item
    if not expand(bytes(path))[1]:  # type: ignore[arg-type]
        if isinstance(value, list) and len(value) != 17:
            raise ValueError("an extension above no branch")
        _refer(kind, value, found)
    elif not isinstance(value, bytes):
        raise ValueError("a leaf without a value")
    elif kind == Kind.ACCOUNTS:
        _, _, storage_root, code_hash = rlp.decode(value)
        if storage_root != EMPTY_TRIE_ROOT:
            found.append(_part(Kind.STORAGE, storage_root))
        if code_hash != EMPTY_CODE_HASH:
            found.append(_part(Kind.CODE, code_hash))


def _refer(kind: int, child: bytes | list[bytes], found: list[Part]) -> None:
    """A child is named by its hash, or is here itself where that is shorter."""
    if isinstance(child, bytes):
        found.append(_part(kind, child))
    else:
        _collect(kind, child, found)


def _part(kind: int, key: bytes) -> Part:
    if len(key) != 32:
        raise ValueError(f"a hash of {len(key)} bytes")
    return int(kind), key


def join(nodes: Sequence[bytes]) -> bytes:
    """Nodes as they travel: the length of each, in three bytes, before it."""
    return b"".join([len(node).to_bytes(_LENGTH_BYTES, "big") + node for node in nodes])


def split(joined: bytes) -> list[bytes]:
    """The nodes of `join`.

    Raises:
        InvalidEncoding: the last one is cut short.
    """
    nodes, at = [], 0
    while at < len(joined):
        first = at + _LENGTH_BYTES
        at = first + int.from_bytes(joined[at:first], "big")
        nodes.append(joined[first:at])
    if at != len(joined):
        raise InvalidEncoding(EncodingReason.MALFORMED, "the last node is cut short")
    return nodes
