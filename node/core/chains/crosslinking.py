"""Telling the beacon chain of a shard's newest final block."""

from __future__ import annotations

from consensus.beacon.building import build_crosslink
from consensus.beacon.crosslinks import check_crosslink
from consensus.beacon.state import BeaconState
from node.core.context import Context
from p2p.messages import ShardHead
from primitives.blocks import Crosslink
from primitives.errors import InvalidBlock
from primitives.headers import ShardHeader


def make_crosslink(context: Context, shard: int, state: BeaconState, head: ShardHead) -> Crosslink | None:
    """The crosslink of a final block on top of a beacon state; None if that has recorded it, or would refuse it.

    Args:
        context: of the core.
        shard: whose block it is.
        state: of the beacon block that the crosslink follows.
        head: the block, its Summary and its finalization.
    """
    record = state.shards[shard]
    if ShardHeader.decode(head.header).number <= record.height or head.finalization.instance.epoch != record.instance_epoch:
        return None
    link = build_crosslink(state, head.header, head.summary, head.finalization)
    if link is None:
        return None
    try:
        check_crosslink(state, link, context.parameters, context.verifier)
    except InvalidBlock as error:
        # a shard that broke its bounds is left out: it must not spoil the beacon block
        context.observe("crosslinks_refused", chain=str(shard), reason=error.reason.code)
        return None
    return link
