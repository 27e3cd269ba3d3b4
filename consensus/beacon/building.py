"""The beacon proposer's side: building crosslinks and blocks (docs/reference/protocol/beacon.md#beacon-blocks)."""

from __future__ import annotations

from dataclasses import replace

from consensus.beacon.committees import compute_epoch, instance_of
from consensus.beacon.epochs import is_boundary_reference
from consensus.beacon.state import BeaconState
from consensus.beacon.transition import apply_block
from primitives.blocks import BeaconBlock, Crosslink, Evidence, SummaryChange
from primitives.forks import GENESIS_VERSION
from primitives.headers import ShardHeader
from primitives.operations import Operation, encode_operation
from primitives.parameters import Parameters
from primitives.receipts import ChannelTotals, Summary
from primitives.types import ZERO_ROOT, Root
from primitives.votes import Certificate


def build_crosslink(state: BeaconState, header: bytes, summary: Summary, finalization: Certificate) -> Crosslink | None:
    """Return the crosslink for a finalized shard block, given the block's `header` and `summary`.

    Return None if the block is not above the last crosslinked one, or was not finalized by the shard's current committee. The result is not
    fully validated: `check_crosslink` does that.

    Raises:
        InvalidEncoding: `header` is not a shard header.
    """
    shard = finalization.instance.chain
    record = state.shards[shard]
    if finalization.instance != instance_of(state, shard) or ShardHeader.decode(header).number <= record.height:
        return None

    def changes(old: tuple[ChannelTotals, ...], new: tuple[ChannelTotals, ...]) -> tuple[SummaryChange, ...]:
        pairs = zip(old, new, strict=True)
        return tuple(SummaryChange(chain, after) for chain, (before, after) in enumerate(pairs) if after != before)

    return Crosslink(
        shard=shard,
        header=header,
        burned=summary.burned,
        fees=summary.fees,
        outgoing=changes(record.summary.outgoing, summary.outgoing),
        incoming=changes(record.summary.incoming, summary.incoming),
        finalization=finalization,
    )


def crosslink_is_work(state: BeaconState, crosslink: Crosslink) -> bool:
    """Return whether a crosslink is urgent, so that the beacon chain should build a block now instead of at its slow idle pace.

    It is urgent if it reports new receipts, fees or burned wei, or if it ends the term of the shard's committee. Empty shard blocks are not
    urgent, or else an idle network would never slow down (docs/reference/protocol/consensus.md#pacing).
    """
    record = state.shards[crosslink.shard]
    if crosslink.outgoing or crosslink.incoming:
        return True
    if (crosslink.burned, crosslink.fees) != (record.summary.burned, record.summary.fees):
        return True
    return is_boundary_reference(state, record, ShardHeader.decode(crosslink.header).parent_beacon_block_root)


def prepare_block(
    state: BeaconState,
    *,
    view: int,
    proposer: int,
    parent_root: Root,
    parent_certificate: Certificate,
    timestamp: int,
    reveal: bytes,
    crosslinks: tuple[Crosslink, ...],
    evidence: tuple[Evidence, ...],
    operations: tuple[Operation, ...] = (),
    parameters: Parameters,
    version: int = GENESIS_VERSION,
) -> tuple[BeaconBlock, BeaconState]:
    """Return the beacon block that a leader proposes on `state`, including its state root, and the state after it.

    The crosslinks must have passed `check_crosslink`. Evidence and operations must be valid and new. Operations keep their order.
    If `timestamp` is earlier than the parent's timestamp, the parent's is used.

    Raises:
        InvalidBlock: a crosslink breaks a rule.
    """
    height = state.height + 1
    block = BeaconBlock(
        version=version,
        height=height,
        view=view,
        epoch=compute_epoch(height, parameters.epoch_length),
        parent_root=parent_root,
        parent_certificate=parent_certificate,
        proposer=proposer,
        timestamp=max(timestamp, state.timestamp),
        randao_reveal=reveal,
        crosslinks=tuple(sorted(crosslinks, key=lambda crosslink: crosslink.shard)),
        evidence=tuple(sorted(evidence, key=lambda one: one.first.validator)),
        operations=tuple(map(encode_operation, operations)),
        state_root=ZERO_ROOT,
    )
    after = apply_block(state, block, parameters)
    return replace(block, state_root=after.hash_tree_root()), after
