"""Estimates the number of distinct orders from a sample (docs/contributing/decisions/explore.md).

Knuth's estimate of a tree's leaves is the product of the options along a random path. Here it would count equivalent orders many times.
So each factor is divided by the number of moves that could have run last. Over all equivalent orders, these shares add up to one.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

_SAMPLE_MIN = 10
"""With fewer orders, an estimate is often wrong by more than a factor of ten."""
_WEIGHT_MAX = 1e290
"""Keeps the sum of a sample's weights finite."""
_SPELLED_OUT_MAX = 10**6


@dataclass(frozen=True, slots=True, kw_only=True)
class Choice:
    """The place of one move in an order."""

    options: float
    """The inverse of the chance to draw this move. Without forced failures, that is the number of moves that were ready."""
    shard: int | None
    """None if the move commutes with nothing."""
    after: int
    """Number, from 1, of the move that sent this message or was this user's previous step. 0 if there is none."""


def estimate_orders(sample: Sequence[Sequence[Choice]]) -> int | None:
    """Return the number of distinct orders to one significant digit, from an incomplete search. Return None if too few orders ran."""
    if len(sample) < _SAMPLE_MIN:
        return None
    total = 0.0
    for count, order in enumerate(sample, 1):
        total += _weight(order)
        # The search avoids earlier orders, so later ones are rare and weigh too much. That begins near the square root of all orders.
        if count >= 2 * _SAMPLE_MIN and count * count >= total / count:
            break
    unit = _unit(len(sample))
    return max(_rounded(total / count), (len(sample) // unit + 1) * unit)


def describe_estimate(estimate: int, sample_size: int) -> str:
    """Return a sentence with the range of an estimate's usual error, a factor of three. A large one shows as a power of ten."""
    if estimate > _SPELLED_OUT_MAX:
        return f"There are roughly 10^{len(str(3 * estimate)) - 1} distinct orders."
    return f"There are roughly {max(_rounded(estimate / 3), sample_size):,} to {_rounded(estimate * 3):,} distinct orders."


def _unit(number: float) -> int:
    """Return the value of a 1 in the place of the number's first digit."""
    return int(10 ** (len(str(int(number))) - 1))


def _rounded(number: float) -> int:
    return int(number / _unit(number) + 0.5) * _unit(number)


def _weight(order: Sequence[Choice]) -> float:
    weight = 1.0
    # The shards of the moves on which no later move depends, by their numbers.
    last: dict[int, int | None] = {}
    for number, choice in enumerate(order, 1):
        last = {
            at: shard for at, shard in last.items() if at != choice.after and choice.shard is not None and shard not in (None, choice.shard)
        }
        last[number] = choice.shard
        weight = min(weight * choice.options / len(last), _WEIGHT_MAX)
    return weight
