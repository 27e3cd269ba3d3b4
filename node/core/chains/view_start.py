"""Beacon chain status at the start of a shard's view. Vote rules use it, because it is what the leader could know when building."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.chains.beacon_chain import BeaconChain
from node.core.context import Context

CROSSLINKING_BLOCKS = 2
"""Number of beacon blocks needed to crosslink a final shard block. The next beacon leader may have started building without it."""


@dataclass(frozen=True, slots=True)
class ViewStart:
    """Snapshot taken when a view starts. Vote rules use it so that build and execution time never count against a slow leader."""

    at_ms: int
    """Monotonic time at which the view started."""
    beacon_height: int
    """Height of the local final beacon head when the view started."""
    is_closing: bool
    """True if the beacon chain has grown past the block that closes the running instance, even if only by unfinalized blocks.

    The shard's boundary must reference a final beacon block. If that takes long, a forced close may roll back final blocks that are not
    crosslinked, so the shard stops producing them.
    """

    is_ending: bool
    """True if a forced close of the instance is so near that not even its boundary block can be crosslinked in time."""

    @classmethod
    def now(cls, context: Context, beacon: BeaconChain, shard: int, epoch: int) -> ViewStart:
        """Take a snapshot of the current beacon status for a shard whose running instance started in `epoch`."""
        state = beacon.newest_state
        record = state.shards[shard]
        is_closing = record.instance_epoch == epoch and 0 < record.closes_from < state.height
        blocks_left = record.closes_from + context.parameters.handover_blocks - state.height
        return cls(context.now.monotonic_ms, beacon.tree.head.info.height, is_closing, is_closing and blocks_left < CROSSLINKING_BLOCKS)
