"""The latest finalized blocks of shards not hosted here, learned by gossip. A beacon leader builds crosslinks from them."""

from __future__ import annotations

from consensus.beacon.committees import committee_of, instance_of
from consensus.beacon.state import BeaconState
from node.core.chains.shard.crosslinking import make_crosslink
from node.core.context import Context
from node.core.effects import Peer
from p2p.messages import ShardHead
from primitives.blocks import Crosslink
from primitives.errors import EncodingReason, InvalidConsensusMessage, InvalidEncoding
from primitives.headers import ShardHeader


class ShardHeads:
    """The newest final block header of each shard, as gossiped by peers. A beacon leader builds crosslinks from them.

    A header is stored only if it can be crosslinked. Otherwise a dishonest committee could replace a good header with a newer, bad one.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._heads: dict[int, ShardHead] = {}
        self._cached: tuple[BeaconState, dict[int, Crosslink]] | None = None

    def add(self, head: ShardHead, state: BeaconState, peer: Peer) -> bool:
        """Verify a shard head received from a peer. If it is valid and the newest for its shard, store it and return True."""
        shard = head.finalization.instance.chain
        if not 0 <= shard < state.beacon:
            return False
        try:
            if {len(head.summary.incoming), len(head.summary.outgoing)} != {state.beacon + 1}:
                raise InvalidEncoding(EncodingReason.MALFORMED, "the shard head's Summary has totals for the wrong number of chains")
            if head.finalization.instance == instance_of(state, shard):
                # verify first, so that a forger is penalized instead of causing repeated signature checks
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
        """Return whether the pool already holds a header that can be crosslinked and is at least as high as this one."""
        known = self._heads.get(head.finalization.instance.chain)
        if known is None or ShardHeader.decode(known.header).number < ShardHeader.decode(head.header).number:
            return False
        return self._crosslink(state, known) is not None

    def newest(self, shard: int) -> ShardHead | None:
        """Return the shard's newest valid gossiped header with its finalization certificate, or None."""
        return self._heads.get(shard)

    def crosslinks(self, state: BeaconState) -> dict[int, Crosslink]:
        """Return the crosslinks, by shard, that a beacon block on top of `state` can include."""
        if self._cached is None or self._cached[0] is not state:
            links = {shard: self._crosslink(state, head) for shard, head in self._heads.items()}
            self._cached = state, {shard: link for shard, link in links.items() if link is not None}
        return self._cached[1]

    def _crosslink(self, state: BeaconState, head: ShardHead) -> Crosslink | None:
        return make_crosslink(self._context, head.finalization.instance.chain, state, head)
