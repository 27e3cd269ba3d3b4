"""What the leader of a shard's view could know when it began to build: the vote rules go by that moment."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.chains.beacon_chain import BeaconChain
from node.core.context import Context

CROSSLINKING_BLOCKS = 2
"""Beacon blocks until a shard's final block is crosslinked: the leader of the next one may have begun without it."""


@dataclass(frozen=True, slots=True)
class ViewStart:
    """How long its block takes to build, and to execute here, is not held against the leader: a limit would be a stop for slow machines."""

    at_ms: int
    """Monotonic."""
    beacon_height: int
    """Of the final beacon head here."""
    is_closing: bool
    """The beacon chain has gone on above the block that ends the running instance, if only by blocks that are not final.

    The boundary needs a final one. Where those take long, the instance may be closed by force before, and that undoes final blocks which
    are not crosslinked. So no more of them are made.
    """

    is_ending: bool
    """The instance is closed by force so soon that not even its boundary can be crosslinked in time."""

    @classmethod
    def now(cls, context: Context, beacon: BeaconChain, shard: int, epoch: int) -> ViewStart:
        """As things are now; `epoch` is that of the shard's running instance."""
        state = beacon.newest_state
        record = state.shards[shard]
        is_closing = record.instance_epoch == epoch and 0 < record.closes_from < state.height
        blocks_left = record.closes_from + context.parameters.handover_blocks - state.height
        return cls(context.now.monotonic_ms, beacon.tree.head.info.height, is_closing, is_closing and blocks_left < CROSSLINKING_BLOCKS)
