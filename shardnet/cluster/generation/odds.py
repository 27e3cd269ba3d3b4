"""Computes the odds that sampling puts too many byzantine validators on a shard (docs/reference/sizing.md#odds)."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from functools import partial
from itertools import accumulate
from math import comb, expm1, log1p
from random import Random

from consensus.beacon.seats import draw_seats, sizes, tolerated

TRIALS = 2_000
"""Number of Monte Carlo trials for estimating the risk of a byzantine shard committee. Used when committees overlap."""
SHOWN_MAX = 12

Limit = Callable[[int], int]
"""Maps a committee's size to the highest number of byzantine members that is harmless."""


def chances_of_bad_committee(validators: int, shards: int, *, is_wide: bool = False) -> list[float]:
    """Return the probabilities that byzantine validators hold a third or more of some shard committee.

    The list has one entry for each number of byzantine validators, from 1 up to the most that the network tolerates.
    """
    return _chances(validators, shards, tolerated, is_wide)


def chance_of_forgery(validators: int, shards: int, *, is_wide: bool = False) -> float:
    """Return the probability that one draw gives a quorum on some shard to as many byzantine validators as the network tolerates."""
    if tolerated(validators) <= _below_quorum(min(sizes(validators, shards, is_wide=is_wide))):
        return 0.0
    return _chances(validators, shards, _below_quorum, is_wide)[-1]


def chance_in_any(chance: float, draws: int) -> float:
    """Return the probability that an event happens in at least one of several independent draws. It is precise for tiny chances too."""
    return -expm1(draws * log1p(-chance)) if 0 < chance < 1 else chance


def _below_quorum(size: int) -> int:
    return 2 * size // 3


def _chances(validators: int, shards: int, limit: Limit, is_wide: bool) -> list[float]:
    """Return the probabilities that some committee is over its limit, for 1, 2, ... byzantine validators."""
    committees = sizes(validators, shards, is_wide=is_wide)
    if sum(committees) > validators:
        return _estimate_by_trials(validators, shards, limit, is_wide)
    most = tolerated(validators)
    # Count the ways to choose 0, 1, ... byzantine validators so that each shard stays within its limit.
    ways = [1]
    for size in committees:
        here = [comb(size, count) for count in range(limit(size) + 1)]
        joined = [0] * min(len(ways) + len(here) - 1, most + 1)
        for before, number in enumerate(ways):
            for count, chosen in enumerate(here[: len(joined) - before]):
                joined[before + count] += number * chosen
        ways = joined
    ways += [0] * (most + 1 - len(ways))
    return [(comb(validators, count) - ways[count]) / comb(validators, count) for count in range(1, most + 1)]


def _estimate_by_trials(validators: int, shards: int, limit: Limit, is_wide: bool) -> list[float]:
    """Estimate the result of `_chances` by Monte Carlo simulation. Sets of validators are bit masks."""
    random = Random(1)
    most = tolerated(validators)
    committees = [sum(1 << index for index in members) for members in draw_seats(range(validators), shards, bytes(32), is_wide=is_wide)]
    is_bad = partial(_exceeds, [(members, limit(members.bit_count())) for members in committees])
    first_bad = [0] * (most + 1)
    for _ in range(TRIALS):
        growing = list(accumulate(1 << index for index in random.sample(range(validators), most)))
        first_bad[bisect_left(growing, True, key=is_bad)] += 1
    return [count / TRIALS for count in accumulate(first_bad[:most])]


def _exceeds(limits: Sequence[tuple[int, int]], byzantine: int) -> bool:
    return any((members & byzantine).bit_count() > limit for members, limit in limits)


def describe_odds(validators: int, shards: int, *, is_wide: bool = False) -> str:
    """Describe for the user how likely byzantine validators are to get a third of the seats on a shard committee."""
    chances = list(enumerate(chances_of_bad_committee(validators, shards, is_wide=is_wide), 1))
    step = -(-len(chances) // SHOWN_MAX) or 1
    shown = ", ".join(f"{count}: {percent(chance)}" for count, chance in chances[::-step][::-1])
    if not shown:
        return f"the beacon chain tolerates no byzantine validator: it needs at least 4 validators, not {validators}"
    return f"odds per full draw that byzantine validators get a third or more of some committee, by their number: {shown}"


def percent(chance: float) -> str:
    """Return a probability as text, with three significant digits."""
    if 0 < chance < 0.001:
        return "under 0.1 %"
    return f"{chance * 100:.3g} %"
