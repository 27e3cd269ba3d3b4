"""Fetches the beacon blocks that a checkpoint skipped, when a shard needs them (docs/decisions/0032-catching-up.md).

A shard needs data from the beacon state after a block. So the node replays the blocks from its own state before the checkpoint. If peers
have pruned those, it starts from an older checkpoint. Blocks are verified as in range sync.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping

from consensus.beacon.committees import committee_of, instance_of
from consensus.beacon.lineage import SetProof, check_certificate
from consensus.beacon.state import BeaconState
from node.core import records
from node.core.chains.beacon.chain import VALIDATED_PER_TURN_MAX, BeaconChain, shard_openings
from node.core.chains.beacon.records import decode_block, persist_block
from node.core.chains.shard.chain import ShardChain
from node.core.checkpoint_sync import verified_state
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.bounds import read_height
from node.core.history.gaps import Gap, Gaps
from node.core.sync.fetch import PendingRequest
from node.core.sync.ranges import check_range, is_far
from p2p.messages import BLOCKS_PER_RESPONSE_MAX, Blocks, BlocksByRange, Checkpoint, CheckpointAfter, CheckpointPage
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding, InvalidProof
from primitives.votes import Certificate

BACKFILL = "backfill"
"""Request kind of skipped beacon blocks, and of checkpoints among them."""
NEXT_PEER_MS = 1_000
"""Interval at which the next peer is asked. A peer that delivers is also asked again at once."""
PATIENCE_MS = 10_000
"""Maximum time for which shards postpone a state sync without new skipped blocks. Each block earns back half a block time."""


def _is_waiting(shard: ShardChain) -> bool:
    return shard.validation.lacks_reference or shard.validation.lacks_head_reference or bool(shard.instances.next)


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
        self._has_written = False
        self._next_ms = 0
        self._turns = 0
        self._patient_until_ms = 0
        self._needed_end = 0
        """End of the newest gap that a shard has needed. Only a newer gap renews the patience."""
        self._refusing: set[Peer] = set()
        """The peers that have failed to serve blocks since the last progress."""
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
        if not needed:
            self._refusing.clear()
            self._beacon.is_backfilling = is_progressing
            return
        if needed[-1].end > self._needed_end:
            self._needed_end = needed[-1].end
            self._patient_until_ms = now_ms + PATIENCE_MS
        self._refusing.intersection_update(peers)
        self._beacon.is_backfilling = is_progressing or (now_ms < self._patient_until_ms and len(self._refusing) < len(peers))
        if peers and now_ms >= self._next_ms:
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

    # -- requests

    def _request(self, peer: Peer, gap: Gap) -> None:
        if gap.state.height >= self._height_min:
            request = BlocksByRange(self._beacon.number, gap.state.height + 1, BLOCKS_PER_RESPONSE_MAX)
            self._context.request_from(peer, (BACKFILL, peer, gap.end), request)
        else:
            self._on_refusal(peer, gap, has_pruned=True)

    def _on_refusal(self, peer: Peer, gap: Gap, *, has_pruned: bool) -> None:
        """Ask a peer that lacks the start of a gap for the next gap. After the last one, ask for its checkpoint."""
        self._refusing.add(peer)
        if newer := [other for other in self._needed() if other.end > gap.end]:
            self._request(peer, newer[0])
        elif has_pruned and peer in self._may_offer:
            self._may_offer.remove(peer)
            self._context.request_from(peer, (BACKFILL, peer), CheckpointAfter(self._beacon.instance.epoch))

    def on_response(self, sent: PendingRequest, response: object) -> None:
        """Verify a peer's blocks or checkpoint. Penalize the peer if they are forged."""
        try:
            if not isinstance(sent.request, BlocksByRange):
                if isinstance(response, CheckpointPage) and response.checkpoint:
                    self._on_checkpoint(sent.peer, response.checkpoint[0])
            elif (gap := self._gap_of(sent.request.first_height)) is not None:
                if isinstance(response, Blocks) and response != Blocks((), ()):
                    self._on_blocks(sent.peer, gap, sent.request.first_height, response)
                else:
                    self._on_refusal(sent.peer, gap, has_pruned=response is not None)
        except InvalidProof:
            self._context.penalize(sent.peer, BlockReason.BAD_PARENT_CERTIFICATE)
        except (InvalidBlock, InvalidEncoding) as error:
            self._context.penalize(sent.peer, error.reason)

    def _gap_of(self, height: int) -> Gap | None:
        """Return the oldest gap that ends at or above `height`."""
        return next((gap for end, gap in sorted(self._gaps.by_end.items()) if end >= height), None)

    def _on_blocks(self, peer: Peer, gap: Gap, first: int, response: Blocks) -> None:
        if not response.blocks or len(response.finalization) != 1:
            raise InvalidBlock(BlockReason.MALFORMED, "the block range is empty, or lacks the certificate of its last block")
        certificate = response.finalization[0]
        instance = instance_of(gap.state, self._beacon.number)
        if self._queue or first > gap.state.height + 1 or certificate.instance != instance:
            return  # Another peer was faster.
        if self._is_dripping(gap, first + len(response.blocks) - 1):
            return
        infos = [self._beacon.decode(data) for data in response.blocks]
        check_range(infos, certificate, instance.chain, first)
        committee = committee_of(gap.state, instance.chain)
        check_certificate(certificate, infos[-1].root, instance, committee, self._context.verifier, "the block range")
        self._queue.extend(response.blocks[gap.state.height + 1 - first : gap.end + 1 - first])
        self._source = peer, gap.end, certificate

    def _is_dripping(self, gap: Gap, last: int) -> bool:
        """Return whether the blocks up to height `last` are too few and too late. They would only interrupt the shards' state sync."""
        is_few = last < gap.end and not is_far(last, gap.state.height)
        positions = [shard.position() for shard in self._shards.values() if _is_waiting(shard)]
        return is_few and self._context.now.monotonic_ms >= self._patient_until_ms and all(at.final < at.proven for at in positions)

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
            now_ms = context.now.monotonic_ms
            earned_ms = max(self._patient_until_ms, now_ms) + context.parameters.block_time_ms // 2
            self._patient_until_ms = min(earned_ms, now_ms + PATIENCE_MS)
        if not self._queue and end in self._gaps.by_end:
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
        self._has_written = True
        self._beacon.has_more = True
