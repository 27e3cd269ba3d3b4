"""Snapshot of the beacon chain when a shard's view starts. Proposals are judged against it, as the leader may know nothing newer."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.chains.beacon_chain import BeaconChain
from node.core.context import Context

CROSSLINKING_BLOCKS = 2
"""Number of beacon blocks that it can take to crosslink a final shard block. The very next one may be too far along to include it."""


@dataclass(frozen=True, slots=True)
class ViewStart:
    """The beacon chain's status when a shard's view started. The view's proposal is judged against this, not against later changes."""

    at_ms: int
    """Monotonic time at which the view started."""
    beacon_height: int
    """Height of the local final beacon head when the view started."""
    is_closing: bool
    """True if the shard's committee handover began before the newest beacon block, which need not be final.

    Validators then vote only for the committee's last block. Ordinary blocks would be at risk: if the handover times out, all blocks that
    are not crosslinked yet are rolled back.
    """

    is_ending: bool
    """True if the committee handover is about to time out. No new shard block could be crosslinked before then, so none gets a vote."""

    @classmethod
    def now(cls, context: Context, beacon: BeaconChain, shard: int, epoch: int) -> ViewStart:
        """Take a snapshot of the beacon chain's status for a shard whose current consensus instance started in `epoch`."""
        state = beacon.newest_state
        record = state.shards[shard]
        is_closing = record.instance_epoch == epoch and 0 < record.closes_from < state.height
        blocks_left = record.closes_from + context.parameters.handover_blocks - state.height
        return cls(context.now.monotonic_ms, beacon.tree.head.info.height, is_closing, is_closing and blocks_left < CROSSLINKING_BLOCKS)
