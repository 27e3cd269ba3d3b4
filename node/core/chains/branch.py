"""The final blocks of a shard that the beacon chain has yet to record: it may record others in their place (PROTOCOL 3, Forks)."""

from __future__ import annotations

from typing import NamedTuple

from node.core.context import Context
from node.core.records import branch_key

ROOTS_MAX = 65_536
"""Final blocks of one shard that are remembered above its newest crosslink. A fork above them is not noticed."""


class BlockId(NamedTuple):
    """A block of one chain."""

    height: int
    root: bytes


class Branch:
    """Roots by height, from the newest crosslink on. They are on disk, because a restart must not hide a fork."""

    def __init__(self, context: Context, shard: int, head: BlockId) -> None:
        self._context, self._shard = context, shard
        self._roots = {int.from_bytes(key[-8:], "big"): root for key, root in context.scan(branch_key(shard)).items()}
        self.truncate(head.height)
        self.add(head)
        self.base = BlockId(min(self._roots), self._roots[min(self._roots)])
        """The newest block here that the beacon chain has recorded, or the first one that is known."""

    def add(self, block: BlockId) -> None:
        """A block became final here."""
        if len(self._roots) >= ROOTS_MAX:
            self._context.observe("limit_hits", limit="branch_roots_max")
        elif self._roots.get(block.height) != block.root:
            self._roots[block.height] = block.root
            self._context.persist(branch_key(self._shard, block.height), block.root, durable=False)

    def contradicts(self, block: BlockId) -> bool:
        """Whether another block is final here at that height."""
        return self._roots.get(block.height, block.root) != block.root

    def set_base(self, block: BlockId) -> None:
        """The beacon chain has recorded a block that is final here."""
        self.add(block)
        self._delete([height for height in self._roots if height < block.height])
        self.base = block

    def truncate(self, height: int) -> None:
        """Blocks above a height are final no more."""
        self._delete([known for known in self._roots if known > height])

    def _delete(self, heights: list[int]) -> None:
        for height in heights:
            del self._roots[height]
            self._context.persist(branch_key(self._shard, height), None, durable=False)
