"""Seat assignment: at least four seats per shard, one for each validator, and few changes per epoch."""

import itertools

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus.beacon.seats import SEATS_MIN, draw_seats, redraw_seats, sizes

validators = st.sets(st.integers(0, 200), min_size=1, max_size=24).map(sorted)
shards = st.integers(1, 12)
seeds = st.binary(min_size=32, max_size=32)


def check(drawn, indices, count):
    assert [len(set(committee)) for committee in drawn] == [len(committee) for committee in drawn] == sizes(len(indices), count)
    assert all(committee == tuple(sorted(committee)) for committee in drawn)
    held = [sum(index in committee for committee in drawn) for index in indices]
    assert set(itertools.chain(*drawn)) <= set(indices)
    return held


def test_committee_sizes_split_validators_evenly_with_a_minimum_size():
    assert sizes(8, 2) == [4, 4]
    assert sizes(7, 2) == [4, 4]
    assert sizes(11, 2) == [6, 5]
    assert sizes(3, 2) == [3, 3]
    assert sizes(1000, 3) == [334, 333, 333]


@given(validators, shards, seeds)
def test_full_draw_distributes_seats_evenly_among_validators(indices, count, seed):
    held = check(draw_seats(indices, count, seed), indices, count)
    assert max(held) - min(held) <= 1
    if len(indices) >= SEATS_MIN * count:
        assert held == [1] * len(indices)


@given(validators, validators, shards, seeds, seeds)
def test_partial_committee_redraw_replaces_less_than_a_third_of_the_members_if_possible(before, after, count, first, second):
    old = draw_seats(before, count, first)
    new = redraw_seats(after, old, second)
    check(new, after, count)
    for was, now, size in zip(old, new, sizes(len(after), count), strict=True):
        staying = len(set(was) & set(after))
        assert len(set(was) & set(now)) >= min(staying, size - (size - 1) // 3)


@pytest.mark.long
@given(st.integers(1, 12), seeds, st.lists(seeds, min_size=1, max_size=12))
def test_each_validator_keeps_exactly_one_seat_across_redraws(count, seed, later):
    indices = list(range(SEATS_MIN * count + 3))
    drawn = draw_seats(indices, count, seed)
    for each in later:
        drawn = redraw_seats(indices, drawn, each)
        assert check(drawn, indices, count) == [1] * len(indices)


def test_every_validator_serves_on_every_shard_over_many_epochs():
    indices, count = list(range(12)), 3
    drawn, served = draw_seats(indices, count, bytes(32)), set()
    for epoch in range(200):
        drawn = redraw_seats(indices, drawn, epoch.to_bytes(32, "big"))
        served |= {(shard, index) for shard, committee in enumerate(drawn) for index in committee}
    assert len(served) == len(indices) * count
