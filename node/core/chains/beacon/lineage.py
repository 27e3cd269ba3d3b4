"""Verifies peers' proofs of beacon committee changes, so that a node that is far behind can learn the current committee."""

from __future__ import annotations

from collections.abc import Sequence

from consensus.beacon.lineage import Handover, SetProof, header_of, next_committee
from node.core import records
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.beacon.records import decode_block
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.bounds import beacon_begins
from p2p.messages import BeaconHandover, Checkpoint
from primitives.settings.trust import TrustedBlock
from primitives.votes import Instance


def provable_block(beacon: BeaconChain) -> TrustedBlock:
    """Return the newest beacon block that this node can prove to a syncing node. That node can set it as `trusted_root` in its config."""
    context = beacon.context
    epoch = beacon.instance.epoch
    if beacon_begins(context.read):
        saved = [Checkpoint.decode(data) for data in map(context.read, records.CHECKPOINT_KEYS) if data is not None]
        epoch = min([epoch, *[checkpoint.finalization.instance.epoch for checkpoint in saved]])
    height = epoch * context.parameters.epoch_length
    running = beacon.instances.running
    return TrustedBlock(height, beacon.root_at(height) or running.base_root)  # a block of this turn is not readable yet


class Lineage:
    """Follows changes of the beacon committee, as proven by peers. Proofs must pass through the trusted block, if one is set."""

    def __init__(self, context: Context, beacon: BeaconChain) -> None:
        self._context = context
        self._beacon = beacon
        self._proven: records.Opening | None = None
        """The newest proven committee, if it is ahead of the local chain."""
        self._unconfirmed: dict[Peer, list[tuple[records.Opening, BeaconHandover]]] = {}
        """Verified committee changes, by peer, that have not reached the trusted block yet. There is at most one change per epoch."""

    def newest(self, peer: Peer | None = None) -> records.Opening:
        """Return the newest beacon committee that this node has verified.

        If the operator configured a trusted block, a committee counts only once the chain of proofs reaches that block.
        Pass `peer` to also count the committees that this peer has proven on the way there.
        """
        known = [self._beacon.instances.running, *([] if self._proven is None else [self._proven])]
        known += [opening for opening, _ in ([] if peer is None else self._unconfirmed.get(peer, []))[-1:]]
        return max(known, key=lambda opening: opening.members.epoch)

    def extend(self, peer: Peer, epoch: int, handovers: Sequence[BeaconHandover]) -> bool:
        """Verify the beacon committee changes that a peer sent, from `epoch` on. Return False if they contradict the trusted block.

        Raises:
            InvalidProof, InvalidEncoding: a committee change is forged.
        """
        context = self._context
        trusted = self._context.trusted
        known_epoch = self.newest(peer).members.epoch
        self._unconfirmed = {other: found for other, found in self._unconfirmed.items() if other in context.fetcher.peers}
        for handover in handovers:
            if epoch <= handover.finalization.instance.epoch < known_epoch:
                continue  # another peer has proven it since the request
            known = self.newest(peer).members
            (block, root) = decode_block(handover.block)
            change = Handover(header_of(block), handover.finalization, SetProof.decode(handover.successor))
            instance = Instance(self._beacon.number, known.epoch)
            members = next_committee(context.genesis, instance, known.everyone, change, context.verifier, known.epoch)
            self._unconfirmed.setdefault(peer, []).append((records.Opening(members, block.height, root), handover))
            if trusted is None or self._is_anchored or (block.height, root) == trusted:
                self._store(self._unconfirmed.pop(peer))
            elif block.height >= trusted.height:
                del self._unconfirmed[peer]
                context.observe("untrusted_lineages", peer=peer)
                return False
        return True

    def opening(self, epoch: int) -> records.Opening | None:
        """Return the beacon committee whose term starts in `epoch`, or None if it is neither current nor a verified later one.

        Also return None if the operator configured a trusted block and the term starts before that block.
        """
        context = self._context
        running = self._beacon.instances.running
        trusted = self._context.trusted
        height = epoch * context.parameters.epoch_length
        if trusted is not None and height < trusted.height:
            return None
        if epoch == running.members.epoch:
            return running
        if not running.members.epoch < epoch <= self.newest().members.epoch:
            return None
        proof = context.read(records.set_proof_key(self._beacon.number, epoch))
        root = self._beacon.root_at(height)
        return None if proof is None or root is None else records.Opening(SetProof.decode(proof).members, height, root)

    @property
    def _is_anchored(self) -> bool:
        return self._context.trusted is None or self.newest().base_height >= self._context.trusted.height

    def _store(self, changes: list[tuple[records.Opening, BeaconHandover]]) -> None:
        """Write verified beacon committee changes to the store, in the same format that block sync uses."""
        context = self._context
        number = self._beacon.number
        self._unconfirmed.clear()
        for opening, handover in changes:
            context.persist(records.beacon_block_key(number, opening.base_height), handover.block)
            context.persist(records.certificate_key(number, opening.base_height), handover.finalization.encode())
            context.persist(records.set_proof_key(number, opening.members.epoch), handover.successor)
            self._proven = opening
            self._beacon.lineage_height = opening.base_height
