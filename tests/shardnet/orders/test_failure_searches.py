"""With forced failures, both searches cover what they claim, by comparison with brute force."""

from collections.abc import Iterator

import pytest

from shardnet.dev.exploring.chains.forced import variants
from shardnet.dev.exploring.searches.sampling import DelaySearch, RandomSearch
from shardnet.dev.exploring.searches.schedules import serial_moves
from tests.shardnet.orders.models import FailingWorld

PAIR = {"a": 1, "b": 1}
LARGE = {"a": 3, "b": 3, "c": 3}
SEEDS = [pytest.param(range(10), id="few"), pytest.param(range(10, 120), id="many", marks=pytest.mark.release)]


def drawn(seed: int) -> FailingWorld:
    return FailingWorld(seed, PAIR if seed % 4 else {"a": 2, "b": 1}, 1 + seed % 2)


def within(world: FailingWorld, delays: int, failures: int) -> set[object]:
    return set(FailingWorld(world.seed, world.step_counts, failures).every_order(delays_max=delays))


def serial_outcomes(world: FailingWorld) -> Iterator[object]:
    moves = serial_moves(world, list(world.step_counts))
    if not moves:
        yield world.seen
        return
    for move in (moves[0], *variants(moves[0], world.ready())):
        saved = world.save()
        world.run(move)
        yield from serial_outcomes(world)
        world.restore(saved)


@pytest.mark.long
@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("kind", ["random", "delays"])
def test_a_complete_search_has_run_every_order_once(kind: str, seeds: range) -> None:
    complete = 0
    for seed in seeds:
        world = drawn(seed)
        search = RandomSearch(150, seed) if kind == "random" else DelaySearch(world.step_counts, 150, seed)
        outcomes = [world.seen for is_new in world.search(search) if is_new]
        if search.is_done:
            complete += 1
            assert set(outcomes) == set(world.every_order()), seed
            # With jobs, orders also differ in whether a step could have noticed an arrival.
            assert world.job_percent or len(outcomes) == len(set(outcomes)), seed
    assert complete > len(seeds) / 4


@pytest.mark.long
@pytest.mark.parametrize("seeds", SEEDS)
def test_after_each_run_every_order_within_the_claimed_bounds_has_run(seeds: range) -> None:
    for seed in seeds:
        world = drawn(seed)
        search = DelaySearch(world.step_counts, 100, seed)
        outcomes = set()
        claims = set()
        for _ in world.search(search):
            outcomes.add(world.seen)
            for claim in {(search.bound, 0), *enumerate(search.failure_bounds(world.failures_max))} - claims:
                claims.add(claim)
                assert claim[1] < 0 or within(world, *claim) <= outcomes, (seed, claim)


def test_each_single_failure_follows_the_serial_order_even_beyond_half_of_the_budget() -> None:
    world = FailingWorld(1, LARGE, 2)
    singles = set(serial_outcomes(FailingWorld(1, LARGE, 1)))
    assert len(singles) > 10
    search = DelaySearch(LARGE, len(singles), 0)
    assert {world.seen for _ in world.search(search)} == singles
    assert search.failure_bounds(2)[0] == 1


def test_the_drawn_half_forces_failures_too() -> None:
    world = FailingWorld(1, LARGE, 2)
    orders = [(world.history[0], world.failures) for _ in world.search(DelaySearch(LARGE, 100, 0))]
    assert {failures for first, failures in orders if first != "a>1"} == {0, 1, 2}


def test_random_draws_spread_a_failure_over_the_order() -> None:
    world = FailingWorld(1, {"a": 9})
    steps = {event.partition(".")[0] for _ in world.search(RandomSearch(60, 0)) for seen in world.seen for event in seen if "!" in event}
    assert len(steps) >= 6
