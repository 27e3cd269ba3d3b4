"""A shard's blocks that its committee has finalized but that are not crosslinked yet. A fork may still replace them."""

from __future__ import annotations

from typing import NamedTuple

from node.core.context import Context
from node.core.records import branch_key

ROOTS_MAX = 65_536
"""Maximum number of block roots per shard that are stored to detect forks. A fork in later uncrosslinked blocks goes undetected."""


class BlockId(NamedTuple):
    """Identifies a block by its height and root."""

    height: int
    root: bytes


class Branch:
    """The shard blocks that this node has finalized since the last crosslink. Their roots are kept on disk to detect forks."""

    def __init__(self, context: Context, shard: int, head: BlockId) -> None:
        self._context = context
        self._shard = shard
        self._roots = {int.from_bytes(key[-8:], "big"): root for key, root in context.scan(branch_key(shard)).items()}
        self.truncate(head.height)
        self.add(head)
        self.base = BlockId(min(self._roots), self._roots[min(self._roots)])
        """The block to roll back to after a fork: this node's newest crosslinked block, or its oldest stored block if none is known."""

    def add(self, block: BlockId) -> None:
        if len(self._roots) >= ROOTS_MAX:
            self._context.observe("limit_hits", limit="branch_roots_max")
        elif self._roots.get(block.height) != block.root:
            self._roots[block.height] = block.root
            self._context.persist(branch_key(self._shard, block.height), block.root, durable=False)

    def contradicts(self, block: BlockId) -> bool:
        """Return whether this node has finalized a different block at the same height."""
        return self._roots.get(block.height, block.root) != block.root

    def set_base(self, block: BlockId) -> None:
        """Record that `block` is crosslinked and can no longer be rolled back. Delete the stored roots of earlier blocks."""
        self.add(block)
        self._delete([height for height in self._roots if height < block.height])
        self.base = block

    def truncate(self, height: int) -> None:
        """Forget the recorded block roots above `height`. Call this after the chain is rolled back."""
        self._delete([known for known in self._roots if known > height])

    def _delete(self, heights: list[int]) -> None:
        for height in heights:
            del self._roots[height]
            self._context.persist(branch_key(self._shard, height), None, durable=False)
