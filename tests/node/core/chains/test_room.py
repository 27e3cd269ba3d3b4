"""A full tree of unfinalized blocks makes room for those that consensus needs, and for no others."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from consensus.simplex.events import BlockInfo
from node.core.chains import tree as tree_module
from node.core.chains.room import NeededBlocks, Room
from node.core.chains.tree import BlockEntry, BlockTree, Status
from node.core.records import body_key

HELD = 4
VIEW = 100
UNKNOWN = 999


def root(number):
    return number.to_bytes(32, "big")


def block(number, parent=UNKNOWN, height=None, status=Status.UNCHECKED, size=1, **fields):
    info = BlockInfo(root(number), root(parent), number if height is None else height, 1, 0, 0, is_boundary=False)
    return BlockEntry(info, bytes([number]) * size, status, "outcome" if status is Status.VALID else None, **fields)


class Store:
    """A tree and its room, over a store whose writes become visible at the end of a turn."""

    def __init__(self):
        self.disk = {}
        self.writes = {}
        self.needs = NeededBlocks(None, (), (), VIEW)
        self.tree = BlockTree(block(0, status=Status.VALID))
        context = SimpleNamespace(read=self.disk.get, persist=self._persist, observe=lambda *_, **__: None)
        self.room = Room(context, 0, self.tree, lambda: self.needs, lambda height: height > 16)

    def _persist(self, key, value, durable):
        self.writes[key] = value

    def end_turn(self):
        self.disk.update(self.writes)
        self.room.release_written()

    def grow(self, last):
        """Add the notarized blocks 1 to `last`, each on top of the one before."""
        for number in range(1, last + 1):
            self.needs = replace(self.needs, notarized=[root(number)])
            assert self.room.add(block(number, number - 1, status=Status.VALID))

    def loaded(self):
        return [entry.info.root[-1] for entry in self.tree.loaded()]


@pytest.fixture
def store(monkeypatch):
    monkeypatch.setattr(tree_module, "BLOCKS_HELD_MAX", HELD)
    monkeypatch.setattr(tree_module, "BLOCK_BYTES_HELD_MAX", 100)
    return Store()


@pytest.mark.parametrize("status", [Status.INVALID, Status.UNCHECKED, Status.QUEUED, Status.VALID])
def test_block_that_consensus_does_not_need_is_evicted(store, status):
    for number in range(1, HELD + 1):
        assert store.room.add(block(number, height=2**200, status=status))
    assert store.room.add(block(9))
    assert store.loaded() == [2, 3, 4, 9]
    assert (len(store.tree), store.writes) == (HELD, {})


def test_invalid_block_is_evicted_first_at_the_byte_limit(store):
    assert store.room.add(block(1, size=50))
    assert store.room.add(block(2, status=Status.INVALID, size=50))
    assert store.room.add(block(3))
    assert store.loaded() == [1, 3]


@pytest.mark.parametrize(("status", "certified"), [(Status.EXECUTING, False), (Status.UNCHECKED, True)])
def test_executing_or_certified_block_does_not_yield_to_one_that_can_wait(store, status, certified):
    for number in range(1, HELD + 1):
        assert store.room.add(block(number, status=status, certified=certified))
    assert not store.room.add(block(9))
    assert store.loaded() == [1, 2, 3, 4]
    assert store.room.add(block(9), is_urgent=True)
    assert (store.loaded(), len(store.tree)) == ([2, 3, 4, 9], HELD + 1)


def test_notarized_branch_outgrows_the_memory_and_stays_readable(store):
    store.grow(10)
    assert store.loaded() == [7, 8, 9, 10]
    path, missing = store.tree.path(root(10))
    assert missing is None
    expected = [(bytes([number]), "outcome") for number in range(1, 11)]
    assert [(entry.data, entry.outcome) for entry in path] == expected, "before the write is visible"
    store.end_turn()
    assert [(entry.data, entry.outcome) for entry in path] == expected
    store.disk[body_key(0, root(1))] = b"from the disk"
    assert path[0].data == b"from the disk"


def test_unloaded_block_keeps_its_body_as_the_final_head(store):
    store.grow(10)
    store.end_turn()
    store.tree.advance(store.tree.get(root(2)))
    store.disk.clear()
    assert store.tree.head.data == b"\2"


def test_failed_proposal_with_the_nodes_vote_loses_its_outcome_but_not_its_body(store):
    store.disk[body_key(0, root(50))] = b"\x32"
    voted = block(50, 0, height=1, status=Status.VALID, is_on_disk=True)
    assert store.room.add(voted)
    store.grow(HELD)
    assert store.loaded() == [1, 2, 3, 4]
    assert store.tree.get(root(50)) is voted
    assert (voted.data, voted.status, voted.outcome) == (b"\x32", Status.UNCHECKED, None)


def test_proposal_gets_room_but_the_ancestors_that_it_claims_do_not(store):
    store.grow(HELD)
    store.needs = replace(store.needs, proposed=[root(50)])
    assert store.room.add(block(50, parent=51, height=5))
    assert not store.room.add(block(51, parent=52, height=5))


def test_valid_block_of_a_future_view_is_evicted(store):
    invented = block(50, 0, height=1, status=Status.VALID)
    invented.info = replace(invented.info, view=VIEW + 1)
    assert store.room.add(invented)
    store.grow(HELD)
    assert (len(store.tree), store.writes) == (HELD, {})


def test_later_blocks_wait_while_a_commit_is_under_way(store):
    store.grow(HELD)
    store.needs = NeededBlocks(root(HELD), [root(5)], [root(5)], VIEW)
    assert not store.room.add(block(5, 4))
    store.needs = replace(store.needs, finalized=root(5))
    assert store.room.add(block(5, 4))


def test_gossip_far_above_the_head_stays_within_the_limit(store):
    for number in range(30, 50):
        store.needs = replace(store.needs, notarized=[root(number)])
        assert store.room.add(block(number, number - 1))
    assert (len(store.tree), store.writes) == (HELD, {})


@pytest.mark.parametrize("field", ["finalized", "notarized", "proposed"])
def test_evicted_block_is_fetched_again_only_once_consensus_needs_it(store, field):
    assert store.room.may_fetch(root(50))
    assert store.room.add(block(50, 0, height=1))
    store.grow(HELD)
    assert not store.room.may_fetch(root(50))
    store.needs = replace(store.needs, **{field: root(50) if field == "finalized" else [root(50)]})
    assert store.room.may_fetch(root(50))
    assert store.room.add(block(50, 0, height=1))


def test_rejected_blocks_are_fetched_again_only_after_the_commit(store):
    store.grow(HELD)
    store.needs = NeededBlocks(root(HELD), [root(6)], [root(7)], VIEW)
    assert not any(store.room.add(block(number, number - 1)) for number in (5, 6, 7))
    assert not any(store.room.may_fetch(root(number)) for number in (5, 6, 7))
    store.needs = replace(store.needs, finalized=None)
    for number in (7, 6, 5):
        assert store.room.may_fetch(root(number))
        assert store.room.add(block(number, number - 1))


@pytest.mark.parametrize(("stored", "is_fetched"), [(HELD, False), (19, True)])
def test_far_block_is_fetched_again_only_if_its_branch_is_not_left_to_ranges(store, stored, is_fetched):
    store.grow(stored)
    assert not store.room.add(block(20, 19))
    store.needs = replace(store.needs, notarized=[root(stored), root(20)])
    assert store.room.may_fetch(root(20)) == is_fetched
    assert store.room.add(block(20, 19)) == is_fetched


def test_long_branch_is_not_walked_once_for_each_of_its_tips(store):
    class CountedBlocks(dict):
        reads = 0

        def get(self, key):
            self.reads += 1
            return super().get(key)

    store.grow(50)
    assert not store.room.add(block(60, 50, height=51))
    store.needs = replace(store.needs, notarized=[root(number) for number in range(30, 51)])
    store.tree._blocks = CountedBlocks(store.tree._blocks)
    assert not store.room.may_fetch(root(60))
    assert 50 <= store.tree._blocks.reads <= 2 * 50


def test_block_that_is_not_above_the_head_is_not_fetched_again(store):
    store.needs = replace(store.needs, proposed=[root(50)])
    assert not store.room.add(block(50, height=0))
    assert not store.room.may_fetch(root(50))


def test_only_the_newest_dropped_blocks_are_remembered(store, monkeypatch):
    monkeypatch.setattr("node.core.chains.room.DROPPED_BLOCKS_MAX", 2)
    for number in (1, 2, 3):
        assert not store.room.add(block(number, height=0))
    assert [store.room.may_fetch(root(number)) for number in (1, 2, 3)] == [True, False, False]
