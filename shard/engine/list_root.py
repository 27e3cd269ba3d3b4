"""Trie roots of a block's transactions and transaction receipts.

A list is a Merkle Patricia trie from RLP(index) to item (yellow paper, appendix D). All items are known in advance, so each node is built
once, from the leaves up.
"""

from __future__ import annotations

import functools
from bisect import bisect_left
from collections.abc import Sequence

from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.engine.trie import Nibbles, compact, shared_length, to_nibbles
from shard.transactions.rlp import encode_list, encode_number, encode_text

_HASH_BYTES = 32
"""Size of a trie node's hash. A node whose RLP is shorter than this is embedded in its parent instead."""
_NO_CHILD = b"\x80"
_ONE_BYTE_KEYS = 128
"""Number of list indices (0 to 127) whose RLP encoding is one byte. Index 0 encodes as 0x80, so in the trie it sorts after 127."""
_LEAF_PREFIXES_MAX = 4096


def list_root(values: Sequence[bytes]) -> bytes:
    """Return the root of the trie that maps RLP(index) to each value. Different lists have different roots."""
    if not values:
        return EMPTY_TRIE_ROOT
    in_key_order = [*values[1:_ONE_BYTE_KEYS], values[0], *values[_ONE_BYTE_KEYS:]]
    paths = _paths(1 << len(values).bit_length())
    if len(values) < _ONE_BYTE_KEYS:
        paths = [*paths[: len(values) - 1], to_nibbles(encode_number(0))]
    return keccak256(_node(paths, in_key_order, 0, len(values), 0))


@functools.lru_cache(maxsize=2)
def _paths(count: int) -> list[Nibbles]:
    """Return the trie keys RLP(index) for indices 0 to `max(count, 128) - 1`, as nibbles and in trie order."""
    indices = [*range(1, _ONE_BYTE_KEYS), 0, *range(_ONE_BYTE_KEYS, count)]
    return [to_nibbles(encode_number(index)) for index in indices]


def _node(paths: list[Nibbles], values: list[bytes], first: int, end: int, depth: int) -> bytes:
    """Return the RLP of the trie node that covers the items in [first, end), whose paths share `depth` nibbles."""
    path = paths[first]
    last = paths[end - 1]
    if end - first == 1:
        return _leaf(path[depth:], values[first])
    shared = depth + shared_length(path[depth:], last[depth:])
    below = shared + 1
    # Later keys are never shorter, so if the last one ends directly below this node, all do.
    are_leaves = len(last) == below
    children = [_NO_CHILD] * 17
    at = first
    while at < end:
        nibble = paths[at][shared]
        if are_leaves:
            after = at + 1
            child = _leaf(b"", values[at])
        else:
            after = bisect_left(paths, path[:shared] + bytes((nibble + 1,)), at, end)
            child = _node(paths, values, at, after, below)
        children[nibble] = _reference(child)
        at = after
    branch = encode_list(b"".join(children))
    if shared == depth:
        return branch
    return encode_list(encode_text(compact(path[depth:shared], is_leaf=False)) + _reference(branch))


def _reference(encoded: bytes) -> bytes:
    """Return a child node as its parent stores it: embedded if it is short, and otherwise as its hash."""
    return encoded if len(encoded) < _HASH_BYTES else b"\xa0" + keccak256(encoded)


def _leaf(path: Nibbles, value: bytes) -> bytes:
    size = len(value)
    return _leaf_prefix(path, size) + value if size > 1 else encode_list(encode_text(compact(path, is_leaf=True)) + encode_text(value))


@functools.lru_cache(_LEAF_PREFIXES_MAX)
def _leaf_prefix(path: Nibbles, size: int) -> bytes:
    """Return a trie leaf's RLP encoding up to the start of its value. `size` is the value's length and must exceed 1."""
    zeros = bytes(size)
    leaf = encode_list(encode_text(compact(path, is_leaf=True)) + encode_text(zeros))
    return leaf[: len(leaf) - size]
