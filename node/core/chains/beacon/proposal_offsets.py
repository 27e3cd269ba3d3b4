"""Reports how far a proposer's clock is from this node's, for monitoring (docs/reference/health.md#clocks)."""

from __future__ import annotations

from typing import Any

from node.core.chains.tree import BlockEntry
from node.core.context import Context
from node.core.effects import Observe


def observe_proposal_offset(context: Context, entry: BlockEntry[Any], timestamp: int, parent_timestamp: int | None) -> None:
    """Report a proposed block's timestamp minus the local time of its arrival, in milliseconds.

    Skip timestamps that do not come from another machine's clock: this node's own, and repeated ones.
    """
    if entry.peer is None or parent_timestamp is None or timestamp <= parent_timestamp:
        return
    arrival_ms = context.now.wall_ms - (context.now.monotonic_ms - entry.since_ms)
    context.emit(Observe("proposal_offset_ms", {"validator": str(entry.info.proposer)}, 1000 * timestamp - arrival_ms))
