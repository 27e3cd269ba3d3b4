"""Pending proposals of the current and upcoming views, and their stateless validation (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from consensus.simplex.events import Peer
from consensus.simplex.limits import PARENTS_PER_PROPOSAL_MAX, PROPOSAL_BYTES_HELD_MAX, PROPOSALS_PER_VIEW_MAX
from primitives.errors import ConsensusReason, InvalidConsensusMessage
from primitives.types import ZERO_ROOT
from primitives.votes import Certificate, Proposal, Vote, VoteKind


class Stage(Enum):
    """The processing stage of a proposal on this node."""

    WAITING = "waiting"
    """Validation has not started. It needs the parent block, and proof that all views since the parent were skipped (nullified)."""
    CHECKING = "checking"
    SETTLED = "settled"
    """Processing has finished: this node has voted for the proposal or rejected it."""


@dataclass(slots=True)
class Entry:
    """A received proposal: the block, the leader's vote for it, and the certificates that may belong to its parent.

    The leader does not sign the parent's certificate, so a relaying peer could replace it. Several candidates are therefore kept until
    decoding the block reveals the real parent.
    """

    vote: Vote
    block: bytes
    """The encoded block. It is empty once a `Check` effect has taken it for validation, or if it must still be fetched from peers."""
    parents: list[tuple[Certificate, Peer | None]]
    """Candidate certificates for the block's parent, highest view first. Each is paired with the peer that sent it, or None."""
    block_from: Peer | None
    """The peer that delivered the block. It is penalized if the block is not the one that the leader signed."""
    stage: Stage = Stage.WAITING
    checked: Certificate | None = None
    """Certificate of the block that was assumed to be the parent when validation of this proposal began. None before that."""


def check_form(proposal: Proposal, base: Certificate) -> None:
    """Check that a proposal is well formed. This does not verify its signatures or its leader.

    Raises:
        InvalidConsensusMessage: PROPOSAL_WITHOUT_VOTE or PARENT_MISMATCH.
    """
    vote = proposal.vote
    parent = proposal.parent
    if vote.kind != VoteKind.NOTARIZE or vote.root == ZERO_ROOT or vote.view < 1:
        raise InvalidConsensusMessage(ConsensusReason.PROPOSAL_WITHOUT_VOTE, "the proposal lacks its leader's notarize vote")
    if parent.instance != vote.instance or parent.view >= vote.view:
        raise InvalidConsensusMessage(
            ConsensusReason.PARENT_MISMATCH, "the proposal's parent is not from an earlier view of the same committee"
        )
    if parent.kind == VoteKind.BASE:
        if parent != base:
            raise InvalidConsensusMessage(
                ConsensusReason.PARENT_MISMATCH, "the proposal's parent is not the block that this committee starts from"
            )
    elif parent.kind not in (VoteKind.NOTARIZE, VoteKind.FINALIZE):
        raise InvalidConsensusMessage(ConsensusReason.PARENT_MISMATCH, "the proposal's parent is neither notarized nor finalized")


class ProposalBook:
    """Stores pending proposals by view, and limits their number and total size. The caller decides which views to accept."""

    def __init__(self) -> None:
        self._entries: dict[int, list[Entry]] = {}
        self._bytes = 0

    def of(self, view: int) -> list[Entry]:
        """Return the proposals of a view, in order of arrival."""
        return self._entries.get(view, [])

    def find(self, view: int, root: bytes) -> Entry | None:
        return next((entry for entry in self.of(view) if entry.vote.root == root), None)

    def full(self, view: int) -> bool:
        return len(self.of(view)) >= PROPOSALS_PER_VIEW_MAX

    def add(self, proposal: Proposal, peer: Peer | None) -> bool:
        """Store a proposal whose signature the caller has verified. If memory is short, store it without its block and return False."""
        entry = self.find(proposal.vote.view, proposal.vote.root)
        if entry is not None:
            self._add_parent(entry, proposal.parent, peer)
            return True
        fits = self._bytes + len(proposal.block) <= PROPOSAL_BYTES_HELD_MAX
        block = proposal.block if fits else b""
        self._bytes += len(block)
        self._entries.setdefault(proposal.vote.view, []).append(Entry(proposal.vote, block, [(proposal.parent, peer)], peer))
        return fits

    @staticmethod
    def _add_parent(entry: Entry, parent: Certificate, peer: Peer | None) -> None:
        if any((held.view, held.root) == (parent.view, parent.root) for held, _ in entry.parents):
            return
        entry.parents.append((parent, peer))
        entry.parents.sort(key=lambda known: -known[0].view)
        del entry.parents[PARENTS_PER_PROPOSAL_MAX:]

    def release(self, entry: Entry) -> bytes:
        """Remove the encoded block from a buffered proposal, to free its memory. Return the block."""
        block = entry.block
        entry.block = b""
        self._bytes -= len(block)
        return block

    def prune(self, below: int) -> None:
        for view in [view for view in self._entries if view < below]:
            self._bytes -= sum(len(entry.block) for entry in self._entries.pop(view))
