"""Non-canonical storage tries are never copied, because they could crash an executor or make nodes diverge."""

from random import Random

import pytest
import rlp

from primitives.hashing import keccak256
from shard.database import MemoryDatabase
from shard.engine.trie import Trie, compact
from shard.results import CopyState
from shard.transactions.rlp import encode_number
from tests.shard.sync.test_storage import Contract, fetch

WORD = encode_number(2**255)


def leaf(size, value=WORD):
    return [compact(bytes(size), is_leaf=True), value]


def extension(size, child):
    return [compact(bytes(size), is_leaf=False), child]


def branch(*children, value=b""):
    return [*children, *[b""] * (16 - len(children)), value]


def copied(top):
    """Copy a storage trie with this root node, and return the final state of the copy. Lists of 32 bytes or more become separate nodes."""
    contract = Contract(0)

    def store(item, is_inside=True):
        item = [store(one) if isinstance(one, list) else one for one in item]
        encoded = rlp.encode(item)
        if is_inside and len(encoded) < 32:
            return item
        contract.nodes[keccak256(encoded)] = encoded
        return keccak256(encoded)

    contract.root = store(top, is_inside=False)
    return fetch(contract.copy(MemoryDatabase()), contract).state


@pytest.mark.parametrize(
    "top",
    [
        leaf(64),
        branch(leaf(63), leaf(63, b"\1")),
        extension(3, branch(leaf(60), leaf(60, b"\1"))),
        extension(62, branch(branch(leaf(0, b"\1"), leaf(0, b"\2")), leaf(1, b"\1"))),
    ],
    ids=["leaf", "branch", "extension", "short nodes"],
)
def test_canonical_storage_trie_is_accepted(top):
    assert copied(top) is CopyState.DONE


@pytest.mark.parametrize(
    "top",
    [
        leaf(64, b""),
        leaf(64, rlp.encode([b"\1"])),
        leaf(64, rlp.encode(b"\1" * 33)),
        leaf(64, rlp.encode(b"\0\1")),
        leaf(64, b"\x81\1"),
        leaf(63),
        leaf(65),
        [b"\x21" + bytes(32), WORD],
        [b"\x40" + bytes(32), WORD],
        branch(leaf(63)),
        branch(leaf(63), leaf(62)),
        branch(leaf(63), leaf(63, b"\1"), value=WORD),
        extension(0, branch(leaf(63), leaf(63, b"\1"))),
        extension(3, leaf(61)),
        extension(3, extension(3, branch(leaf(57), leaf(57, b"\1")))),
        extension(64, branch(leaf(0), leaf(0, b"\1"))),
        branch(leaf(63), [b""]),
        extension(3, b"\1" * 31),
    ],
    ids=[
        "no word",
        "a list",
        "a long word",
        "a zero in front",
        "a long form",
        "a short key",
        "a long key",
        "half a nibble",
        "an unknown flag",
        "one child",
        "two lengths",
        "a branch with a value",
        "an empty path",
        "above a leaf",
        "a path in two parts",
        "below a key",
        "no node",
        "half a hash",
    ],
)
def test_non_canonical_storage_trie_is_refused(top):
    assert copied(top) is CopyState.REFUSED


def test_shared_trie_node_is_validated_at_each_depth_where_it_occurs():
    """A leaf node is valid at only one depth."""
    assert copied(branch(leaf(62), branch(leaf(62), leaf(62, b"\1")))) is CopyState.REFUSED
    assert copied(branch(leaf(62, b"\1"), extension(3, leaf(59)), leaf(59))) is CopyState.REFUSED


def test_storage_after_random_writes_and_deletes_can_always_be_copied():
    """Each copy starts from the nodes of the previous one."""
    random, contract, database, before = Random(1), Contract(0), MemoryDatabase(), None
    for _ in range(60):
        trie = Trie(contract.nodes.get, contract.root)
        for _ in range(random.randrange(1, 12)):
            slot, word = random.randrange(40), random.choice([0, 1, 2**255])
            trie.set(keccak256(slot.to_bytes(32, "big")), encode_number(word) if word else b"")
        contract.root = trie.commit(contract.nodes)
        before = contract.copy(database, before)
        assert fetch(before, contract).state is CopyState.DONE
