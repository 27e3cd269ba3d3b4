"""Skips to a recent beacon state when every peer has pruned the next beacon blocks (docs/reference/protocol/beacon.md#sync-and-restart).

Peers are not trusted. The node verifies each change of the beacon committee since its own head, and then the checkpoint's finalization.
"""

from __future__ import annotations

from collections.abc import Mapping

from consensus.beacon.lineage import Handover, SetProof, check_certificate, header_of, next_committee
from consensus.beacon.staked import OutgoingReceipt
from consensus.beacon.state import BeaconState
from node.core import records
from node.core.chains.beacon_chain import BeaconChain, decode_block
from node.core.chains.shard_chain import ShardChain
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.checkpoints import decode_state
from node.core.sync.ranges import is_far
from p2p.messages import BeaconHandover, Checkpoint, CheckpointAfter, CheckpointPage
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding, InvalidProof
from primitives.votes import Instance

NEED = ("checkpoint",)


class CheckpointSync:
    """Requests, verifies and adopts a beacon checkpoint."""

    def __init__(self, context: Context, beacon: BeaconChain, shards: Mapping[int, ShardChain]) -> None:
        self._context, self._beacon, self._shards = context, beacon, shards
        self._proven: records.Opening | None = None
        """The newest beacon committee that peers have proven, if it is ahead of the local chain."""

    @property
    def _newest(self) -> records.Opening:
        running = self._beacon.instances.running
        return self._proven if self._proven is not None and self._proven.members.epoch > running.members.epoch else running

    def on_pruned(self, number: int) -> None:
        """Give up a shard's state if no peer has its next blocks. The crosslink must confirm that the shard is far behind."""
        chain = self._shards.get(number)
        if chain is not None and chain.pruned_peers.is_everyone:
            if is_far(self._beacon.final_state.shards[number].height, chain.tree.head.info.height):
                chain.forks.mark_outdated()
            else:
                chain.pruned_peers.clear()

    def request(self) -> None:
        """Request the next page from the pruning peers in turn, if the node needs a checkpoint and no request is pending."""
        context, search = self._context, self._beacon.pruned_peers
        if search.is_everyone and context.fetcher.is_due(NEED, context.now.monotonic_ms, 2 * context.parameters.delta_ms):
            if (peer := search.next_pruned()) is not None:
                context.fetcher.allow_retry(NEED)
                context.request(NEED, CheckpointAfter(self._newest.members.epoch), prefer=peer)

    def on_page(self, peer: Peer, page: CheckpointPage) -> None:
        """Verify and store a peer's committee changes, or adopt its checkpoint. Penalize the peer if either is invalid."""
        if not self._beacon.pruned_peers.is_everyone:
            return
        try:
            if bool(page.handovers) == bool(page.checkpoint):
                raise InvalidBlock(BlockReason.MALFORMED, "a page has either committee changes or a checkpoint")
            for handover in page.handovers:
                if handover.finalization.instance.epoch < self._beacon.instances.running.members.epoch:
                    return  # the chain has advanced since the request
                self._follow(handover)
                self._context.fetcher.allow_retry(NEED)
            for checkpoint in page.checkpoint:
                self._adopt(checkpoint)
        except InvalidProof:
            self._context.penalize(peer, BlockReason.BAD_PARENT_CERTIFICATE)
        except (InvalidBlock, InvalidEncoding) as error:
            self._context.penalize(peer, error.reason)

    def _follow(self, handover: BeaconHandover) -> None:
        """Verify the change from the newest known committee to the next. Store it as a node that had followed the chain would."""
        context, number, known = self._context, self._beacon.number, self._newest.members
        block, root = decode_block(handover.block)
        proof = SetProof.decode(handover.successor)
        change = Handover(header_of(block), handover.finalization, proof)
        members = next_committee(context.genesis, Instance(number, known.epoch), known.everyone, change, context.verifier, known.epoch)
        self._proven = records.Opening(members, block.height, root)
        context.persist(records.beacon_block_key(number, block.height), handover.block)
        context.persist(records.certificate_key(number, block.height), handover.finalization.encode())
        context.persist(records.set_proof_key(number, members.epoch), proof.encode())

    def _opening(self, epoch: int) -> records.Opening | None:
        """Return the beacon committee that took over in `epoch`, or None if it is past or not proven."""
        context, number, running = self._context, self._beacon.number, self._beacon.instances.running
        if epoch == running.members.epoch:
            return running
        if not running.members.epoch < epoch <= self._newest.members.epoch:
            return None
        height = epoch * context.parameters.epoch_length
        proof, root = context.read(records.set_proof_key(number, epoch)), self._beacon.root_at(height)
        return None if proof is None or root is None else records.Opening(SetProof.decode(proof).members, height, root)

    def _adopt(self, checkpoint: Checkpoint) -> None:
        context, beacon, certificate = self._context, self._beacon, checkpoint.finalization
        block, root = decode_block(checkpoint.block)
        opening = self._opening(certificate.instance.epoch)
        if opening is None or not is_far(block.height, beacon.tree.head.info.height) or beacon.halted:
            # Skipping costs every shard's database. So a peer must not cause it with a block that consensus is about to deliver.
            return
        instance = Instance(beacon.number, opening.members.epoch)
        check_certificate(certificate, root, instance, opening.members.everyone, context.verifier, "the checkpoint")
        state = decode_state(checkpoint.state, context.parameters)
        if state.hash_tree_root() != block.state_root:
            raise InvalidBlock(BlockReason.BAD_STATE_ROOT, "the checkpoint's state is not that of its block")
        undelivered = self._undelivered(checkpoint, state)
        context.observe("checkpoints_adopted", height=str(block.height), skipped=str(block.height - beacon.tree.head.info.height - 1))
        context.persist(records.JUMP_KEY, block.height.to_bytes(8, "big"))
        older, newer = records.CHECKPOINT_KEYS
        context.persist(older, None)
        context.persist(newer, checkpoint.encode())
        for shard, record in enumerate(state.shards):
            context.persist(records.resume_key(shard), (record.height + 1).to_bytes(8, "big"))
        for chain in self._shards.values():
            chain.forks.mark_outdated()
        beacon.skip_to(checkpoint.block, state, certificate, opening, undelivered)

    def _undelivered(self, checkpoint: Checkpoint, state: BeaconState) -> list[OutgoingReceipt]:
        """Return the beacon chain's receipts in a checkpoint. Raise `InvalidBlock` unless they are just those that `state` records."""
        totals = [state.recorded_in(state.beacon, shard) for shard in range(state.beacon)]
        found: list[OutgoingReceipt] = []
        for receipt in checkpoint.receipts:
            shard = receipt.destination
            if receipt.source != state.beacon or shard >= state.beacon or receipt.nonce != totals[shard].count:
                raise InvalidBlock(BlockReason.BAD_INBOUND, "the checkpoint has a receipt that is not due")
            found.append(OutgoingReceipt(totals[shard].accumulator, receipt))
            totals[shard] = totals[shard].add((receipt,), self._context.parameters.receipt_form)
        if totals != [state.recorded_out(state.beacon, shard) for shard in range(state.beacon)]:
            raise InvalidBlock(BlockReason.BAD_INBOUND, "the checkpoint's receipts are not those that its state records")
        return found
