"""Building the crosslink that reports a shard's newest final block to the beacon chain."""

from __future__ import annotations

from collections.abc import Callable

from consensus.beacon.building import build_crosslink
from consensus.beacon.crosslinks import check_crosslink
from consensus.beacon.state import BeaconState
from node.core.context import Context
from p2p.messages import ShardHead
from primitives.blocks import Crosslink
from primitives.errors import InvalidBlock
from primitives.headers import ShardHeader


def make_crosslink(context: Context, shard: int, state: BeaconState, head: ShardHead) -> Crosslink | None:
    """Build a crosslink for a shard's latest final block. Return None if the beacon chain already has it or would reject it."""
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


class CrosslinkCache:
    """Caches a shard's latest crosslink, because the beacon chain requests the same one repeatedly."""

    def __init__(self, context: Context, shard: int) -> None:
        self._context = context
        self._shard = shard
        self._inputs: tuple[object, ...] = ()
        self._link: Crosslink | None = None

    def get(self, inputs: tuple[object, ...], state: BeaconState, newest: Callable[[], ShardHead | None]) -> Crosslink | None:
        """Return the crosslink for the block that `newest` returns. Reuse the last result while `inputs` holds the same objects."""
        if not self._inputs or any(new is not old for new, old in zip(inputs, self._inputs, strict=True)):
            head = newest()
            self._link = None if head is None else make_crosslink(self._context, self._shard, state, head)
            self._inputs = inputs
        return self._link
