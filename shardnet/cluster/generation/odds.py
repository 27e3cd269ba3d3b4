"""Computes the odds that sampling puts too many byzantine validators on a shard (docs/reference/performance.md#size-of-a-network)."""

from __future__ import annotations

from math import comb
from random import Random

from consensus.beacon.seats import SEATS_MIN, draw_seats, sizes

TRIALS = 2_000
"""Number of Monte Carlo trials for estimating the risk of a byzantine shard committee. Used when committees overlap."""
SHOWN_MAX = 12


def tolerated(validators: int) -> int:
    """Return how many byzantine validators of equal stake a committee of this size tolerates: fewer than a third."""
    return (validators - 1) // 3


def chances_of_bad_committee(validators: int, shards: int) -> list[float]:
    """Return the probabilities that byzantine validators hold a third or more of some shard committee.

    The list has one entry for each number of byzantine validators, from 1 up to the most that the network tolerates.
    """
    if validators < SEATS_MIN * shards:
        return _estimate_by_trials(validators, shards)
    most = tolerated(validators)
    # Count the ways to choose 0, 1, ... byzantine validators so that each shard gets less than a third.
    ways = [1]
    for size in sizes(validators, shards):
        here = [comb(size, count) for count in range(tolerated(size) + 1)]
        joined = [0] * min(len(ways) + len(here) - 1, most + 1)
        for before, number in enumerate(ways):
            for count, chosen in enumerate(here[: len(joined) - before]):
                joined[before + count] += number * chosen
        ways = joined
    ways += [0] * (most + 1 - len(ways))
    return [1 - ways[count] / comb(validators, count) for count in range(1, most + 1)]


def _estimate_by_trials(validators: int, shards: int) -> list[float]:
    """Estimate the result of `chances_of_bad_committee` by Monte Carlo simulation."""
    random = Random(1)
    most = tolerated(validators)
    seats = draw_seats(range(validators), shards, bytes(32))
    serves = [[shard for shard, committee in enumerate(seats) if index in committee] for index in range(validators)]
    bad = [0] * (most + 1)
    for _ in range(TRIALS):
        seated = [0] * shards
        for count, index in enumerate(random.sample(range(validators), most), 1):
            for shard in serves[index]:
                seated[shard] += 1
            if any(seated[shard] > tolerated(len(seats[shard])) for shard in serves[index]):
                for more in range(count, most + 1):
                    bad[more] += 1
                break
    return [count / TRIALS for count in bad[1:]]


def describe_odds(validators: int, shards: int) -> str:
    """Describe for the user how likely byzantine validators are to get a third of the seats on a shard committee."""
    chances = list(enumerate(chances_of_bad_committee(validators, shards), 1))
    step = -(-len(chances) // SHOWN_MAX) or 1
    shown = ", ".join(f"{count}: {_percent(chance)}" for count, chance in chances[::-step][::-1])
    if not shown:
        return f"the beacon chain tolerates no byzantine validator: it needs at least 4 validators, not {validators}"
    return f"odds per full draw that byzantine validators get a third or more of some committee, by their number: {shown}"


def _percent(chance: float) -> str:
    if 0 < chance < 0.001:
        return "under 0.1 %"
    return f"{chance * 100:.3g} %"
