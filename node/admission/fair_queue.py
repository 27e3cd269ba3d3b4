"""Waiting work of many sources, taken so that each source gets the same share. Pure."""

from __future__ import annotations

import heapq
from collections import deque
from collections.abc import Hashable
from typing import Generic, TypeVar

Item = TypeVar("Item")


class FairQueue(Generic[Item]):
    """First in, first out for each source; between the sources, the one that was given the least work is next.

    Each source has a clock, which moves on by the cost of its next item. The lowest clock goes first, and its time is the time of the
    queue. A source that is new here starts at that time, so it neither waits for what others queued before nor has turns saved up.

    New sources move the time on, too, so nobody waits for ever: before a source is given an item of cost c, each other is given at most
    one item, and beyond it work of cost c.

    Source: Golestani, "A self-clocked fair queueing scheme for broadband applications", 1994.
    """

    def __init__(self) -> None:
        self._queues: dict[Hashable, deque[tuple[Item, int]]] = {}
        """Items with their costs, by source."""
        self._clocks: list[tuple[int, int, Hashable]] = []
        """A heap: the clock of each source after its next item, and a number that decides between equal clocks."""
        self._queued_cost: dict[Hashable, int] = {}
        """Cost of all items of a source."""
        self._now = self._started = self._count = 0

    def __len__(self) -> int:
        return self._count

    def queued_cost(self, source: Hashable) -> int:
        """Returns the cost of the items of a source that wait."""
        return self._queued_cost.get(source, 0)

    def put(self, source: Hashable, item: Item, cost: int) -> None:
        """Adds an item behind those of the same source."""
        queue = self._queues.get(source)
        if queue is None:
            queue = self._queues[source] = deque()
            self._queued_cost[source] = 0
            self._started += 1
            heapq.heappush(self._clocks, (self._now + cost, self._started, source))
        queue.append((item, cost))
        self._queued_cost[source] += cost
        self._count += 1

    def take(self, cost_max: int) -> list[Item]:
        """Removes and returns the next items, until their costs add up to `cost_max` or more."""
        taken: list[Item] = []
        while self._clocks and cost_max > 0:
            self._now, number, source = self._clocks[0]
            queue = self._queues[source]
            item, cost = queue.popleft()
            if queue:
                heapq.heapreplace(self._clocks, (self._now + queue[0][1], number, source))
                self._queued_cost[source] -= cost
            else:
                heapq.heappop(self._clocks)
                del self._queues[source], self._queued_cost[source]
            taken.append(item)
            cost_max -= cost
        self._count -= len(taken)
        return taken
