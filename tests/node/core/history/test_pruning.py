"""The records of a node's store that pruning deletes, and those that must stay."""

from collections import Counter

from node.core import records
from node.core.chains.beacon.records import decode_block
from node.core.history.bounds import beacon_begins, can_join, crosslink_reference, shard_height_min
from node.core.history.checkpoints import advance_checkpoints, checkpoint_page, final_state, saved_checkpoints
from node.core.history.pruning import choose_beginning, prune_records
from node.core.sync.ranges import is_far
from primitives.settings.retention import Retention
from tests.node.core.history.support import EPOCH_LENGTH, KEPT, LAST_EPOCH, add_shard_committee, advance, make_store, prune, run, write


def heights(store):
    return [int.from_bytes(key[-8:], "big") for key in store.scan(records.beacon_block_key(run().beacon, 0)[:-8])]


def checkpoint_heights(store):
    return [state.height for _, state in saved_checkpoints(store, run().parameters)]


def root_at(store, height):
    return decode_block(store.read(records.beacon_block_key(run().beacon, height)))[1]


def test_pruning_keeps_only_genesis_and_epoch_boundaries_below_the_cutoff():
    store = make_store()
    before = Counter(key[:1] for key in store.database.copy())
    begins = prune(store)
    assert begins == beacon_begins(store.read) > 3 * EPOCH_LENGTH
    assert [height for height in heights(store) if height <= begins] == [*range(0, LAST_EPOCH * EPOCH_LENGTH + 1, EPOCH_LENGTH), begins]
    after = Counter(key[:1] for key in store.database.copy())
    assert all(after[kind] < before[kind] for kind in (b"c", b"f", b"i", b"r", b"x", b"u", b"o")), after
    assert len(checkpoint_page(store, run().parameters, 0).handovers) == LAST_EPOCH
    assert can_join(store.read, final_state(store, run().parameters), 0)


def test_pruning_keeps_votes_evidence_and_undelivered_receipts():
    store = make_store()
    pending = dict.fromkeys((records.evidence_key(1), records.sent_key(0, 0), records.engine_key(0, 0, b"vote")), b"pending")
    write(store, pending.items())
    assert prune(store)
    assert {key: store.read(key) for key in pending} == pending


def test_pruning_cutoff_respects_every_retention_limit():
    store, parameters = make_store(), run().parameters
    state = final_state(store, parameters)
    begins = choose_beginning(store, parameters, KEPT, ())
    assert is_far(checkpoint_heights(store)[0], begins - 2), "a peer that lacks a pruned block accepts the checkpoint"
    assert choose_beginning(store, parameters, Retention(0, state.height - 5), ()) == 5
    assert choose_beginning(store, parameters, Retention(10**6, 4), ()) == 0
    assert choose_beginning(store, parameters, KEPT, [root_at(store, 7)]) == 7
    assert choose_beginning(store, parameters, KEPT, [b""]) == 0, "a shard is still joining"
    write(store, [(records.crosslink_key(0, state.shards[0].height), None)])
    assert crosslink_reference(store.read, state, 0) is None
    assert choose_beginning(store, parameters, KEPT, ()) == 0


def test_nothing_is_pruned_without_a_checkpoint():
    store = make_store(())
    write(store, run().contents[1].items())
    assert prune(store) == 0
    (offered,) = checkpoint_page(store, run().parameters, LAST_EPOCH).checkpoint
    assert offered.state == store.read(records.beacon_state_key(run().beacon)), "the head is offered instead"


def test_old_checkpoint_is_served_until_shards_can_sync_from_the_new_one():
    store = make_store()
    older, newer = checkpoint_heights(store)
    assert advance_checkpoints(store, run().parameters) == []
    assert decode_block(checkpoint_page(store, run().parameters, LAST_EPOCH).checkpoint[0].block)[0].height == older
    write(store, run().contents[2].items())
    assert decode_block(checkpoint_page(store, run().parameters, LAST_EPOCH).checkpoint[0].block)[0].height == newer
    advance(store, 2)
    assert checkpoint_heights(store)[0] == newer


def test_interrupted_pruning_is_completed_by_the_next_round():
    whole = add_shard_committee(make_store())
    whole.database.sync()
    begins = prune(whole)
    for kept in range(1, whole.database.unsynced):
        store = add_shard_committee(make_store())
        for _, batch in zip(range(kept), prune_records(store, run().parameters, begins), strict=False):
            write(store, batch)
        assert beacon_begins(store.read) == begins
        prune(store, Retention(10**6, 4))
        assert store.database.copy() == whole.database.copy(), kept


def test_pruning_raises_the_minimum_height_at_which_a_shard_can_resume():
    store = make_store()
    state = final_state(store, run().parameters)
    assert shard_height_min(store.read, state, 0) == 0
    prune(store)
    assert 2 * EPOCH_LENGTH < shard_height_min(store.read, state, 0) < state.shards[0].height
