"""The final blocks of a shard that the beacon chain has yet to record: it may record others in their place (PROTOCOL 3, Forks)."""

from __future__ import annotations

from typing import NamedTuple

from node.core.context import Context
from node.core.records import branch_key

ROOTS_MAX = 65_536
"""Final blocks of one shard that are remembered above its newest crosslink. A fork above them is not noticed."""


class Place(NamedTuple):
    """A block of one chain."""

    height: int
    root: bytes


class Branch:
    """Roots by height, from the newest crosslink on. They are on disk, because a restart must not hide a fork."""

    def __init__(self, context: Context, shard: int, head: Place) -> None:
        self._context, self._shard = context, shard
        self._roots = {int.from_bytes(key[-8:], "big"): root for key, root in context.scan(branch_key(shard)).items()}
        self.undo(head.height)
        self.note(head)
        self.base = Place(min(self._roots), self._roots[min(self._roots)])
        """The newest block here that the beacon chain has recorded, or the first one that is known."""

    def note(self, place: Place) -> None:
        """A block became final here."""
        if len(self._roots) >= ROOTS_MAX:
            self._context.observe("limit_hits", limit="branch_roots_max")
        elif self._roots.get(place.height) != place.root:
            self._roots[place.height] = place.root
            self._context.persist(branch_key(self._shard, place.height), place.root, durable=False)

    def contradicts(self, place: Place) -> bool:
        """Whether another block is final here at that height."""
        return self._roots.get(place.height, place.root) != place.root

    def agree(self, place: Place) -> None:
        """The beacon chain has recorded a block that is final here."""
        self.note(place)
        self._forget([height for height in self._roots if height < place.height])
        self.base = place

    def undo(self, height: int) -> None:
        """Blocks above a height are final no more."""
        self._forget([known for known in self._roots if known > height])

    def _forget(self, heights: list[int]) -> None:
        for height in heights:
            del self._roots[height]
            self._context.persist(branch_key(self._shard, height), None, durable=False)
