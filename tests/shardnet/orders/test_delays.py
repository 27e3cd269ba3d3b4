"""The delay-bounded search covers what it claims, by comparison with brute force."""

from itertools import islice

import pytest

from primitives.errors import UserError
from shardnet.dev.exploring.searches.sampling import DelaySearch
from tests.shardnet.orders.models import DrawnWorld

SMALL = {"a": 2, "b": 1}
LARGE = {"a": 3, "b": 3, "c": 3}
SEEDS = [pytest.param(range(30), id="few"), pytest.param(range(30, 500), id="many", marks=pytest.mark.release)]


def check_bounds(seed: int, step_counts: dict[str, int]) -> None:
    world = DrawnWorld(seed, step_counts)
    expected = [set(world.every_order(delays_max=bound)) for bound in range(3)]
    search = DelaySearch(step_counts, 10**6, seed)
    outcomes = set()
    for _ in world.search(search):
        assert outcomes or not world.delayed(), "the first order is not serial"
        outcomes.add(world.seen)
        assert expected[search.bound] <= outcomes, (seed, search.bound)
        if search.bound == 2:
            break
    assert expected[2] <= outcomes, seed


def check_completeness(seed: int, orders_max: int) -> bool:
    world = DrawnWorld(seed, SMALL)
    search = DelaySearch(SMALL, orders_max, seed)
    outcomes = [world.seen for is_new in world.search(search) if is_new]
    assert len(outcomes) <= orders_max
    if search.is_done:
        assert set(outcomes) == set(world.every_order()), seed
        # With jobs, orders also differ in whether a step could have noticed an arrival.
        assert world.job_percent or len(outcomes) == len(set(outcomes)), seed
    else:
        assert set(world.every_order(delays_max=search.bound)) <= set(outcomes), seed
    return search.is_done


@pytest.mark.long
@pytest.mark.parametrize("seeds", SEEDS)
def test_after_each_run_every_order_within_the_claimed_bound_has_run(seeds: range) -> None:
    for seed in seeds:
        check_bounds(seed, SMALL if seed % 2 else dict.fromkeys("abc", 1))


@pytest.mark.long
@pytest.mark.parametrize("seeds", SEEDS)
def test_a_search_that_claims_all_orders_has_run_each_once_within_its_budget(seeds: range) -> None:
    assert len(seeds) / 4 < sum(check_completeness(seed, 40) for seed in seeds) < len(seeds)


def test_the_second_half_of_a_budget_changes_the_turns() -> None:
    world = DrawnWorld(1, LARGE)
    turns = [[each for each in world.history if "." not in each] for is_new in world.search(DelaySearch(LARGE, 20, 0)) if is_new]
    assert [each == sorted(each) for each in turns[:10]] == [True] * 10
    assert {each[0] for each in turns[10:]} == {"a>1", "b>1", "c>1"}
    assert len(turns) == 20


def test_a_partly_covered_bound_delays_a_different_message_in_each_order() -> None:
    world = DrawnWorld(1, LARGE)
    serial, *others = (world.history for _ in islice(world.search(DelaySearch(LARGE, 100, 0)), 6))
    assert len({next(move for move, other in zip(serial, order, strict=False) if move != other) for order in others}) == 5


def test_steps_that_do_not_repeat_are_rejected() -> None:
    search = DelaySearch(LARGE, 100, 0)
    search.run_next(DrawnWorld(1, LARGE))
    with pytest.raises(UserError, match="the steps sent different messages"):
        search.run_next(DrawnWorld(1, SMALL))
