"""Consistent reads at a shard's final head: a read is retried if the head moves meanwhile."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TypeVar

from node.core.chains.shard.chain import ShardChain
from primitives.errors import Busy

HEAD_READS_MAX = 16
"""Maximum number of attempts to read a shard's latest state before failing as busy. A read is retried when a new block outdates it."""

Found = TypeVar("Found")


async def read_at_head(chain: Callable[[], ShardChain], read: Callable[[bytes], Awaitable[Found | None]]) -> tuple[bytes, Found]:
    """Run `read` at the shard's latest final block, retrying if that block changes meanwhile. Return the block's root and the result.

    Until the caller's next `await`, the returned block is still the latest one, and the transaction pool matches it.

    Args:
        chain: returns the shard's current chain object. It is a function because reverting to a snapshot replaces that object.
        read: reads at the block with a given root. Returns None if the block is unknown because it was just reverted.

    Raises:
        Busy: the latest block changed during every attempt (head_reads_max).
        Unavailable: raised by `read`.
    """
    for _ in range(HEAD_READS_MAX):
        root = chain().tree.head.info.root
        outcome = chain().tree.head.outcome
        found = await read(root)
        # An account edit or a snapshot revert can change the state of a block. Both replace its outcome.
        if found is not None and chain().tree.head.outcome is outcome:
            return root, found
    raise Busy("head_reads_max", "busy: the shard's newest block changes faster than accounts can be read, try again")
