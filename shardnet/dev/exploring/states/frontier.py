"""Chooses which of the states that wait is expanded next. That changes only how soon a failure is found."""

from __future__ import annotations

from random import Random
from typing import Generic, TypeVar

DEPTH_FIRST_STATES_MAX = 2000
"""Number of states that are taken depth first. Their orders are close to the serial one, and so easy to read."""
Item = TypeVar("Item")


class Frontier(Generic[Item]):
    """Depth first, a large search would only vary the ends of one order. So it soon begins to follow random orders from random depths."""

    def __init__(self) -> None:
        self._by_depth: dict[int, list[Item]] = {}
        self._newest: list[Item] = []
        self._depth = 0
        self._taken = 0
        self._random = Random(0)

    def __bool__(self) -> bool:
        return bool(self._newest or self._by_depth)

    def add(self, depth: int, successors: list[Item]) -> None:
        """Add the new successors of the state that was taken last, the most ordinary first."""
        self._newest = successors[::-1]
        self._depth = depth

    def take(self) -> Item:
        """Remove and return a state, if possible a successor of the last one."""
        self._taken += 1
        is_random = self._taken > DEPTH_FIRST_STATES_MAX
        if self._newest:
            depth = self._depth
            self._by_depth.setdefault(depth, []).extend(self._newest)
            choices = len(self._newest)
            self._newest = []
        else:
            depth = self._random.choice(list(self._by_depth)) if is_random else max(self._by_depth)
            choices = len(self._by_depth[depth])
        waiting = self._by_depth[depth]
        item = waiting.pop(-1 - self._random.randrange(choices) if is_random else -1)
        if not waiting:
            del self._by_depth[depth]
        return item
