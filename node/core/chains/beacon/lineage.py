"""Verifies peers' proofs of beacon committee changes, so that a node that is far behind can learn the current committee.

With `checkpoint_start`, the proofs begin at the trusted block, the *anchor*. Its root vouches for its state, and so for the next committee.
Nothing vouches for the committee before it. So the anchor's finalization cannot be verified, and is not stored as a certificate.
"""

from __future__ import annotations

from collections.abc import Sequence

from consensus.beacon.lineage import Handover, SetProof, header_of, next_committee, successor_of
from node.core import records
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.beacon.records import decode_block
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.checkpoints import offered_checkpoints
from p2p.messages import BeaconHandover
from primitives.settings.trust import TrustedBlock
from primitives.votes import Instance


def provable_block(beacon: BeaconChain) -> TrustedBlock:
    """Return the newest beacon block that this node can prove to a syncing node. That node can set it as `trusted_root` in its config.

    The committee after that block, or a later one, has signed every checkpoint that this node offers, including its head.
    """
    context = beacon.context
    saved = offered_checkpoints(context.read, context.parameters, beacon.final_state)
    certificates = [beacon.certificate, *[checkpoint.finalization for checkpoint, _ in saved]]
    epoch = min([beacon.instance.epoch, *[certificate.instance.epoch for certificate in certificates if certificate is not None]])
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
        self._anchor: BeaconHandover | None = None

    def newest(self, peer: Peer | None = None) -> records.Opening:
        """Return the newest beacon committee that this node has verified.

        If the operator configured a trusted block, a committee counts only once the chain of proofs reaches that block.
        Pass `peer` to also count the committees that this peer has proven on the way there.
        """
        known = [self._beacon.instances.running, *([] if self._proven is None else [self._proven])]
        known += [opening for opening, _ in ([] if peer is None else self._unconfirmed.get(peer, []))[-1:]]
        return max(known, key=lambda opening: opening.members.epoch)

    def known_epoch(self, peer: Peer) -> int:
        """Return the epoch after which a peer should send the changes of committee."""
        trusted = self._context.trusted
        if trusted is not None and self.needs_anchor:
            return trusted.height // self._context.parameters.epoch_length - 1
        return self.newest(peer).members.epoch

    def on_skip(self) -> None:
        """Record that the chain is about to skip to a checkpoint. If that passes the anchor, the earlier changes stay unknown."""
        trusted = self._context.trusted
        if self._anchor is not None and trusted is not None and self._beacon.tree.head.info.height < trusted.height:
            self._context.persist(records.ANCHOR_KEY, self._anchor.encode())

    def extend(self, peer: Peer, epoch: int, handovers: Sequence[BeaconHandover]) -> bool:
        """Verify the beacon committee changes that a peer sent, from `epoch` on. Return False if they contradict the trusted block.

        Raises:
            InvalidProof, InvalidEncoding: a committee change is forged.
        """
        context = self._context
        trusted = self._context.trusted
        if self.needs_anchor and not self._set_anchor(handovers[0]):
            context.observe("untrusted_lineages", peer=peer)
            return False
        if context.checkpoint_start and trusted is not None and epoch * context.parameters.epoch_length < trusted.height:
            # Only the response to such a request may have the anchor. A peer could otherwise repeat it without end.
            handovers = handovers[1:] if decode_block(handovers[0].block)[1] == trusted.root else handovers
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

    @property
    def needs_anchor(self) -> bool:
        """True while a checkpoint start lacks the trusted block."""
        return self._context.checkpoint_start and not self._is_anchored

    def _set_anchor(self, handover: BeaconHandover) -> bool:
        """Take the committee that the trusted block names. Return False if the handover has another block."""
        context = self._context
        block, root = decode_block(handover.block)
        if (block.height, root) != context.trusted:
            return False
        change = Handover(header_of(block), handover.finalization, SetProof.decode(handover.successor))
        self._store_committee(records.Opening(successor_of(context.genesis, change, 0), block.height, root), handover)
        self._anchor = handover
        return True

    def _store(self, changes: list[tuple[records.Opening, BeaconHandover]]) -> None:
        """Write verified beacon committee changes to the store, in the same format that block sync uses."""
        self._unconfirmed.clear()
        for opening, handover in changes:
            self._context.persist(records.certificate_key(self._beacon.number, opening.base_height), handover.finalization.encode())
            self._store_committee(opening, handover)

    def _store_committee(self, opening: records.Opening, handover: BeaconHandover) -> None:
        number = self._beacon.number
        self._context.persist(records.beacon_block_key(number, opening.base_height), handover.block)
        self._context.persist(records.set_proof_key(number, opening.members.epoch), handover.successor)
        self._proven = opening
        self._beacon.lineage_height = opening.base_height
