"""Copying a moving contract's storage: in parts, after a crash, while it changes, and from dishonest sources."""

import pytest

from primitives.errors import InvalidEncoding
from primitives.hashing import keccak256
from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT
from shard.database import MemoryDatabase
from shard.engine.trie import Trie
from shard.executor.store.schema import STATE_TABLE
from shard.executor.store.stamps import is_whole
from shard.results import CopyState
from shard.sync import storage
from shard.sync.serving import read_parts
from shard.sync.storage import StorageCopy
from shard.transactions.rlp import encode_number

CODE = bytes(range(200))
SLOTS = 3_000


class Contract:
    """A contract's code and storage on its source shard."""

    def __init__(self, slots=SLOTS, code=CODE):
        self.nodes, self.code = {keccak256(code): code}, keccak256(code)
        self.root = EMPTY_TRIE_ROOT
        self.write(range(slots))

    def write(self, slots, offset=7):
        trie = Trie(self.nodes.get, self.root)
        for slot in slots:
            trie.set(keccak256(slot.to_bytes(32, "big")), encode_number(slot + offset))
        self.root = trie.commit(self.nodes)

    def copy(self, database, before=None):
        return StorageCopy(database, self.root, self.code, before)

    def answer(self, asked, part_bytes=20_000):
        return read_parts(self.nodes.get, asked, part_bytes)


def fetch(copy, contract, steps=10_000):
    step = copy.step((), (), 2)
    waiting = list(step.wanted)
    while step.state is CopyState.UNDER_WAY and steps:
        asked = waiting.pop(0) if waiting else ()
        step = copy.step(asked, contract.answer(asked) if asked else (), 2 - len(waiting))
        waiting += step.wanted
        steps -= 1
    return step


def read(database, contract, slot):
    return Trie(lambda key: database.get(STATE_TABLE + key), contract.root).get(keccak256(slot.to_bytes(32, "big")))


def test_storage_copy_fetches_all_trie_nodes_and_is_marked_complete():
    contract, database = Contract(), MemoryDatabase()
    assert not is_whole(database, contract.root, contract.code)
    step = fetch(contract.copy(database), contract)
    assert (step.state, step.nodes) == (CopyState.DONE, len(contract.nodes))
    assert is_whole(database, contract.root, contract.code)
    assert all(read(database, contract, slot) == encode_number(slot + 7) for slot in range(SLOTS))


def test_storage_copy_resumes_after_a_crash_without_refetching_nodes():
    contract, database = Contract(), MemoryDatabase()
    assert fetch(contract.copy(database), contract, steps=5).state is CopyState.UNDER_WAY
    had = len(database.copy())
    step = fetch(contract.copy(MemoryDatabase(database.copy())), contract)
    assert step.state is CopyState.DONE
    assert had > 100
    assert step.nodes == len(contract.nodes) - had


def test_copying_updated_storage_fetches_only_changed_nodes():
    contract, database = Contract(), MemoryDatabase()
    first = contract.copy(database)
    assert fetch(first, contract).state is CopyState.DONE
    contract.write([5, 700, SLOTS + 1], offset=9)
    assert not is_whole(database, contract.root, contract.code)
    step = fetch(contract.copy(database, first), contract)
    assert step.state is CopyState.DONE
    assert step.nodes < 20
    assert read(database, contract, 700) == encode_number(709)


def test_storage_copy_fetches_the_children_of_a_trie_node_already_stored_as_contract_code():
    """Before the contract arrives, anyone can deploy code that equals a node of its storage."""
    contract, database = Contract(), MemoryDatabase()
    top = contract.nodes[contract.root]
    database.write_batch([(STATE_TABLE + contract.root, top)], sync=False)
    assert not is_whole(database, contract.root, contract.code)
    assert fetch(contract.copy(database), contract).state is CopyState.DONE
    assert all(read(database, contract, slot) for slot in range(SLOTS))


def test_storage_copy_completes_when_the_contract_code_equals_one_of_its_trie_nodes():
    contract = Contract()
    branch = next(node for node in contract.nodes.values() if len(node) == 532)
    contract.code = keccak256(branch)
    database = MemoryDatabase()
    assert fetch(contract.copy(database), contract).state is CopyState.DONE
    assert all(read(database, contract, slot) for slot in range(SLOTS))


def test_unrequested_trie_node_is_rejected_and_valid_ones_are_kept():
    contract, database = Contract(), MemoryDatabase()
    copy = contract.copy(database)
    (asked,) = copy.step((), (), 1).wanted
    honest = contract.answer(asked)
    with pytest.raises(InvalidEncoding, match="was not requested"):
        copy.step(asked, [*honest[:5], b"something else"], 1)
    assert copy.step((), (), 0).nodes == 5
    assert fetch(copy, contract).state is CopyState.DONE


def test_trie_nodes_are_requested_again_after_an_empty_response():
    copy = Contract().copy(MemoryDatabase())
    (asked,) = copy.step((), (), 1).wanted
    assert copy.step((), (), 1).wanted == (), "it is under way"
    assert copy.step(asked, (), 1).wanted == (asked,)
    copy.reset_requests()
    assert copy.step((), (), 1).wanted == (asked,)


def test_oversized_code_or_storage_is_refused(monkeypatch):
    large = Contract(10, bytes(65_537))
    assert fetch(large.copy(MemoryDatabase()), large).state is CopyState.REFUSED
    most = Contract(10, bytes(65_536))
    assert fetch(most.copy(MemoryDatabase()), most).state is CopyState.DONE
    monkeypatch.setattr(storage, "STORAGE_NODES_MAX", 1_000)
    database, contract = MemoryDatabase(), Contract()
    assert fetch(contract.copy(database), contract).state is CopyState.REFUSED
    assert len(database.copy()) <= 1_001
    assert fetch(contract.copy(database), contract).state is CopyState.REFUSED, "and a restart does not change that"
    assert len(database.copy()) <= 1_001


def test_invalid_storage_root_is_refused_without_blaming_the_peer():
    contract = Contract(0)
    contract.nodes[keccak256(b"no node")] = b"no node"
    contract.root = keccak256(b"no node")
    assert fetch(contract.copy(MemoryDatabase()), contract).state is CopyState.REFUSED


def test_contract_without_storage_or_code_needs_no_download():
    database = MemoryDatabase()
    assert is_whole(database, EMPTY_TRIE_ROOT, EMPTY_CODE_HASH)
    assert StorageCopy(database, EMPTY_TRIE_ROOT, EMPTY_CODE_HASH).step((), (), 1).state is CopyState.DONE
