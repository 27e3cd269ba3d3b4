"""Building the crosslink that reports a shard's newest final block to the beacon chain."""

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
    """Return the crosslink for a shard's final `head` on top of a beacon `state`, or None if it is already recorded or invalid."""
    record = state.shards[shard]
    if ShardHeader.decode(head.header).number <= record.height or head.finalization.instance.epoch != record.instance_epoch:
        return None
    link = build_crosslink(state, head.header, head.summary, head.finalization)
    if link is None:
        return None
    try:
        check_crosslink(state, link, context.parameters, context.verifier)
    except InvalidBlock as error:
        # omit a shard that exceeded its bounds, so that it cannot invalidate the beacon block
        context.observe("crosslinks_refused", chain=str(shard), reason=error.reason.code)
        return None
    return link
