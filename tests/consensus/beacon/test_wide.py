"""Wide committees: every quorum outnumbers the byzantine validators, at every draw."""

from dataclasses import replace

import pytest

from consensus.beacon import seats
from consensus.beacon.committees import committee
from consensus.beacon.economy import slash_validator
from consensus.beacon.seats import SEATS_MIN, draw_seats, redraw_seats, sizes
from consensus.beacon.state import changed
from primitives.genesis import VALIDATORS_MAX
from primitives.parameters import Committees
from tests.consensus.beacon.test_sampled import make_network

COUNTS = range(1, VALIDATORS_MAX + 1)


def is_safe(size, validators):
    """Return whether the largest group under a third of the validators falls short of a quorum of `size` seats."""
    return 3 * ((validators - 1) // 3) <= 2 * size


def require_safe(drawn, eligible):
    for members in drawn:
        assert set(members) <= set(eligible)
        assert is_safe(len(set(members)), len(eligible)), len(eligible)


def test_wide_sizes_are_safe_and_no_larger_than_needed_for_1_to_1024_validators():
    for validators in COUNTS:
        for shards in (1, 2):
            assert sizes(validators, shards, is_wide=True) == sizes(validators, shards)
        for shards in range(1, 33):
            found = sizes(validators, shards, is_wide=True)
            assert is_safe(min(found), validators)
            assert max(found) <= validators
            assert shards <= 2 or max(found) <= SEATS_MIN or not is_safe(max(found) - 1, validators)


def test_every_quorum_exceeds_the_bound_while_1_to_1024_validators_join_and_leave(monkeypatch):
    # The real shuffle would take minutes, and the sizes do not depend on it.
    monkeypatch.setattr(seats, "_shuffled", lambda validators, seed: list(validators))
    drawn = draw_seats([0], 3, bytes(32), is_wide=True)
    for eligible in [*(range(count) for count in COUNTS), *(range(gone, VALIDATORS_MAX) for gone in range(1, VALIDATORS_MAX, 7))]:
        drawn = redraw_seats(eligible, drawn, bytes(32), is_wide=True)
        require_safe(drawn, eligible)
        require_safe(draw_seats(eligible, 3, bytes(32), is_wide=True), eligible)


def change(network, indices, **fields):
    for index in indices:
        validators = network.state.validators
        network.state = replace(network.state, validators=changed(validators, index, replace(validators[index], **fields)))


def next_draw(network, shards):
    """Run to the next draw, with crosslinks of `shards` only. Return the number of eligible validators and the committees' sizes."""
    newest = network.state.epoch_sets[-1].epoch
    while network.state.epoch_sets[-1].epoch == newest:
        network.extend(*(network.crosslink(shard, parent_beacon_block_root=network.root) for shard in shards))
    state = network.state
    eligible = [index for index, validator in enumerate(state.validators) if validator.seated]
    drawn = [[member.index for member in committee(state, shard, newest + 1).members] for shard in range(4)]
    require_safe(drawn, eligible)
    return len(eligible), set(map(len, drawn))


@pytest.mark.parametrize("shards", [range(4), range(3)], ids=["partial draws", "full draws after a stall"])
def test_beacon_chain_sizes_each_draw_by_the_validators_that_are_eligible_then(shards):
    network = make_network(validators=16, shard_count=4, committees=Committees.WIDE)
    assert set(map(len, network.state.seats[0])) == {8}
    assert next_draw(network, shards) == (16, {8})
    network.extend()
    network.state = slash_validator(network.state, 0, 1, network.parameters)
    assert next_draw(network, shards) == (15, {6})
    change(network, (1, 2, 3), leaving=1)
    assert next_draw(network, shards) == (12, {5})
    # Like newcomers, these validators wait for admission, which takes one of them every sixth epoch.
    change(network, (4, 5, 6), seated=0)
    assert [next_draw(network, shards) for _ in range(3)] == [(9, {4}), (9, {4}), (10, {5})]
