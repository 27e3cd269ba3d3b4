"""The trie has the roots of py-trie, an independent implementation. Its iteration returns the greater keys, and skips other subtrees."""

import random

import pytest
import rlp
from hypothesis import given
from hypothesis import strategies as st
from trie import HexaryTrie

from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.engine.trie import MissingNodeError, Trie

KEYS = st.sets(st.binary(min_size=4, max_size=4), min_size=1, max_size=40)


def stored(keys: set[bytes]) -> tuple[dict[bytes, bytes], bytes]:
    nodes: dict[bytes, bytes] = {}
    trie = Trie(nodes.get, EMPTY_TRIE_ROOT)
    for key in sorted(keys):
        trie.set(key, b"v" * 40 + key)
    root = trie.commit(nodes)
    return nodes, root


@given(KEYS, st.binary(max_size=5))
def test_trie_iteration_returns_keys_after_the_given_key_in_order(keys: set[bytes], after: bytes) -> None:
    nodes, root = stored(keys)
    assert [key for key, _ in Trie(nodes.get, root).items(after)] == sorted(key for key in keys if key > after)


def test_iterating_from_the_last_key_reads_only_one_trie_path() -> None:
    nodes, root = stored({bytes([a, b, 0, 0]) for a in range(64) for b in range(16)})
    reads = 0

    def read(key: bytes) -> bytes | None:
        nonlocal reads
        reads += 1
        return nodes.get(key)

    assert list(Trie(read, root).items(b"\xff\xff\xff\xff")) == []
    assert reads <= 5


@pytest.mark.parametrize("seed", [*range(5), *(pytest.param(seed, marks=pytest.mark.release) for seed in range(5, 20))])
def test_inserts_updates_and_deletions_give_the_roots_and_values_of_py_trie(seed: int) -> None:
    draw = random.Random(seed)
    # Few different bytes give extensions, and short keys with short values give embedded nodes.
    size = draw.choice((2, 3, 32))
    keys = [bytes(draw.choices(b"\x00\x01\x10\x80\xa0\xff", k=size)) for _ in range(60)]
    nodes: dict[bytes, bytes] = {}
    ours = Trie(nodes.get)
    theirs = HexaryTrie({})
    for _ in range(12):
        deleted_share = draw.random()
        for key in draw.choices(keys, k=draw.randrange(40)):
            value = b"" if draw.random() < deleted_share else draw.randbytes(draw.choice((1, 5, 40)))
            ours.set(key, value)
            theirs.set(key, value)
            other = draw.choice(keys)
            assert (ours.get(other) or b"") == theirs.get(other)
        root = ours.commit(nodes)
        assert root == theirs.root_hash
        assert dict(Trie(nodes.get, root).items()) == {key: theirs.get(key) for key in keys if theirs.get(key)}
        if draw.random() < 0.7:
            ours = Trie(nodes.get, root)


def branch_with(child: bytes) -> Trie:
    encoded = rlp.encode([child, b"\x11" * 32, b"\x22" * 32, *[b""] * 14])
    return Trie({keccak256(encoded): encoded}.get, keccak256(encoded))


def test_a_missing_child_is_named() -> None:
    with pytest.raises(MissingNodeError, match=f"trie node {'11' * 32} is not stored"):
        branch_with(b"").get(b"\x10")


@pytest.mark.parametrize("child", [b"\x80", b"\x11" * 31, b"\xa0" + b"\x11" * 32])
def test_a_child_that_is_neither_a_hash_nor_a_node_is_refused(child: bytes) -> None:
    with pytest.raises(AssertionError, match="a node is a list"):
        branch_with(child).get(b"\x00")


@pytest.mark.parametrize("seed", range(5))
def test_a_trie_that_stays_loaded_or_is_partly_unloaded_writes_the_same_nodes_as_a_new_one(seed: int) -> None:
    draw = random.Random(seed)
    keys = [bytes(draw.choices(b"\x00\x01\x10\xff", k=3)) for _ in range(60)]
    nodes: dict[bytes, bytes] = {}
    kept = Trie(nodes.get)
    root = EMPTY_TRIE_ROOT
    for _ in range(20):
        new = Trie(nodes.get, root)
        for key in draw.choices(keys, k=draw.randrange(1, 20)):
            value = draw.randbytes(draw.choice((0, 1, 40)))
            kept.set(key, value)
            new.set(key, value)
        expected: dict[bytes, bytes] = {}
        written: dict[bytes, bytes] = {}
        root = new.commit(expected)
        assert (kept.commit(written), written) == (root, expected)
        nodes |= written
        nodes_max = draw.choice((1, 4, 15, 1000))
        kept.unload(nodes_max)
        assert kept.loaded <= nodes_max


def test_unloading_keeps_the_upper_levels() -> None:
    nodes, root = stored({bytes([a, 0, 0, 0]) for a in range(256)})
    reads: list[bytes] = []
    trie = Trie(lambda key: reads.append(key) or nodes[key], root)
    for _ in range(2):
        reads.clear()
        assert all(trie.get(bytes([a, 0, 0, 0])) for a in range(256))
        assert trie.loaded == 1 + 16 + 256
        trie.unload(100)
    assert len(reads) == 256
