"""The beacon state transition: validate a block and compute the next state (docs/reference/protocol/beacon.md#beacon-blocks)."""

from __future__ import annotations

import itertools
from collections.abc import Iterable
from dataclasses import replace

from consensus.beacon.committees import committee_of, compute_epoch, instance_of, leader_seed
from consensus.beacon.crosslinks import apply_crosslink, is_from_future, verify_finalization
from consensus.beacon.economy import award_proposer_points, begin_block, record_crosslink_flows
from consensus.beacon.epochs import end_epoch, force_handovers, schedule_handovers
from consensus.beacon.inbound import apply_inbound
from consensus.beacon.instructions import apply_instructions
from consensus.beacon.readiness import ready_error, record_ready
from consensus.beacon.slashing import apply_evidence
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState, SeatedState
from consensus.beacon.supply import imbalance
from consensus.beacon.verifier import Verifier
from consensus.committee import Committee
from consensus.signatures import SignatureScheme, VerifiedCache
from primitives.blocks import BeaconBlock
from primitives.errors import BlockReason, InvalidBlock, InvalidConsensusMessage, InvalidEncoding
from primitives.hashing import sha256
from primitives.instructions import Instruction
from primitives.operations import Inbound, Operation, Ready, decode_operation
from primitives.parameters import Parameters
from primitives.types import Root
from primitives.votes import Certificate, VoteKind, base_certificate


def process_block(
    state: BeaconState,
    block: BeaconBlock,
    *,
    parent_root: Root,
    genesis_root: Root,
    parameters: Parameters,
    scheme: SignatureScheme,
    verified: VerifiedCache | None = None,
    applied: BeaconState | None = None,
) -> BeaconState:
    """Validate `block` and return its post-state. `state` is the post-state of its parent, whose root is `parent_root`.

    Cheap checks come first and signatures last. `applied` is the result of `apply_block`, if the caller already has it.
    The state does not hold the parent's version, so the caller checks the block's (`primitives.upgrades.upgrade_error`).

    Raises:
        InvalidBlock: the first rule that is broken.
    """
    _check_place(state, block, parent_root, parameters)
    after = apply_block(state, block, parameters) if applied is None else applied
    if block.state_root != after.hash_tree_root():
        raise InvalidBlock(BlockReason.BAD_STATE_ROOT, f"height {block.height}")
    _verify_signatures(state, block, Verifier(scheme, genesis_root, parameters.fork_version, verified))
    return after


def apply_block(state: BeaconState, block: BeaconBlock, parameters: Parameters) -> BeaconState:
    """Apply a block to its parent's state and return the result. Do not check the block's parent link, signatures or `state_root`.

    Raises:
        InvalidBlock: NOT_BUILT_YET, MALFORMED, BAD_OPERATION, BAD_EVIDENCE, SUPPLY_MISMATCH, or a crosslink's reason.
    """
    if block.operations and not isinstance(state, SeatedState):
        raise InvalidBlock(BlockReason.NOT_BUILT_YET, "the block contains operations, which version 1 of the rules does not support")
    shards = [crosslink.shard for crosslink in block.crosslinks]
    if any(first >= second for first, second in itertools.pairwise(shards)):
        raise InvalidBlock(BlockReason.MALFORMED, "the crosslinks are not sorted by shard, or name a shard twice")
    before = state
    beacon = state.beacon
    state = replace(state, height=block.height, epoch=block.epoch, timestamp=block.timestamp, mix=sha256(state.mix + block.randao_reveal))
    state = apply_evidence(begin_block(state), block.evidence, block.proposer, parameters)
    state = apply_operations(state, block.operations, parameters)
    state = schedule_handovers(state, Root(block.parent_root), parameters.epoch_length)
    for crosslink in block.crosslinks:
        state = apply_crosslink(state, crosslink, parameters)
        if is_from_future(state.shards[crosslink.shard].timestamp, block.timestamp, parameters):
            raise InvalidBlock(
                BlockReason.BAD_CROSSLINK, f"shard {crosslink.shard}: the crosslinked block is dated too far ahead of the beacon block"
            )
    state = record_crosslink_flows(before, state)
    state = force_handovers(state, parameters.handover_blocks)
    state = update_channels(state, parameters.limits(block.version).channel_backlog_max)
    proofs = [(block.parent_certificate, committee_of(before, beacon))] if block.parent_certificate.kind != VoteKind.BASE else []
    proofs += [(crosslink.finalization, committee_of(before, crosslink.shard)) for crosslink in block.crosslinks]
    state = award_proposer_points(state, _count_participation(state, proofs), block.proposer)
    if block.height % parameters.epoch_length == 0:
        state = end_epoch(state, parameters)
    surplus = imbalance(state)
    if surplus:
        raise InvalidBlock(BlockReason.SUPPLY_MISMATCH, f"the total supply is off by {surplus} wei at height {block.height}")
    return state


def _check_place(state: BeaconState, block: BeaconBlock, parent_root: Root, parameters: Parameters) -> None:
    """Check that the block extends its parent: height, epoch, parent root, view, proposer and timestamp."""

    def need(condition: bool, reason: BlockReason, problem: str) -> None:
        if not condition:
            raise InvalidBlock(reason, f"beacon block {block.height}: {problem}")

    need(block.height == state.height + 1, BlockReason.WRONG_HEIGHT, f"its height does not follow its parent's height, {state.height}")
    epoch = compute_epoch(block.height, parameters.epoch_length)
    need(block.epoch == epoch, BlockReason.WRONG_EPOCH, f"its epoch is {block.epoch}, not {epoch}")
    need(block.parent_root == parent_root, BlockReason.WRONG_PARENT, "its parent_root does not match its parent")
    need(block.view > block.parent_certificate.view, BlockReason.WRONG_VIEW, "its view is not above its parent's")
    _check_parent_certificate(state, block.parent_certificate, parent_root, parameters)
    leader = committee_of(state, state.beacon).leader(leader_seed(state, state.beacon), state.beacon, block.view)
    need(block.proposer == leader.index, BlockReason.WRONG_PROPOSER, f"validator {block.proposer} does not lead view {block.view}")
    need(block.timestamp >= state.timestamp, BlockReason.BAD_TIMESTAMP, "its timestamp is before its parent's")


def _check_parent_certificate(state: BeaconState, certificate: Certificate, parent_root: Root, parameters: Parameters) -> None:
    """Check the certificate that a block carries for its parent, except for the certificate's signature.

    A new committee's first block carries an unsigned placeholder instead, because that committee never voted on the parent.
    """

    def need(condition: bool, problem: str) -> None:
        if not condition:
            raise InvalidBlock(BlockReason.BAD_PARENT_CERTIFICATE, problem)

    instance = instance_of(state, state.beacon)
    need(certificate.instance == instance, f"the parent certificate is from {certificate.instance}, not {instance}")
    need(certificate.root == parent_root, "the parent certificate names a block other than the parent")
    if state.height == instance.epoch * parameters.epoch_length:
        need(certificate == base_certificate(instance, parent_root), "the instance's first block lacks the base certificate")
    else:
        need(certificate.kind in (VoteKind.NOTARIZE, VoteKind.FINALIZE), "the parent certificate is not a notarization or finalization")
        need(
            len(certificate.participation) == len(committee_of(state, state.beacon).members),
            "the number of participation bits differs from the committee's size",
        )


def _verify_signatures(state: BeaconState, block: BeaconBlock, verifier: Verifier) -> None:
    committee = committee_of(state, state.beacon)
    if block.parent_certificate.kind != VoteKind.BASE:
        try:
            verifier.certificate(block.parent_certificate, committee)
        except InvalidConsensusMessage as error:
            raise InvalidBlock(BlockReason.BAD_PARENT_CERTIFICATE, str(error)) from error
    if not verifier.reveal(state.validators[block.proposer].public_key, state.beacon, block.height, block.randao_reveal):
        raise InvalidBlock(BlockReason.BAD_RANDAO, f"the RANDAO reveal of validator {block.proposer} for height {block.height} is invalid")
    for evidence in block.evidence:
        verifier.evidence(evidence, state.validators[evidence.first.validator].public_key)
    verify_operations(state, block.operations, verifier)
    for crosslink in block.crosslinks:
        verify_finalization(state, crosslink, verifier)


def _count_participation(state: BeaconState, proofs: Iterable[tuple[Certificate, Committee]]) -> BeaconState:
    due = list(state.votes_due)
    seen = list(state.votes_seen)
    for certificate, committee in proofs:
        for member, voted in zip(committee.members, certificate.participation, strict=True):
            due[member.index] += 1
            seen[member.index] += voted
    return replace(state, votes_due=tuple(due), votes_seen=tuple(seen))


def update_channels(state: BeaconState, backlog_max: int) -> BeaconState:
    """Close each cross-shard channel whose undelivered receipts exceed `backlog_max`. Reopen it below half of that limit."""
    shards = []
    for source, record in enumerate(state.shards):
        closed = list(record.closed)
        for destination in range(state.beacon):
            waiting = state.recorded_out(source, destination).count - state.recorded_in(source, destination).count
            if waiting > backlog_max:
                closed[destination] = 1
            elif 2 * waiting < backlog_max:
                closed[destination] = 0
        shards.append(record if tuple(closed) == record.closed else replace(record, closed=tuple(closed)))
    return replace(state, shards=tuple(shards))


def decode_operations(encoded: Iterable[bytes]) -> tuple[Operation, ...]:
    """Decode a block's operations. Raise `InvalidBlock` (BAD_OPERATION) if one is malformed."""
    try:
        return tuple(map(decode_operation, encoded))
    except InvalidEncoding as error:
        raise InvalidBlock(BlockReason.BAD_OPERATION, str(error)) from error


def apply_operations(state: BeaconState, encoded: Iterable[bytes], parameters: Parameters) -> BeaconState:
    """Return the state after a block's operations. Raise `InvalidBlock` if one breaks a rule. Signatures are not checked."""
    pages = []
    instructions = []
    for operation in decode_operations(encoded):
        match operation:
            case Inbound():
                pages.append(operation)
            case Instruction():
                instructions.append(operation)
            case Ready():
                why = ready_error(state, operation)
                if why:
                    raise InvalidBlock(BlockReason.BAD_OPERATION, why)
                assert isinstance(state, SeatedState), "others have been refused"
                state = record_ready(state, operation)
    if not isinstance(state, StakedState):
        return state
    return apply_inbound(apply_instructions(state, instructions, parameters), pages, parameters)


def verify_operations(state: BeaconState, encoded: Iterable[bytes], verifier: Verifier) -> None:
    """Verify the signatures of a block's operations. Raise `InvalidBlock` (BAD_OPERATION) if one is invalid."""
    for operation in decode_operations(encoded):
        match operation:
            case Inbound():
                continue
            case Instruction():
                is_signed = verifier.instruction(operation, state.validators[operation.validator].public_key)
                operation_name = f"its instruction {operation.number}"
            case Ready():
                is_signed = verifier.ready(operation, state.validators[operation.validator].public_key)
                operation_name = f"its ready message for shard {operation.shard}"
        if not is_signed:
            raise InvalidBlock(BlockReason.BAD_OPERATION, f"validator {operation.validator} did not sign {operation_name}")
