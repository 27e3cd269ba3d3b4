"""Records the beacon chain's status when a shard's view starts. Validators use it to check that view's proposal."""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import dataclass

from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.shard.outcome import ShardOutcome
from node.core.chains.tree import BlockEntry
from node.core.context import Context
from node.core.receipts.inbound import Inbound
from primitives.blocks import SHARDS_MAX, sources_of
from primitives.errors import BlockReason
from primitives.headers import ShardHeader
from primitives.parameters import Parameters

CROSSLINKING_BLOCKS = 2
"""Beacon blocks needed to crosslink a newly final shard block. The next beacon block may already be built, so it can take two."""


def excused_sources(parent: BlockEntry[ShardOutcome], epoch: int, view: int) -> Container[int]:
    """Return the sources that a block on `parent` may mark as missing, because the committee may really lack their receipts.

    A failed view excuses the next block, and a block excuses its child. Otherwise the validators that hold the receipts would refuse
    every block that the others can verify.
    """
    parent_view = parent.info.view if parent.info.epoch == epoch else 0
    if view > parent_view + 1:
        return range(SHARDS_MAX + 1)
    return sources_of(ShardHeader.decode(parent.executed.result.header).extra().missing) if parent.info.view else ()


def unexcused_omissions(header: ShardHeader, parent: BlockEntry[ShardOutcome] | None) -> Iterable[int]:
    """Return the sources that a block marks as missing, except the excused ones."""
    extra = header.extra()
    excused = () if not extra.missing or parent is None or parent.outcome is None else excused_sources(parent, extra.epoch, extra.view)
    return tuple([source for source in sources_of(extra.missing) if source not in excused])


@dataclass(frozen=True, slots=True)
class ViewStart:
    """The state of the beacon chain at the start of a shard's consensus view. It is used to validate that view's proposal."""

    at_ms: int
    """Monotonic time at which the view started."""
    beacon_height: int
    """Height of the local final beacon head when the view started."""
    is_closing: bool
    """True if the shard's committee has been due for replacement for at least one notarized beacon block.

    Validators then vote only for a block that ends the committee's term. More blocks would risk a timeout of the committee change, which
    rolls back every block that is not crosslinked yet.
    """

    is_ending: bool
    """True if the committee will be replaced by force before another block could be crosslinked. Validators then refuse new blocks."""

    @classmethod
    def now(cls, context: Context, beacon: BeaconChain, shard: int, epoch: int) -> ViewStart:
        """Capture the conditions at the start of a view: the time, the beacon height, and whether a committee change is due."""
        state = beacon.newest_state
        record = state.shards[shard]
        is_closing = record.instance_epoch == epoch and 0 < record.closes_from < state.height
        blocks_left = record.closes_from + context.parameters.handover_blocks - state.height
        return cls(context.now.monotonic_ms, beacon.tree.head.info.height, is_closing, is_closing and blocks_left < CROSSLINKING_BLOCKS)

    def is_handover_overdue(self, closing_since_ms: int | None, delta_ms: int) -> bool:
        """Return whether a committee change was overdue at the start of this view. If so, the view's block must be the committee's last.

        `closing_since_ms` is the monotonic time at which this node learned that the committee will be replaced, or None.
        """
        return self.is_closing or (closing_since_ms is not None and self.at_ms - closing_since_ms >= 2 * delta_ms)

    def refusal(
        self,
        entry: BlockEntry[ShardOutcome],
        omitted: Iterable[int],
        inbound: Inbound,
        closing_since_ms: int | None,
        parameters: Parameters,
    ) -> BlockReason | None:
        """Return why this node must not vote for a block, or None. Judge by what the node knew when the view started.

        `omitted` is the result of `unexcused_omissions` for the block.
        """
        if self.is_ending or (self.is_handover_overdue(closing_since_ms, parameters.delta_ms) and not entry.info.is_boundary):
            return BlockReason.AFTER_BOUNDARY
        if entry.executed.reference_height < self.beacon_height - parameters.reference_lag_max:
            return BlockReason.REFERENCE_TOO_OLD
        waits = [inbound.available_for_ms(source, entry.executed.summary, self.at_ms) for source in omitted]
        return BlockReason.CENSORS_RECEIPTS if any(wait_ms >= 4 * parameters.delta_ms for wait_ms in waits) else None
