"""Trie operations on the two ring buffers, and on their accounts."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from primitives.hashing import keccak256
from shard.contracts import RINGS
from shard.engine.interface import Meter
from shard.engine.origin import HISTORY_SLOTS
from shard.engine.state.account import decode_account, encode_account
from shard.engine.trie import HASH_BYTES, Trie, expand, split_node
from shard.transactions.rlp import encode_number

Nodes = dict[bytes, bytes]
"""Trie nodes by their hash."""
Read = Callable[[bytes], bytes | None]
Roots = tuple[bytes, ...]
"""The storage roots of `RINGS`."""
Words = dict[int, bytes]
"""Ring words by their index, which counts the slots of `RINGS` in turn. A word is its RLP, or empty for zero."""

WORDS_PER_STEP_MAX = 128
"""Number of words that `apply_words` sets between two calls of its meter. They take about 3 ms."""
_ACCOUNT_KEYS = tuple(keccak256(address) for address in RINGS)


def word_count() -> int:
    """Return the number of slots of both rings. The first has a timestamp and a root for each position, and the second a hash."""
    return 3 * HISTORY_SLOTS


def _locate(index: int) -> tuple[int, bytes]:
    """Return the ring and the trie key of a word."""
    ring, slot = divmod(index, 2 * HISTORY_SLOTS)
    return ring, keccak256(slot.to_bytes(32, "big"))


def index_of(ring: int, slot: int) -> int | None:
    """Return the index of a ring's slot, or None if the slot lies outside the ring."""
    index = 2 * HISTORY_SLOTS * ring + slot
    return index if slot < 2 * HISTORY_SLOTS and index < word_count() else None


def index_words(written: Mapping[tuple[bytes, int], int]) -> Words | None:
    """Convert a block's writes, keyed by (address, slot), to `Words`. Return None if a slot lies outside its ring."""
    words: Words = {}
    for (address, slot), word in written.items():
        index = index_of(RINGS.index(address), slot)
        if index is None:
            return None
        words[index] = encode_number(word) if word else b""
    return words


def overlay(nodes: Mapping[bytes, bytes], read: Read) -> Read:
    """Return a function that looks for a node in `nodes` before it calls `read`."""
    return lambda key: nodes.get(key) or read(key)


def read_word(read: Read, roots: Roots, index: int) -> bytes:
    """Return one word of the rings at `roots`."""
    ring, key = _locate(index)
    return Trie(read, roots[ring]).get(key) or b""


def read_slot(read: Read, root: bytes, slot: int) -> bytes:
    """Return the word in any slot of the storage trie at `root`."""
    return Trie(read, root).get(keccak256(slot.to_bytes(32, "big"))) or b""


def apply_words(read: Read, roots: Roots, words: Words, nodes: Nodes, meter: Meter = lambda: None) -> Roots:
    """Set words in the rings at `roots`, and return the new roots. The new trie nodes are added to `nodes`."""
    changes: list[list[tuple[bytes, bytes]]] = [[] for _ in RINGS]
    for count, (index, word) in enumerate(words.items()):
        if count % WORDS_PER_STEP_MAX == 0:
            meter()
        ring, key = _locate(index)
        changes[ring].append((key, word))
    changed = list(roots)
    for ring, pairs in enumerate(changes):
        pairs.sort()  # Each step then changes another part of the trie, and few nodes are hashed twice.
        for first in range(0, len(pairs), WORDS_PER_STEP_MAX):
            meter()
            trie = Trie(overlay(nodes, read), changed[ring])
            for key, word in pairs[first : first + WORDS_PER_STEP_MAX]:
                trie.set(key, word)
            changed[ring] = trie.commit(nodes)
    return tuple(changed)


def find_rings(read: Read, state_root: bytes) -> tuple[Roots, Nodes]:
    """Return the storage roots of the rings that exist in a state, and the account trie's nodes on the paths to them."""
    paths: Nodes = {}

    def record(key: bytes) -> bytes | None:
        node = read(key)
        if node is not None:
            paths[key] = node
        return node

    trie = Trie(record, state_root)
    roots = tuple(decode_account(account).storage_root for key in _ACCOUNT_KEYS if (account := trie.get(key)))
    return roots, paths


def replace_rings(read: Read, state_root: bytes, roots: Roots) -> tuple[bytes, Nodes]:
    """Give the rings of a state other storage roots. Return the new state root, and the new nodes of the account trie."""
    trie = Trie(read, state_root)
    for key, root in zip(_ACCOUNT_KEYS, roots, strict=True):
        account = trie.get(key)
        assert account is not None, "a logged state has both rings"
        trie.set(key, encode_account(decode_account(account).with_storage(root)))
    nodes: Nodes = {}
    return trie.commit(nodes), nodes


def children(node: bytes) -> list[bytes]:
    """Return the hashes by which a node refers to other nodes of its trie. An embedded child is too short to hold one."""
    items = split_node(node)
    if len(items) == 2:
        items = [] if expand(items[0])[1] else items[1:]
    return [item for item in items[:16] if len(item) == HASH_BYTES]
