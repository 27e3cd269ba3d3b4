"""Checks that a storage trie from another shard is in canonical form, as an honest shard would write it.

A corrupted shard can build other tries whose hashes still match. Reading or changing one could crash the executor, or lead nodes to
different states. So an imported trie must be the one canonical trie of its contents.
"""

from __future__ import annotations

import rlp

from primitives.errors import EncodingReason, InvalidEncoding
from shard.engine.trie import compact, expand
from shard.sync.nodes import NODE_BYTES_MAX
from shard.transactions.rlp import encode_number

KEY_NIBBLES = 64
WORD_BYTES = 32
HASHED_BYTES = 32
"""A trie node of at least this size is referenced by its hash. A shorter one is embedded in its parent."""
ROOT = 0
"""Position of a trie's root. Positions are encoded as 2 * depth in nibbles, plus 1 for a node directly below an extension node."""
Item = bytes | list["Item"]


def nodes_below(data: bytes, place: int) -> list[tuple[bytes, int]]:
    """Return (hash, position) for each child of the storage trie node `data`, which is at position `place`. See `ROOT` for positions.

    Children come in key order, and embedded ones are omitted. Raise `InvalidEncoding` if the node's encoding is not canonical.
    """
    if len(data) > NODE_BYTES_MAX:
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"a trie node has {len(data)} bytes, but the limit is {NODE_BYTES_MAX}")
    found: list[tuple[bytes, int]] = []
    try:
        _collect(rlp.decode(data), place, found)
    except (rlp.exceptions.RLPException, ValueError, TypeError, IndexError, RecursionError) as error:
        raise InvalidEncoding(EncodingReason.MALFORMED, f"invalid storage trie node: {error}") from error
    return found


def _collect(item: Item, place: int, found: list[tuple[bytes, int]]) -> None:
    depth, is_below_extension = divmod(place, 2)
    if len(item) == 17:
        children = [child for child in item[:16] if child != b""]
        if item[16] != b"" or len(children) < 2 or depth == KEY_NIBBLES:
            raise ValueError("a branch node has a value, has only one child, or is too deep")
        for child in children:
            _refer(child, 2 * (depth + 1), found)  # type: ignore[arg-type]
        return
    written, value = item
    path, is_leaf = expand(written)  # type: ignore[arg-type]
    depth += len(path)
    if is_below_extension or compact(path, is_leaf=is_leaf) != written:
        raise ValueError("a trie path is not canonically encoded")
    if not is_leaf:
        if not path or depth >= KEY_NIBBLES:
            raise ValueError("an extension node's path is empty or too long")
        _refer(value, 2 * depth + 1, found)  # type: ignore[arg-type]
    elif depth != KEY_NIBBLES or not _is_word(value):  # type: ignore[arg-type]
        raise ValueError("a leaf node has the wrong key length, or an invalid value")


def _refer(child: Item, place: int, found: list[tuple[bytes, int]]) -> None:
    if isinstance(child, list):
        if len(rlp.encode(child)) >= HASHED_BYTES:
            raise ValueError("an embedded trie node is too long")
        _collect(child, place, found)
    elif len(child) == HASHED_BYTES:
        found.append((child, place))
    else:
        raise ValueError(f"a child hash has {len(child)} bytes instead of 32")


def _is_word(value: Item) -> bool:
    """Return whether `value` is the canonical RLP of a nonzero storage word. Zeros are never stored."""
    if not isinstance(value, bytes):
        return False
    word = rlp.decode(value)
    return isinstance(word, bytes) and 0 < len(word) <= WORD_BYTES and encode_number(int.from_bytes(word, "big")) == value
