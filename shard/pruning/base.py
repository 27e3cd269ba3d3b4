"""Chooses the height up to which a shard's blocks are pruned. The simulator's executor uses the same rule."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable

from primitives.settings.retention import Retention
from shard.results import HeadInfo


def choose_base(retention: Retention, head: HeadInfo, begins: int, fetched: int | None, timestamp_at: Callable[[int], int]) -> int:
    """Return the height of the newest block to prune, or 0 if none may be pruned. The state after that block is kept.

    `begins` is the height of the oldest stored block. `fetched` is the height of a state that a peer is still downloading, if any.
    """
    latest = head.result
    needed = min(head.finalized_number, latest.number, latest.number if fetched is None else fetched)
    heights = range(max(1, begins), needed - retention.blocks + 1)
    expired = bisect_right(heights, latest.timestamp - retention.seconds, key=timestamp_at)
    return heights[expired - 1] if expired else 0
