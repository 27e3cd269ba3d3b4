"""Fetches the beacon blocks that a checkpoint skipped, when a shard needs them (docs/contributing/decisions/catching-up.md).

A shard needs data from the beacon state after a block. So the node replays the blocks from its own state before the checkpoint. If peers
have pruned those, it starts from an older checkpoint. Blocks are verified as in range sync.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Mapping, Sequence

from consensus.beacon.committees import committee_of, instance_of
from consensus.beacon.lineage import SetProof, check_certificate
from consensus.beacon.state import BeaconState
from consensus.simplex.events import BlockInfo
from node.core import records
from node.core.chains.beacon.chain import VALIDATED_PER_TURN_MAX, BeaconChain, shard_openings
from node.core.chains.beacon.records import decode_block, persist_block
from node.core.chains.responses import ChainVerifier
from node.core.chains.shard.chain import ShardChain
from node.core.checkpoint_sync import verified_state
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.bounds import read_height
from node.core.history.gaps import Gap, Gaps
from node.core.sync.fetch import PendingRequest
from node.core.sync.needs import GapCheckpointNeed, GapRangeNeed
from node.core.sync.patience import earned_ms
from node.core.sync.postponement import Postponement
from node.core.sync.range_requests import RangeRequests
from node.core.sync.ranges import is_far
from node.core.sync.runs import size_bytes
from node.core.sync.sources import REFUSALS_MAX
from p2p.messages import BLOCKS_PER_RESPONSE_MAX, Blocks, BlocksByRange, Checkpoint, CheckpointAfter, CheckpointPage
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding, InvalidProof
from primitives.votes import Certificate

EMPTY_RESPONSES_MAX = 20
"""Number of empty responses without progress after which a peer is scanned, even if other peers have pruned or are dripping."""
NEXT_PEER_MS = 1_000
"""Interval at which the next peer is asked. A peer that delivers fast enough is also asked again at once."""


def _is_waiting(shard: ShardChain) -> bool:
    return shard.validation.lacks_reference or shard.validation.lacks_head_reference or bool(shard.instances.next)


class _GapVerifier(ChainVerifier):
    """The `RangeVerifier` for the beacon committee at the start of a gap. It expects no range while another one is being replayed."""

    def __init__(self, beacon: BeaconChain, gap: Gap, *, is_replaying: bool) -> None:
        super().__init__(beacon)
        self._state = gap.state
        self._is_replaying = is_replaying

    def expects(self, certificate: Certificate) -> bool:
        return not self._is_replaying and certificate.instance == instance_of(self._state, self._chain.number)

    def finalizes(self, certificate: Certificate, infos: Sequence[BlockInfo]) -> bool:
        committee = committee_of(self._state, self._chain.number)
        check_certificate(certificate, infos[-1].root, certificate.instance, committee, self._chain.context.verifier, "the block range")
        return True


class Backfill:
    """Closes gaps in the beacon history. Call `advance` once per turn."""

    def __init__(self, context: Context, beacon: BeaconChain, shards: Mapping[int, ShardChain], gaps: Gaps) -> None:
        self._context = context
        self._beacon = beacon
        self._shards = shards
        self._gaps = gaps
        self._queue: deque[bytes] = deque()
        """The verified blocks of one response that await their replay."""
        self._source: tuple[Peer, int, Certificate] | None = None
        """The sender of the queued blocks, the end of their gap, and the finalization of the response's last block."""
        self._keeps_turn = True
        """Whether that sender is asked again at once. On slow links no other peer is asked meanwhile, so it must be fast enough."""
        self._has_written = False
        self._stored_ms = -1
        """Time at which the last block was stored. It outdates the requests for a checkpoint."""
        self._next_ms = 0
        self._turns = 0
        self._postponement = Postponement(context.parameters.block_time_ms)
        self._requests: dict[int, RangeRequests] = {}
        """The size of the ranges and the scans of each gap, by its end."""
        self._needed_end = 0
        """End of the newest gap that a shard has needed. Only a newer gap renews the patience."""
        self._refusing: set[Peer] = set()
        """The peers that have failed to serve blocks since the last progress."""
        self._empty: Counter[Peer] = Counter()
        """Number of each peer's empty responses since the last progress."""
        self._may_offer: set[Peer] = set()
        """The peers that have not been asked for a checkpoint since their last turn. Checkpoints could otherwise follow without end."""

    def advance(self) -> None:
        """Replay some queued blocks, ask the next peer if a shard needs a gap, and tell the shards whether to wait."""
        context = self._context
        now_ms = context.now.monotonic_ms
        is_progressing = self._has_written or bool(self._queue)
        if self._has_written:  # The last turn's records are readable now.
            self._has_written = False
            for shard in self._shards.values():
                shard.follow_beacon(self._beacon.final_state)
        if self._queue:
            self._replay()
        needed = self._needed()
        peers = context.fetcher.peers
        self._requests = {end: requests for end, requests in self._requests.items() if end in self._gaps.by_end}
        if not needed:
            self._refusing.clear()
            self._empty.clear()
            self._postponement.update(now_ms, is_busy=False)
            self._beacon.is_backfilling = is_progressing
            return
        if needed[-1].end > self._needed_end:
            self._needed_end = needed[-1].end
            self._postponement.start(now_ms)
        self._refusing.intersection_update(peers)
        is_scanning = any(self._requests_of(gap).is_promising for gap in needed)
        pending = self.pending()
        self._postponement.update(now_ms, is_busy=is_scanning or (self._is_slow and bool(pending)))
        has_source = len(self._refusing) < len(peers) or is_scanning or any(sent.is_overdue for sent in pending)
        self._beacon.is_backfilling = is_progressing or (has_source and not self._postponement.is_over(now_ms))
        if peers and now_ms >= self._next_ms and self._may_send(needed[0]):
            self._empty = Counter({peer: self._empty[peer] for peer in peers})
            self._next_ms = now_ms + NEXT_PEER_MS
            self._turns += 1
            peer = peers[self._turns % len(peers)]
            self._may_offer = self._may_offer.intersection(peers) | {peer}
            self._request(peer, needed[0])

    def _needed(self) -> list[Gap]:
        """Return the gaps that may hold a beacon block or a committee that a shard is waiting for, oldest first."""
        if not self._gaps.by_end:
            return []
        heights = [shard.tree.head.executed.reference_height for shard in self._shards.values() if _is_waiting(shard)]
        return [gap for end, gap in sorted(self._gaps.by_end.items()) if heights and min(heights) < end]

    @property
    def _height_min(self) -> int:
        """The lowest height to replay from. Older blocks are pruned here, or signed by committees that the operator does not trust."""
        trusted = self._context.trusted
        return max(read_height(self._context.read, records.BEGINS_KEY), 0 if trusted is None else trusted.height)

    def _is_unwanted(self, gap: Gap) -> bool:
        """Return whether a replay of a gap would undo a checkpoint start. A database near its shard's crosslink may be the last copy."""
        if not self._beacon.checkpoint_start.is_worth(gap.end, gap.state.height):
            return False
        positions = [shard.position() for shard in self._shards.values() if _is_waiting(shard)]
        return gap.state.height == 0 or all(is_far(at.proven, at.final) for at in positions)

    # -- requests

    def pending(self) -> list[PendingRequest]:
        """Return the requests in flight for skipped blocks, and for checkpoints among them."""
        return self._context.fetcher.pending(GapRangeNeed, GapCheckpointNeed)

    @property
    def _is_slow(self) -> bool:
        return self._context.has_slow_links or any(sent.is_overdue for sent in self.pending())

    def _requests_of(self, gap: Gap) -> RangeRequests:
        if gap.end not in self._requests:
            self._requests[gap.end] = RangeRequests(self._context.fetcher, self._beacon.number)
        self._requests[gap.end].follow(gap.state.height + 1, None, self._context.now.monotonic_ms, gap.end)
        return self._requests[gap.end]

    def _may_send(self, gap: Gap) -> bool:
        """Return whether another request may start. On slow links, it waits for the pending ones."""
        if not self._is_slow:
            return True
        pending = [sent for sent in self.pending() if self._is_current(sent)]
        return not self._queue and self._requests_of(gap).may_send(pending, self._context.now.monotonic_ms)

    def _is_current(self, sent: PendingRequest) -> bool:
        gap = self._gap_for(sent)
        return sent.sent_ms > self._stored_ms if gap is None else self._requests_of(gap).is_current(sent)

    def is_wanted(self, sent: PendingRequest) -> bool:
        """Return whether an overdue request can still deliver something that a shard needs."""
        return bool(self._needed()) and self._is_current(sent)

    def _request(self, peer: Peer, gap: Gap) -> None:
        context = self._context
        if gap.state.height < self._height_min or self._is_unwanted(gap):
            self._on_refusal(peer, gap, has_pruned=True)
        elif all(context.fetcher.sent_ms(GapRangeNeed(peer, gap.end, is_scan)) is None for is_scan in (False, True)):
            requests = self._requests_of(gap)
            request = requests.request(peer, gap.state.height + BLOCKS_PER_RESPONSE_MAX, context.now.monotonic_ms)
            context.request_from(peer, GapRangeNeed(peer, gap.end, requests.is_scanning(peer)), request)

    def _on_empty(self, sent: PendingRequest, gap: Gap) -> None:
        """Look further on for a finalization, if the range has shrunk or peers keep refusing it."""
        peer = sent.peer
        requests = self._requests_of(gap)
        self._empty[peer] += 1
        if self._empty[peer] >= EMPTY_RESPONSES_MAX or all(self._empty[other] >= REFUSALS_MAX for other in self._context.fetcher.peers):
            requests.start_scan(peer)
        if requests.on_empty(sent, self._context.now.monotonic_ms):
            self._context.observe("ranges_without_finalization", chain=str(self._beacon.number))
            self._request(peer, gap)
            return
        requests.on_failure(peer)
        if not sent.is_overdue:
            self._on_refusal(peer, gap, has_pruned=False)

    def _on_refusal(self, peer: Peer, gap: Gap, *, has_pruned: bool) -> None:
        """Ask a peer that lacks the start of a gap for the next gap. After the last one, ask for its checkpoint."""
        self._refusing.add(peer)
        if newer := [other for other in self._needed() if other.end > gap.end]:
            self._request(peer, newer[0])
        elif has_pruned and peer in self._may_offer:
            self._may_offer.remove(peer)
            self._context.request_from(peer, GapCheckpointNeed(peer), CheckpointAfter(self._beacon.instance.epoch))

    def on_response(self, sent: PendingRequest, response: object) -> None:
        """Verify a peer's blocks or checkpoint. Penalize the peer if they are forged."""
        try:
            if isinstance(sent.need, GapCheckpointNeed):
                for needed in self._needed() if sent.is_overdue else ():
                    self._requests_of(needed).patience.on_transfer(self._context.now.monotonic_ms - sent.sent_ms)
                if isinstance(response, CheckpointPage) and response.checkpoint:
                    self._on_checkpoint(sent.peer, response.checkpoint[0])
            elif (gap := self._gap_for(sent)) is not None:
                if not isinstance(response, Blocks):
                    self._on_empty(sent, gap)
                elif response == Blocks((), ()):
                    self._requests_of(gap).on_failure(sent.peer)
                    self._on_refusal(sent.peer, gap, has_pruned=True)
                else:
                    self._on_blocks(sent, gap, response)
        except InvalidProof:
            self._context.penalize(sent.peer, BlockReason.BAD_PARENT_CERTIFICATE)
        except (InvalidBlock, InvalidEncoding) as error:
            self._context.penalize(sent.peer, error.reason)

    def _gap_of(self, height: int) -> Gap | None:
        """Return the oldest gap that ends at or above `height`."""
        return next((gap for end, gap in sorted(self._gaps.by_end.items()) if end >= height), None)

    def _gap_for(self, sent: PendingRequest) -> Gap | None:
        """Return the gap whose blocks a request is for, or None if it is closed or the request is for a checkpoint."""
        if isinstance(sent.need, GapRangeNeed) and sent.need.is_scan:
            return self._gaps.by_end.get(sent.need.gap_end)
        return self._gap_of(sent.request.first_height) if isinstance(sent.request, BlocksByRange) else None

    def _on_blocks(self, sent: PendingRequest, gap: Gap, response: Blocks) -> None:
        """Queue the run that a peer's blocks complete, or continue the peer's scan. Raise `Rejection` if they are forged."""
        context = self._context
        now_ms = context.now.monotonic_ms
        requests = self._requests_of(gap)
        is_current = requests.is_current(sent)
        is_slow = self._is_slow or sent.is_overdue
        verifier = _GapVerifier(self._beacon, gap, is_replaying=bool(self._queue))
        delivery = requests.on_blocks(sent, response, verifier, now_ms, is_slow=is_slow)
        if delivery is None:
            requests.on_failure(sent.peer)
            return
        context.effects += delivery.effects
        allowed_ms = len(delivery.blocks) * context.parameters.block_time_ms // 2 + earned_ms(size_bytes(delivery.blocks))
        self._keeps_turn = not is_slow or now_ms - sent.sent_ms <= allowed_ms
        if delivery.run is None:
            if is_current and self._keeps_turn:
                self._request(sent.peer, gap)
            return
        blocks, certificate = delivery.run
        if blocks[0].info.height > gap.state.height + 1:
            requests.scan_below(blocks[-1].info.height)
        elif not self._queue and not self._is_dripping(gap, blocks[-1].info.height):
            self._queue.extend(block.data for block in blocks if gap.state.height < block.info.height <= gap.end)
            self._source = sent.peer, gap.end, certificate

    def _is_dripping(self, gap: Gap, last: int) -> bool:
        """Return whether the blocks up to height `last` are too few and too late. They would only interrupt the shards' state sync."""
        is_few = last < gap.end and not is_far(last, gap.state.height)
        positions = [shard.position() for shard in self._shards.values() if _is_waiting(shard)]
        return is_few and self._postponement.is_over(self._context.now.monotonic_ms) and all(at.final < at.proven for at in positions)

    def _on_checkpoint(self, peer: Peer, checkpoint: Checkpoint) -> None:
        """Continue from a checkpoint that lies inside a gap. The older part of the gap stays open."""
        context = self._context
        number = self._beacon.number
        block, root = decode_block(checkpoint.block)
        epoch = checkpoint.finalization.instance.epoch
        gap = self._gap_of(block.height)
        if self._queue or gap is None or not max(gap.state.height + 1, self._height_min) <= block.height < gap.end:
            return
        proof = context.read(records.set_proof_key(number, epoch))
        if (epoch and proof is None) or (context.trusted and epoch * context.parameters.epoch_length < context.trusted.height):
            return
        members = self._beacon.first_members[number] if proof is None else SetProof.decode(proof).members
        state = verified_state(context, checkpoint, members)
        self._store(checkpoint.block, gap.state, state, checkpoint.finalization)
        self._request(peer, self._gaps.split(gap, state, root))

    # -- replay

    def _replay(self) -> None:
        assert self._source is not None, "queued blocks have a source"
        peer, end, certificate = self._source
        context = self._context
        for _ in range(min(len(self._queue), VALIDATED_PER_TURN_MAX)):
            data = self._queue.popleft()
            gap = self._gaps.by_end.get(end)
            state = None if gap is None else self._state_after(gap, data)
            if gap is None or state is None:
                self._queue.clear()
                return
            self._store(data, gap.state, state, certificate)
            self._gaps.shrink(gap, state, decode_block(data)[1])
            context.observe("beacon_blocks_backfilled")
            self._postponement.on_block(len(data), context.now.monotonic_ms)
        if self._keeps_turn and not self._queue and end in self._gaps.by_end:
            self._request(peer, self._gaps.by_end[end])

    def _state_after(self, gap: Gap, data: bytes) -> BeaconState | None:
        """Return the state after a gap's next block, or None if the block does not fit or has been pruned meanwhile."""
        context = self._context
        block, root = decode_block(data)
        if gap.state.height < self._height_min or (block.height == gap.end and root != self._beacon.root_at(gap.end)):
            return None
        try:
            return context.transition(
                gap.state,
                block,
                parent_root=gap.root,
                genesis_root=context.genesis.root,
                parameters=context.parameters,
                scheme=context.scheme,
                verified=context.verified,
            )
        except InvalidBlock:
            return None

    def _store(self, data: bytes, before: BeaconState, state: BeaconState, certificate: Certificate) -> None:
        """Write a skipped block with its records, and pass on the shard committees that have taken over since the state `before`."""
        context = self._context
        root = decode_block(data)[1]
        persist_block(self._context, data, root, state)
        if certificate.root == root:
            context.persist(records.certificate_key(self._beacon.number, state.height), certificate.encode())
        for number, opening in shard_openings([record.instance_epoch for record in before.shards], state):
            shard = self._shards.get(number)
            if shard is not None and shard.instance.epoch < opening.members.epoch:
                shard.open_next(opening)
                shard.follow_beacon(self._beacon.final_state)
            else:
                context.persist(records.instance_key(number, opening.members.epoch), opening.encode())
        self._refusing.clear()
        self._empty.clear()
        self._has_written = True
        self._stored_ms = context.now.monotonic_ms
        self._beacon.has_more = True
