"""Slashing evidence: two votes of one validator that contradict each other (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from consensus.signatures import SignatureScheme
from primitives.blocks import Evidence
from primitives.errors import BlockReason, InvalidBlock
from primitives.types import ZERO_ROOT, Root
from primitives.votes import Vote, VoteKind, vote_signing_root


def contradicts(one: Vote, other: Vote) -> bool:
    """Return whether two votes from one validator in the same view conflict, which is a slashable offence."""
    if one.kind == other.kind:
        return one.root != other.root
    return {one.kind, other.kind} == {VoteKind.NULLIFY, VoteKind.FINALIZE}


def make_evidence(one: Vote, other: Vote) -> Evidence:
    """Return the evidence for two contradicting votes, in canonical order."""
    return Evidence(*sorted((one, other), key=lambda vote: (vote.kind, vote.root)))


def check_form(evidence: Evidence) -> None:
    """Validate evidence except for its signatures. Raise `InvalidBlock` (BAD_EVIDENCE) if it is malformed or shows no contradiction."""
    first = evidence.first
    second = evidence.second
    if (first.validator, first.instance, first.view) != (second.validator, second.instance, second.view):
        raise InvalidBlock(BlockReason.BAD_EVIDENCE, "the two votes differ in validator, instance or view")
    if any(vote.kind not in (VoteKind.NOTARIZE, VoteKind.NULLIFY, VoteKind.FINALIZE) or vote.view < 1 for vote in (first, second)):
        raise InvalidBlock(BlockReason.BAD_EVIDENCE, "a vote in the evidence has an unknown kind, or is for view 0")
    if any((vote.kind == VoteKind.NULLIFY) != (vote.root == ZERO_ROOT) for vote in (first, second)):
        raise InvalidBlock(BlockReason.BAD_EVIDENCE, "a NULLIFY vote has a block root, or a NOTARIZE or FINALIZE vote lacks one")
    if not contradicts(first, second):
        raise InvalidBlock(BlockReason.BAD_EVIDENCE, "the two votes do not conflict")
    if evidence != make_evidence(first, second):
        raise InvalidBlock(BlockReason.BAD_EVIDENCE, "the votes are not sorted by kind, then root")


def verify_evidence(evidence: Evidence, public_key: bytes, scheme: SignatureScheme, fork_version: int, genesis_root: Root) -> None:
    """Raise `InvalidBlock` (BAD_EVIDENCE) unless `public_key` signed both votes. The signer need not have been on the committee."""
    for vote in (evidence.first, evidence.second):
        message = vote_signing_root(fork_version, genesis_root, vote.instance, vote.view, vote.kind, vote.root)
        if not scheme.verify(public_key, message, vote.signature):
            raise InvalidBlock(BlockReason.BAD_EVIDENCE, f"the signature of validator {vote.validator} is invalid")
