"""Snapshot of the beacon chain at the start of a shard's view, so that its leader is not blamed for missing later beacon blocks."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.chains.beacon_chain import BeaconChain
from node.core.context import Context

CROSSLINKING_BLOCKS = 2
"""Number of beacon blocks allowed for crosslinking a final shard block. It is 2 because the next one may already be built."""


@dataclass(frozen=True, slots=True)
class ViewStart:
    """The beacon chain's status when a shard's view started. The view's proposal is judged against this, not against later changes."""

    at_ms: int
    """Monotonic time at which the view started."""
    beacon_height: int
    """Height of the local final beacon head when the view started."""
    is_closing: bool
    """True if the shard began to change committees before the newest notarized beacon block.

    Validators then vote only for a block that ends the old committee's service. Any other block could be lost: if the change times out,
    all blocks that are not crosslinked yet are rolled back.
    """

    is_ending: bool
    """True if the shard's committee is about to be replaced by force. A new block could not be crosslinked in time, so gets no vote."""

    @classmethod
    def now(cls, context: Context, beacon: BeaconChain, shard: int, epoch: int) -> ViewStart:
        """Take a snapshot of the beacon chain's status for a shard. `epoch` is the first epoch of the shard's current committee."""
        state = beacon.newest_state
        record = state.shards[shard]
        is_closing = record.instance_epoch == epoch and 0 < record.closes_from < state.height
        blocks_left = record.closes_from + context.parameters.handover_blocks - state.height
        return cls(context.now.monotonic_ms, beacon.tree.head.info.height, is_closing, is_closing and blocks_left < CROSSLINKING_BLOCKS)

    def is_handover_overdue(self, closing_since_ms: int | None, delta_ms: int) -> bool:
        """Return whether the committee should have handed over by the view's start. Only the committee's last block then gets a vote.

        `closing_since_ms` is the monotonic time when this node learned of the committee change, or None if there is no change.
        """
        return self.is_closing or (closing_since_ms is not None and self.at_ms - closing_since_ms >= 2 * delta_ms)
