"""Light-client proofs of the beacon committees since genesis (docs/contributing/decisions/bridges.md).

The genesis file names the first committee. The last block of each committee (its "boundary" block) names the next committee.
From rules version 2 on, a proof may skip a committee change if only the voting weights changed. The verifier then keeps the weights from
before that change: the signers of the next boundary block in the proof must hold over two thirds of those old weights.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated, Any

from consensus.beacon.state import EPOCH_SETS_MAX, BeaconState, EpochSet
from consensus.beacon.verifier import Verifier
from consensus.committee import Committee, Member, positions_of
from primitives.blocks import BeaconBlock
from primitives.errors import InvalidConsensusMessage, InvalidProof, ProofReason
from primitives.genesis import Genesis
from primitives.merkle import element_branch, field_branch, field_position, field_roots, root_from_branch
from primitives.ssz import Bytes32, Container, Repeated, Uint8, Uint32, Uint64
from primitives.types import ValidatorIndex
from primitives.votes import Certificate, Instance, VoteKind

_SET_BRANCH_LENGTH = (EPOCH_SETS_MAX - 1).bit_length() + 1 + 5
"""Number of hashes in the Merkle proof of a validator set in the beacon state.

The proof climbs the tree of the `epoch_sets` list, then 1 level for SSZ's length mix-in, then 5 levels for the state's fields.
"""
_FOLDED = ("parent_certificate", "randao_reveal", "crosslinks", "evidence", "operations")


@dataclass(frozen=True, slots=True)
class BeaconHeader(Container):
    """A beacon block with its large fields replaced by their hash tree roots. It has the same root as the block."""

    version: Uint8
    height: Uint64
    view: Uint64
    epoch: Uint64
    parent_root: Bytes32
    parent_certificate: Bytes32
    proposer: Uint32
    timestamp: Uint64
    randao_reveal: Bytes32
    crosslinks: Bytes32
    evidence: Bytes32
    operations: Bytes32
    state_root: Bytes32


@dataclass(frozen=True, slots=True)
class SetProof(Container):
    """An epoch's validator set, with a Merkle branch to a beacon state root."""

    members: EpochSet
    position: Uint8
    """Index of the validator set in the state's `epoch_sets`."""
    branch: Annotated[tuple[Bytes32, ...], Repeated(_SET_BRANCH_LENGTH)]


@dataclass(frozen=True, slots=True)
class Handover(Container):
    """Proof of a beacon committee change. It holds the old committee's last finalized block, whose state names the new committee."""

    header: BeaconHeader
    finalization: Certificate
    successor: SetProof


def header_of(block: BeaconBlock) -> BeaconHeader:
    """Return the header of a beacon block: the block with its large fields replaced by their hash tree roots."""
    roots = field_roots(block)
    values: dict[str, Any] = {name: roots[name] if name in _FOLDED else getattr(block, name) for name in roots}
    return BeaconHeader(**values)


def prove_set(state: BeaconState, epoch: int) -> SetProof:
    """Return the Merkle proof of an epoch's validator set, which must be in `state`."""
    position = next(i for i, held in enumerate(state.epoch_sets) if held.epoch == epoch)
    branch = (*element_branch(state.epoch_sets, EPOCH_SETS_MAX, position), *field_branch(state, "epoch_sets"))
    return SetProof(state.epoch_sets[position], position, branch)


def check_set(proof: SetProof, state_root: bytes) -> None:
    """Raise `InvalidProof` (BAD_BRANCH) unless the proof shows that the validator set is in the state with this root."""
    if len(proof.branch) != _SET_BRANCH_LENGTH or proof.position >= EPOCH_SETS_MAX:
        raise InvalidProof(ProofReason.BAD_BRANCH, "the committee's Merkle branch has the wrong length, or its index is out of range")
    above_list = field_position(BeaconState, "epoch_sets") << EPOCH_SETS_MAX.bit_length()
    if root_from_branch(proof.members.hash_tree_root(), proof.branch, proof.position | above_list) != state_root:
        raise InvalidProof(ProofReason.BAD_BRANCH, "the committee's Merkle branch does not match the epoch boundary block's state root")


def genesis_committee(genesis: Genesis) -> Committee:
    """Return the committee of all genesis validators, weighted by stake."""
    return Committee(tuple(Member(ValidatorIndex(i), v.public_key, v.stake) for i, v in enumerate(genesis.validators)))


def committees_since_genesis(genesis: Genesis, handovers: Sequence[Handover], verifier: Verifier) -> dict[int, Committee]:
    """Verify a chain of beacon committee changes from genesis. Return the committees it proves, keyed by their first epoch.

    Raises:
        InvalidProof: BAD_CERTIFICATE, BAD_BRANCH or BAD_HANDOVER.
    """
    epoch = 0
    committee = genesis_committee(genesis)
    known = {epoch: committee}
    beacon = genesis.parameters.beacon
    for handover in handovers:
        signed_in = handover.finalization.instance.epoch
        instance = Instance(beacon, max(epoch, signed_in) if genesis.parameters.rules.skips_handovers else epoch)
        members = next_committee(genesis, instance, committee, handover, verifier, epoch)
        epoch = members.epoch
        committee = members.everyone
        known[epoch] = committee
    return known


def next_committee(
    genesis: Genesis, instance: Instance, committee: Committee, handover: Handover, verifier: Verifier, epoch: int
) -> EpochSet:
    """Verify a change of beacon committee, and return the new validator set. `committee` is the old one, in office since `epoch`.

    Raises:
        InvalidProof: BAD_CERTIFICATE, BAD_BRANCH or BAD_HANDOVER.
    """
    check_final(handover.header, handover.finalization, instance, committee, verifier)
    return successor_of(genesis, handover, epoch)


def successor_of(genesis: Genesis, handover: Handover, epoch: int) -> EpochSet:
    """Return the validator set that takes over after a handover's block, later than `epoch`. The caller must know that the block is final.

    Raises:
        InvalidProof: BAD_BRANCH or BAD_HANDOVER.
    """
    check_set(handover.successor, handover.header.state_root)
    members = handover.successor.members
    beacon = genesis.parameters.beacon
    began = members.runs[beacon] if len(members.runs) == beacon + 1 else None
    if began != members.epoch or not members.epoch > epoch or not _is_committee(members):
        why = f"the set of epoch {members.epoch} is not a valid successor of the committee of epoch {epoch}"
        raise InvalidProof(ProofReason.BAD_HANDOVER, why)
    if handover.header.height != members.epoch * genesis.parameters.epoch_length:
        raise InvalidProof(ProofReason.BAD_HANDOVER, f"block {handover.header.height} is not the last block of epoch {members.epoch - 1}")
    return members


def needed_changes(first: Committee, changes: Sequence[tuple[Certificate, Committee]]) -> list[int]:
    """Return the indices of the committee changes that a light client must verify to get from committee `first` to the latest.

    Each change is (the old committee's last finalization, the new committee). Changes of voting weights alone can often be skipped.
    """
    chosen = list[int]()
    known = first
    start = 0
    while start < len(changes):
        farthest = start
        ending = known
        for place in range(start, len(changes)):
            certificate, successor = changes[place]
            if not _same_validators(known, ending):
                break
            if known.has_quorum(positions_of(certificate.participation)):
                farthest = place
            ending = successor
        chosen.append(farthest)
        known = changes[farthest][1]
        start = farthest + 1
    return chosen


def _same_validators(one: Committee, other: Committee) -> bool:
    """Return whether two committees have the same keys in the same order, so that a signer bitfield selects the same validators."""
    return [(m.index, m.public_key) for m in one.members] == [(m.index, m.public_key) for m in other.members]


def _is_committee(members: EpochSet) -> bool:
    indices = [member.index for member in members.members]
    return any(member.stake for member in members.members) and len(set(indices)) == len(indices)


def check_final(header: BeaconHeader, finalization: Certificate, instance: Instance, committee: Committee, verifier: Verifier) -> None:
    """Raise `InvalidProof` (BAD_CERTIFICATE) unless the certificate proves that `committee` finalized `header`."""
    check_certificate(finalization, header.hash_tree_root(), instance, committee, verifier, f"beacon block {header.height}")


def check_certificate(
    certificate: Certificate, root: bytes, instance: Instance, committee: Committee, verifier: Verifier, block_name: str
) -> None:
    """Raise `InvalidProof` unless the certificate proves that the committee finalized the given block."""
    if certificate.kind != VoteKind.FINALIZE or certificate.root != root or certificate.instance != instance:
        raise InvalidProof(ProofReason.BAD_CERTIFICATE, f"the certificate is not a finalization of {block_name} in {instance}")
    try:
        verifier.certificate(certificate, committee)
    except InvalidConsensusMessage as error:
        raise InvalidProof(ProofReason.BAD_CERTIFICATE, f"the certificate of {block_name} is invalid: {error}") from error
