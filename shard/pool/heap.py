"""A min-heap that supports changing keys and removing items."""

from __future__ import annotations

import heapq
from typing import Generic, TypeVar

Item = TypeVar("Item")
Key = tuple[int, ...]
_SLACK_ENTRIES = 64


class KeyedHeap(Generic[Item]):
    """A min-heap of items with changeable keys. All operations take amortised O(log n).

    Keys must be unique, so that the order is deterministic. A changed or removed item's old entry stays in the heap until it reaches the
    top or stale entries are the majority.
    """

    __slots__ = ("_heap", "_keys")

    def __init__(self) -> None:
        self._heap: list[tuple[Key, Item]] = []
        self._keys: dict[Item, Key] = {}

    def __len__(self) -> int:
        return len(self._keys)

    def __contains__(self, item: Item) -> bool:
        return item in self._keys

    def set(self, item: Item, key: Key) -> None:
        """Add `item`, or change its key."""
        if self._keys.get(item) == key:
            return
        self._keys[item] = key
        heapq.heappush(self._heap, (key, item))
        self._remove_stale()

    def _remove_stale(self) -> None:
        if len(self._heap) > 2 * len(self._keys) + _SLACK_ENTRIES:
            self._heap = [(k, i) for i, k in self._keys.items()]
            heapq.heapify(self._heap)

    def discard(self, item: Item) -> None:
        self._keys.pop(item, None)

    def peek(self) -> tuple[Key, Item] | None:
        """Return the lowest key and its item, or None if the heap is empty."""
        while self._heap:
            key, item = self._heap[0]
            if self._keys.get(item) == key:
                return key, item
            heapq.heappop(self._heap)
        return None

    def copy(self) -> list[tuple[Key, Item]]:
        """Return a copy of the underlying heap list, which may have stale entries."""
        self._remove_stale()
        return self._heap.copy()

    def pop(self) -> tuple[Key, Item] | None:
        """Remove and return the lowest key and its item, or None if the heap is empty."""
        top = self.peek()
        if top is not None:
            heapq.heappop(self._heap)
            del self._keys[top[1]]
        return top
