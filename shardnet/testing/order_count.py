"""Estimates the number of distinct orders from a sample (docs/decisions/0034-message-orders.md). Mirrors shardnet-kit's order-count.js.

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

    options: int
    """Number of moves that were ready, including this one."""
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
    mean = total / count
    unit: int = 10 ** (len(str(int(max(mean, len(sample))))) - 1)
    return max(int(mean / unit + 0.5), len(sample) // unit + 1) * unit


def describe_estimate(estimate: int) -> str:
    """Return the estimate as a sentence. A large one is less certain, so only the nearest power of ten is shown."""
    number = f"{estimate:,}" if estimate <= _SPELLED_OUT_MAX else f"10^{len(str(3 * estimate)) - 1}"
    return f"There are roughly {number} distinct orders."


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
