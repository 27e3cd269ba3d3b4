"""Beacon chain status at the start of a shard's view. Proposals are judged by it, since their leader could not know anything newer."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.chains.beacon_chain import BeaconChain
from node.core.context import Context

CROSSLINKING_BLOCKS = 2
"""Beacon blocks needed to crosslink a final shard block. It is two, because the next one may already be under construction."""


@dataclass(frozen=True, slots=True)
class ViewStart:
    """Beacon chain status when a shard's view started. Judging a proposal by it keeps later changes from counting against the leader."""

    at_ms: int
    """Monotonic time at which the view started."""
    beacon_height: int
    """Height of the local final beacon head when the view started."""
    is_closing: bool
    """True if the beacon chain has a block, final or not, above the one that started this shard's committee handover.

    Validators then vote only for the committee's last block, which must wait until that beacon block is final. If the wait is long, the
    handover is forced, and ordinary shard blocks that were not crosslinked in time would be rolled back.
    """

    is_ending: bool
    """True if the committee will be replaced by force so soon that not even its last block could be crosslinked in time."""

    @classmethod
    def now(cls, context: Context, beacon: BeaconChain, shard: int, epoch: int) -> ViewStart:
        """Take a snapshot of the beacon chain's status for a shard whose current consensus instance started in `epoch`."""
        state = beacon.newest_state
        record = state.shards[shard]
        is_closing = record.instance_epoch == epoch and 0 < record.closes_from < state.height
        blocks_left = record.closes_from + context.parameters.handover_blocks - state.height
        return cls(context.now.monotonic_ms, beacon.tree.head.info.height, is_closing, is_closing and blocks_left < CROSSLINKING_BLOCKS)
