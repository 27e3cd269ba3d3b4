"""Final blocks of shards that run elsewhere: any leader of the beacon chain can crosslink them (PROTOCOL 4)."""

from __future__ import annotations

from consensus.beacon.committees import committee_of, instance_of
from consensus.beacon.state import BeaconState
from node.core.chains.crosslinking import make_crosslink
from node.core.context import Context
from node.core.effects import Peer
from p2p.messages import ShardHead
from primitives.blocks import Crosslink
from primitives.errors import EncodingReason, InvalidConsensusMessage, InvalidEncoding
from primitives.headers import ShardHeader


class ShardHeads:
    """The newest head of each shard that was gossiped, as far as it made a valid crosslink.

    Others are forgotten: a corrupted committee could otherwise leave one behind that hides those of its successors.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._heads: dict[int, ShardHead] = {}
        self._cached: tuple[BeaconState, dict[int, Crosslink]] | None = None

    def add(self, head: ShardHead, state: BeaconState, peer: Peer) -> bool:
        """Whether a head that a peer wrote is news; `state` is that of the final beacon head."""
        shard = head.finalization.instance.chain
        if not 0 <= shard < state.beacon:
            return False
        try:
            if {len(head.summary.incoming), len(head.summary.outgoing)} != {state.beacon + 1}:
                raise InvalidEncoding(EncodingReason.MALFORMED, "a Summary has as many channels as there are chains")
            if head.finalization.instance == instance_of(state, shard):
                # whoever forges finalizations must not have them checked again and again
                self._context.verifier.certificate(head.finalization, committee_of(state, shard))
            is_new = not self._has_newer(state, head) and self._crosslink(state, head) is not None
        except (InvalidEncoding, InvalidConsensusMessage) as error:
            self._context.penalize(peer, error.reason)
            return False
        if is_new:
            self._heads[shard] = head
            self._cached = None
        return is_new

    def _has_newer(self, state: BeaconState, head: ShardHead) -> bool:
        """Whether a head at least as high is held and still makes a crosslink."""
        known = self._heads.get(head.finalization.instance.chain)
        if known is None or ShardHeader.decode(known.header).number < ShardHeader.decode(head.header).number:
            return False
        return self._crosslink(state, known) is not None

    def newest(self, shard: int) -> ShardHead | None:
        """The newest head of a shard that was gossiped; None where the beacon chain may know more."""
        return self._heads.get(shard)

    def crosslinks(self, state: BeaconState) -> dict[int, Crosslink]:
        """By shard: the crosslinks that a block on this state can carry."""
        if self._cached is None or self._cached[0] is not state:
            links = {shard: self._crosslink(state, head) for shard, head in self._heads.items()}
            self._cached = state, {shard: link for shard, link in links.items() if link is not None}
        return self._cached[1]

    def _crosslink(self, state: BeaconState, head: ShardHead) -> Crosslink | None:
        return make_crosslink(self._context, head.finalization.instance.chain, state, head)
