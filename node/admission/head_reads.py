"""Consistent reads at a shard's final head: a read is retried if the head moves meanwhile."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TypeVar

from node.core.chains.shard_chain import ShardChain
from primitives.errors import Busy

HEAD_READS_MAX = 16
"""Maximum number of attempts at a state read that is retried because a new block became final. The read then fails as busy."""

Found = TypeVar("Found")


async def read_at_head(chain: Callable[[], ShardChain], read: Callable[[bytes], Awaitable[Found | None]]) -> tuple[bytes, Found]:
    """Run `read` at the shard's final head, retrying if the head moves. Return the head's root and the result.

    On return that block is still the final head, and the pool reflects all final blocks. Both hold until the caller next awaits.
    A root identifies one state, so it does not matter whether the head got there by advancing or by a revert.

    Args:
        chain: returns the core's current chain object, which a snapshot revert may replace.
        read: reads at the block with a given root. Returns None if the block is unknown because it was just reverted.

    Raises:
        Busy: head_reads_max.
        Unavailable: raised by `read`.
    """
    for _ in range(HEAD_READS_MAX):
        root = chain().tree.head.info.root
        found = await read(root)
        if found is not None and chain().tree.head.info.root == root:
            return root, found
    raise Busy("head_reads_max", "busy: the shard's newest block changes faster than accounts can be read, try again")
