"""The two searches on the real chains, which spend a budget of orders.

`run_next` leaves the world at the end of a new order and returns True, or returns False if its run has found none. The caller checks
the order, restores the world, and continues until `is_done` or `is_spent`.
"""

from __future__ import annotations

from collections.abc import Mapping
from random import Random

from shardnet.dev.exploring.searches.delays import DELAYS_MAX, DelayTree
from shardnet.dev.exploring.searches.schedules import Chooser, NamedWorld, fingerprint
from shardnet.dev.exploring.searches.tree import OrderTree
from shardnet.dev.exploring.searches.varied import run_varied

_REPEATS_MIN = 10
"""Runs that only repeat an order have their own budget: `orders_max`, but at least this many."""
_VARIED_REPEATS_MIN = 3
"""Drawing ends once this many draws, and a third of all, were repeats. The tree finds the rest of so few orders faster."""


class RandomSearch:
    """Draws each move evenly."""

    def __init__(self, orders_max: float, seed: float | str) -> None:
        self._tree = OrderTree()
        self._random = Random(seed)
        self.orders_max = orders_max
        self._orders_left = orders_max
        self.is_spent = False

    @property
    def is_done(self) -> bool:
        return self._tree.is_done and not self.is_spent

    def run_next(self, world: NamedWorld) -> bool:
        is_found = self._tree.run_next(world, self._random)
        # Only finding one more order proves that the budget was too small.
        self.is_spent = is_found and self._orders_left <= 0
        self._orders_left -= is_found
        return is_found and not self.is_spent


class DelaySearch:
    """Spends half of the budget on the fewest delays, and the rest on varied orders, for as long as those are new."""

    def __init__(self, step_counts: Mapping[str, int], orders_max: float, seed: float | str) -> None:
        self._step_counts = step_counts
        self.orders_max = orders_max
        self._repeats_max = max(orders_max, _REPEATS_MIN)
        self._choose = Chooser(seed)
        self._tree = DelayTree(list(step_counts), self._choose)
        self._seen: set[object] = set()
        self._repeats = 0
        self._varied_runs = 0
        self._varied_repeats = 0

    @property
    def bound(self) -> int:
        return self._tree.bound

    def failure_bounds(self, failures_max: int) -> list[int]:
        """Return, for each number of delayed messages from 0, the number of forced failures up to which all orders have run."""
        return [self._tree.failure_bound(delays, failures_max) for delays in range(DELAYS_MAX + 1)]

    @property
    def is_done(self) -> bool:
        return self._tree.is_done

    @property
    def is_spent(self) -> bool:
        return len(self._seen) + 1 > self.orders_max or self._repeats >= self._repeats_max

    def run_next(self, world: NamedWorld) -> bool:
        is_half_spent = 2 * len(self._seen) >= self.orders_max or 2 * self._repeats >= self._repeats_max
        # The serial order with each single failure may take more than half.
        may_vary = is_half_spent and self._tree.failure_bound(0, 1) >= 1
        is_varied = may_vary and self._varied_repeats < max(_VARIED_REPEATS_MIN, self._varied_runs / 3)
        moves = run_varied(world, self._step_counts, self._choose, self._varied_runs) if is_varied else self._tree.run_next(world)
        order = fingerprint(moves)
        is_repeat = order in self._seen
        self._seen.add(order)
        self._repeats += is_repeat
        self._varied_runs += is_varied
        self._varied_repeats += is_varied and is_repeat
        return not is_repeat
