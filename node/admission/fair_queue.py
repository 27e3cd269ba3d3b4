"""A fair queue that gives every source of items, such as a client or a peer, an equal share of the work. It does no I/O."""

from __future__ import annotations

import heapq
from collections import deque
from collections.abc import Hashable
from typing import Generic, TypeVar

Item = TypeVar("Item")


class FairQueue(Generic[Item]):
    """Self-clocked fair queue: FIFO within a source; among sources, the one that has received the least work goes next.

    Each source has a virtual clock that advances by the cost of its next item. The source with the lowest clock is served next, and its
    clock becomes the queue's time. A new source starts at the queue's time, so it neither waits behind older backlog nor gains priority
    from having been idle. No source starves: before it gets an item of cost c, each other source gets at most one item plus work of cost c.

    Source: Golestani, "A self-clocked fair queueing scheme for broadband applications", 1994.
    """

    def __init__(self) -> None:
        self._queues: dict[Hashable, deque[tuple[Item, int]]] = {}
        self._clocks: list[tuple[int, int, Hashable]] = []
        """Heap of (virtual clock, tie-breaker, source), one per source with queued items. The lowest clock is served next."""
        self._queued_cost: dict[Hashable, int] = {}
        self._now = self._started = self._count = 0

    def __len__(self) -> int:
        return self._count

    def queued_cost(self, source: Hashable) -> int:
        return self._queued_cost.get(source, 0)

    def put(self, source: Hashable, item: Item, cost: int) -> None:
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
        """Remove and return the next items, stopping once their total cost reaches `cost_max`."""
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
