"""Checkpoint sync: skips ahead to a recent beacon state if peers have pruned the next blocks, or the operator asks for it.

Each beacon committee vouches for the next. So the node must trust all committees since its head, or since a configured trusted block.
See docs/reference/protocol/beacon.md#sync-and-restart and docs/reference/protocol/consensus.md#known-limits.
"""

from __future__ import annotations

from dataclasses import dataclass

from consensus.beacon.lineage import check_certificate
from consensus.beacon.staked import OutgoingReceipt
from consensus.beacon.state import BeaconState, EpochSet
from node.core import records
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.beacon.lineage import Lineage
from node.core.chains.beacon.records import decode_block
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.checkpoint_start import RETRY_MS
from node.core.history.checkpoints import WANTS_ANCHOR, decode_state
from node.core.history.gaps import Gaps
from node.core.sync.fetch import PendingRequest
from node.core.sync.needs import CheckpointNeed
from node.core.sync.patience import TIMEOUT_MS, Patience
from node.core.sync.ranges import is_far
from p2p.messages import Checkpoint, CheckpointAfter, CheckpointPage
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding, InvalidProof
from primitives.votes import Instance

PEERS_ASKED_MAX = 8
"""Maximum number of peers from which the node requests a checkpoint at a time."""
OFFERS_WAIT_MS = 3_000
"""After receiving the first valid checkpoint, the node waits at most this many ms for other peers' checkpoints."""


@dataclass(frozen=True, slots=True)
class _Offer:
    """A verified checkpoint that the node may adopt."""

    checkpoint: Checkpoint
    state: BeaconState
    opening: records.Opening
    undelivered: list[OutgoingReceipt]


def verified_state(context: Context, checkpoint: Checkpoint, members: EpochSet) -> BeaconState:
    """Return the state of a checkpoint that the beacon committee `members` has finalized.

    Raises:
        InvalidProof, InvalidBlock, InvalidEncoding: the checkpoint is forged.
        InvalidBlock: UNKNOWN_VERSION, if the block is final but its state may have a layout that this release cannot decode.
    """
    block, root = decode_block(checkpoint.block)
    instance = Instance(context.parameters.beacon, members.epoch)
    check_certificate(checkpoint.finalization, root, instance, members.everyone, context.verifier, "the checkpoint")
    if block.version not in context.known_versions:
        raise InvalidBlock(BlockReason.UNKNOWN_VERSION, f"the checkpoint has the unknown version {block.version}")
    state = decode_state(checkpoint.state, context.parameters)
    if state.hash_tree_root() != block.state_root:
        raise InvalidBlock(BlockReason.BAD_STATE_ROOT, "the checkpoint's state does not match its block")
    return state


class CheckpointSync:
    """Fetches, verifies and adopts a beacon checkpoint. Used when `SyncPlanner` or `CheckpointStart` decides to skip blocks."""

    def __init__(self, context: Context, beacon: BeaconChain, gaps: Gaps) -> None:
        self._gaps = gaps
        self._context = context
        self._beacon = beacon
        self._lineage = Lineage(context, beacon)
        self._asked: dict[Peer, bool] = {}
        """Maps each peer in the current round of requests to whether it has finished responding."""
        self._offer: _Offer | None = None
        self._round_ms = 0
        """Start time of the current round of requests. The round's first checkpoint resets it."""
        self._rounds = 0
        """Number of rounds of requests so far."""
        self._prefers_oldest = True
        self._patience = Patience()
        self._slow_at: int | None = None
        """Final height at which a needed request was last overdue, or None. While it is set, peers are asked one at a time."""

    def _peers(self) -> list[Peer]:
        """Return the peers to ask, or [] if no checkpoint is needed. A slow download outlasts a late status or a few dripped blocks."""
        sync = self._beacon.sync
        pruned = sync.pruned_peers() if sync.must_skip or self._slow_at is not None else []
        return pruned + [peer for peer in self._beacon.start_peers() if peer not in pruned]

    def _follow_slow_requests(self) -> None:
        sync = self._beacon.sync
        final = self._beacon.tree.head.info.height
        is_requested = bool(self._beacon.start_peers())
        if self._slow_at is not None and not is_requested and (is_far(final, self._slow_at) or not sync.pruned_peers()):
            self._slow_at = None
        if (sync.must_skip or is_requested) and any(sent.is_overdue for sent in self._context.fetcher.pending(CheckpointNeed)):
            self._slow_at = final

    def is_wanted(self, sent: PendingRequest) -> bool:
        """Return whether an overdue request should go on. Among those that were sent together, only one does: they divide the link."""
        others = [other for other in self._context.fetcher.pending(CheckpointNeed) if other.is_overdue]
        together = [other for other in others if sent.sent_ms - other.sent_ms < TIMEOUT_MS]
        return sent.peer in self._peers() and sent.peer == together[0].peer

    def on_ended(self, sent: PendingRequest) -> None:
        """Note the duration of a request, so that the next one gets enough time alone."""
        if sent.is_overdue and self._slow_at is not None:
            self._patience.on_transfer(self._context.now.monotonic_ms - sent.sent_ms)

    def advance(self) -> None:
        """Take the next step of checkpoint sync: request checkpoints from peers, or adopt the best one received."""
        beacon = self._beacon
        beacon.checkpoint_start.advance(beacon.tree.head.info.height, beacon.lineage_height, has_peers=bool(beacon.start_peers()))
        self._follow_slow_requests()
        peers = self._peers()
        now_ms = self._context.now.monotonic_ms
        if not peers:
            self._asked = {}
            self._offer = None
            self._prefers_oldest = self._prefers_oldest or self._context.is_recent(self._beacon.final_state.timestamp)
        elif self._offer is not None:
            # Consensus may be about to deliver a block that is near, so such an offer always waits.
            is_near = not is_far(self._offer.state.height, self._beacon.tree.head.info.height)
            if (all(self._asked.values()) and not is_near) or now_ms - self._round_ms >= OFFERS_WAIT_MS:
                self._adopt(self._offer)
        elif now_ms - self._round_ms >= self._round_interval_ms():
            self._start_round(peers, now_ms)

    def _round_interval_ms(self) -> int:
        if self._beacon.checkpoint_start.is_missed and not self._beacon.sync.must_skip:
            return RETRY_MS
        return 2 * self._context.parameters.delta_ms if all(self._asked.values()) else OFFERS_WAIT_MS

    def _start_round(self, peers: list[Peer], now_ms: int) -> None:
        # The wait counts from the start of the round. A peer could otherwise renew it with each page of committee changes.
        pending = self._context.fetcher.pending(CheckpointNeed)
        if self._slow_at is None:
            start = self._rounds * PEERS_ASKED_MAX % len(peers)
            chosen = (peers[start:] + peers[:start])[:PEERS_ASKED_MAX]
        elif self._patience.is_over(now_ms - self._round_ms, len(pending)):
            start = self._rounds % len(peers)
            chosen = [peer for peer in peers[start:] + peers[:start] if all(sent.peer != peer for sent in pending)][:1]
        else:
            return
        self._round_ms = now_ms
        self._rounds = self._rounds + 1
        self._asked = dict.fromkeys(chosen, False)
        for peer in chosen:
            self._request(peer)

    def _request(self, peer: Peer) -> None:
        self._context.request_from(peer, CheckpointNeed(peer), CheckpointAfter(self._lineage.known_epoch(peer)))

    def on_page(self, peer: Peer, epoch: int, page: CheckpointPage | None) -> None:
        """Process a peer's response during checkpoint sync. Penalize the peer if the response is invalid."""
        if peer not in self._peers():
            return
        self._asked[peer] = True
        if page is None:
            if self._lineage.needs_anchor and epoch < WANTS_ANCHOR:
                self._context.request_from(peer, CheckpointNeed(peer), CheckpointAfter(WANTS_ANCHOR + epoch))
            return
        try:
            if bool(page.handovers) == bool(page.checkpoint):
                raise InvalidBlock(BlockReason.MALFORMED, "the peer sent both committee handovers and a checkpoint, or neither")
            if page.checkpoint:
                self._consider(page.checkpoint[0])
            elif self._lineage.extend(peer, epoch % WANTS_ANCHOR, page.handovers):
                self._asked[peer] = False
                self._request(peer)
        except InvalidProof:
            self._context.penalize(peer, BlockReason.BAD_PARENT_CERTIFICATE)
        except (InvalidBlock, InvalidEncoding) as error:
            self._context.penalize(peer, error.reason)

    def _consider(self, checkpoint: Checkpoint) -> None:
        """Verify a checkpoint, and keep it if it is the best one received in the current round of requests."""
        context = self._context
        certificate = checkpoint.finalization
        block, root = decode_block(checkpoint.block)
        opening = self._lineage.opening(certificate.instance.epoch)
        if opening is None or not self._is_useful(block.height):
            return
        if context.trusted is not None and context.trusted.conflict(block.height, root):
            return
        try:
            state = verified_state(context, checkpoint, opening.members)
        except InvalidBlock as error:
            if error.reason is not BlockReason.UNKNOWN_VERSION:
                raise
            self._beacon.stop_at(block, certificate, is_first=False)
            return
        # The genesis schedule may have overtaken the upgrade since, so it is judged at the time of this node's head.
        self._beacon.upgrades.check(self._beacon.upgrades.active, block, self._beacon.final_state.timestamp)
        offer = _Offer(checkpoint, state, opening, self._undelivered(checkpoint, state))
        if self._offer is None:
            self._offer = offer
            self._round_ms = context.now.monotonic_ms
        elif (state.height < self._offer.state.height) == self._prefers_oldest:
            self._offer = offer

    def _is_useful(self, height: int) -> bool:
        """Return whether this node is far enough behind to skip to a checkpoint at `height`."""
        beacon = self._beacon
        final = beacon.tree.head.info.height
        if beacon.start_peers() and not beacon.sync.must_skip:
            return beacon.checkpoint_start.is_worth(height, final)
        is_live = beacon.position().is_live
        return not beacon.halted and (is_far(height, final) if is_live else height > final)

    def _adopt(self, offer: _Offer) -> None:
        """Jump the beacon chain forward to a checkpoint that a peer offered, skipping the blocks in between."""
        context = self._context
        beacon = self._beacon
        height = offer.state.height
        self._asked = {}
        self._offer = None
        self._slow_at = None
        if not self._is_useful(height):
            return
        # The oldest offer keeps most of the beacon blocks that stalled shards need. If it proves stale, the newest leads to the head.
        self._prefers_oldest = False
        context.observe("checkpoints_adopted", height=str(height), skipped=str(height - beacon.tree.head.info.height - 1))
        self._gaps.open(beacon.final_state, beacon.tree.head.info.root, height)
        self._lineage.on_skip()
        beacon.checkpoint_start.restart()
        older, newer = records.CHECKPOINT_KEYS
        context.persist(older, None)
        context.persist(newer, offer.checkpoint.encode())
        for peer in beacon.sync.sources.claims():
            beacon.sync.sources.forgive(peer)
        beacon.skip_to(offer.checkpoint.block, offer.state, offer.checkpoint.finalization, offer.opening, offer.undelivered)

    def _undelivered(self, checkpoint: Checkpoint, state: BeaconState) -> list[OutgoingReceipt]:
        """Return the beacon chain's undelivered receipts from a checkpoint. Raise `InvalidBlock` if they do not match `state`."""
        totals = [state.recorded_in(state.beacon, shard) for shard in range(state.beacon)]
        found: list[OutgoingReceipt] = []
        for receipt in checkpoint.receipts:
            shard = receipt.destination
            if receipt.source != state.beacon or shard >= state.beacon or receipt.nonce != totals[shard].count:
                raise InvalidBlock(BlockReason.BAD_INBOUND, "a message in the checkpoint has the wrong source, destination or nonce")
            found.append(OutgoingReceipt(totals[shard].accumulator, receipt))
            totals[shard] = totals[shard].add((receipt,), self._context.parameters.receipt_form)
        if totals != [state.recorded_out(state.beacon, shard) for shard in range(state.beacon)]:
            raise InvalidBlock(BlockReason.BAD_INBOUND, "the checkpoint's messages do not match its state")
        return found
