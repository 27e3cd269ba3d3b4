"""Finality proofs for light clients on other chains. Each is a finalized beacon block, signed by a known committee."""

from __future__ import annotations

from dataclasses import dataclass

from consensus.beacon.committees import instance_of
from consensus.beacon.lineage import BeaconHeader, SetProof, header_of, prove_set
from consensus.beacon.state import FrozenMember, ShardRecord
from node.backend.beacon_reads import skipped_committees_error
from node.backend.turns import take_turn
from node.backend.values import BlockRef
from node.core.core import Core
from node.core.history.bounds import lineage_begins
from node.core.records import beacon_block_key, certificate_key, set_proof_key
from node.driver.store import NodeStore
from primitives.blocks import SHARDS_MAX, BeaconBlock
from primitives.merkle import Branch, element_branch, field_branch
from primitives.votes import Certificate

CHANGES_MAX = 64
"""Maximum number of beacon committee changes to search through when building a finality proof for an out-of-date light client."""
_CHAIN_PREFIX_BYTES = 5


@dataclass(frozen=True, slots=True)
class FinalityView:
    """A proof for a light client that a beacon block is final. The signatures come from a committee that the client already trusts."""

    header: BeaconHeader
    finalization: Certificate
    members: tuple[FrozenMember, ...]
    """The members of the beacon committee that the light client already trusts."""
    signers: tuple[bool, ...]
    """One flag per entry of `members`: True if that member signed."""
    shard: BlockRef | None
    """The shard block that this proof shows to be final: the shard's latest crosslink. None if only a committee change is proven."""
    branch: Branch
    """Merkle branch from the shard block's hash to the beacon state root."""
    successor: SetProof | None
    """Proof of the next beacon committee's members, so that the light client can update. None if its committee is still current."""


class FinalityReads:
    """Finds the latest beacon block that a light client can verify."""

    def __init__(self, core: Core, store: NodeStore) -> None:
        self._core = core
        self._store = store
        self._beacon = core.beacon.number

    async def find(self, shard: int, epoch: int | None) -> FinalityView | None:
        """Return the newest finality proof of `shard` for a light client that trusts the committee begun in `epoch`, or None.

        Raises:
            InvalidQuery: the proof may need committees that this node has skipped (HISTORY_BEGINS).
        """
        found = await self._find(shard, epoch)
        if found is None and epoch is not None and epoch < (begins := lineage_begins(self._store.read)):
            raise skipped_committees_error(begins)
        return found

    async def _find(self, shard: int, epoch: int | None) -> FinalityView | None:
        head = self._core.beacon.tree.head
        newest = self._certificate(head.info.height)
        if newest is None:
            return None
        epoch = newest.instance.epoch if epoch is None else epoch
        known = self._members(epoch)
        if known is None:
            return None
        signers = self._signers(known, newest)
        if signers is None:
            return await self._prove_committee_change(epoch, known)
        state = head.executed
        record = state.shards[shard]
        serves = instance_of(state, self._beacon).epoch
        branch = (*field_branch(record, "hash"), *element_branch(state.shards, SHARDS_MAX, shard), *field_branch(state, "shards"))
        assert isinstance(record, ShardRecord)
        successor = prove_set(state, serves) if serves > epoch else None
        header = header_of(BeaconBlock.decode(head.data))
        return FinalityView(
            header=header,
            finalization=newest,
            members=known,
            signers=signers,
            shard=BlockRef(record.height, record.hash),
            branch=branch,
            successor=successor,
        )

    async def _prove_committee_change(self, epoch: int, known: tuple[FrozenMember, ...]) -> FinalityView | None:
        """Return a proof that lets a light client trust a later beacon committee, or None if there is no such proof.

        The client now trusts `known`, the committee that started in `epoch`. The signers must hold over two thirds of its stake.
        """
        found: tuple[Certificate, tuple[bool, ...], SetProof] | None = None
        began = epoch
        for _ in range(CHANGES_MAX):
            start = set_proof_key(self._beacon, began + 1)
            record = self._store.first_from(start, start[:_CHAIN_PREFIX_BYTES])
            if record is None:
                break
            await take_turn(calls=1)
            began = int.from_bytes(record[0][_CHAIN_PREFIX_BYTES:], "big")
            certificate = self._certificate(began * self._core.context.parameters.epoch_length)
            if certificate is None or self._members(certificate.instance.epoch) is None:
                break  # A checkpoint start has skipped the committee that ended here.
            signers = self._signers(known, certificate)
            if signers is not None:
                found = certificate, signers, SetProof.decode(record[1])
        if found is None:
            return None
        certificate, signers, successor = found
        height = successor.members.epoch * self._core.context.parameters.epoch_length
        stored = self._store.read(beacon_block_key(self._beacon, height))
        assert stored is not None, "final blocks are kept"
        return FinalityView(
            header=header_of(BeaconBlock.decode(stored)),
            finalization=certificate,
            members=known,
            signers=signers,
            shard=None,
            branch=(),
            successor=successor,
        )

    def _certificate(self, height: int) -> Certificate | None:
        stored = self._store.read(certificate_key(self._beacon, height))
        return None if stored is None else Certificate.decode(stored)

    def _members(self, epoch: int) -> tuple[FrozenMember, ...] | None:
        """Return the beacon committee that took over in `epoch`, or None if no new committee started then."""
        if epoch == 0:
            validators = self._core.context.genesis.validators
            return tuple(FrozenMember(i, validator.public_key, validator.stake) for i, validator in enumerate(validators))
        stored = self._store.read(set_proof_key(self._beacon, epoch))
        return None if stored is None else SetProof.decode(stored).members.members

    def _signers(self, known: tuple[FrozenMember, ...], certificate: Certificate) -> tuple[bool, ...] | None:
        """Return one flag per member of the committee `known`: whether that member signed the certificate.

        Return None if a signer is not in `known`, or if the signers hold at most two thirds of that committee's stake.
        """
        serving = self._members(certificate.instance.epoch)
        assert serving is not None, "each instance leaves a proof of its committee"
        signed = {(m.index, m.public_key) for m, is_in in zip(serving, certificate.participation, strict=False) if is_in}
        signers = tuple((member.index, member.public_key) in signed for member in known)
        stake = sum(member.stake for member, is_in in zip(known, signers, strict=True) if is_in)
        is_enough = sum(signers) == len(signed) and 3 * stake > 2 * sum(member.stake for member in known)
        return signers if is_enough else None
