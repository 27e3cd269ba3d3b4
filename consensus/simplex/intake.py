"""Validation of peers' consensus messages, each accepted or rejected with a reason (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from collections.abc import Iterable

from consensus.committee import positions_of
from consensus.signatures import mark_verified, verify_certificate
from consensus.simplex import journal, voting
from consensus.simplex.events import Broadcast, CertificateAdded, Check, EvidenceFound, Peer, Persist
from consensus.simplex.limits import VIEWS_AHEAD_MAX
from consensus.simplex.proposals import Entry, Stage, check_form
from consensus.simplex.state import State
from consensus.simplex.turn import Turn
from consensus.simplex.votebook import Outcome
from primitives.errors import ConsensusReason, InvalidConsensusMessage
from primitives.types import ZERO_ROOT, Root, ValidatorIndex, View
from primitives.votes import Certificate, Instance, Proposal, Vote, VoteKind, Wake

_OUTCOMES = {VoteKind.NOTARIZE: "notarized", VoteKind.NULLIFY: "nullified", VoteKind.FINALIZE: "finalized"}


def _is_ours(state: State, turn: Turn, peer: Peer, instance: Instance) -> bool:
    """Return whether a message is for this engine's chain and committee, and that committee is still active.

    If the committee's term has ended, help the sender catch up by sending it the last finalization certificate.
    """
    if instance != state.instance:
        later = instance.chain == state.instance.chain and instance.epoch > state.instance.epoch
        turn.reject(peer, ConsensusReason.FUTURE_INSTANCE if later else ConsensusReason.OTHER_INSTANCE)
        return False
    if state.ended:
        state.send_finalization(turn, peer)
        return False
    return True


def _is_near(state: State, turn: Turn, peer: Peer, view: int) -> bool:
    """Return True if `view` is at most `VIEWS_AHEAD_MAX` ahead of the current view. Otherwise reject the message and return False."""
    if view <= state.view + VIEWS_AHEAD_MAX:
        return True
    turn.limit("views_ahead_max")
    turn.reject(peer, ConsensusReason.FAR_FUTURE_VIEW)
    return False


def apply(turn: Turn, outcome: Outcome) -> None:
    """Emit the effects that result from processing votes: penalize peers, report double votes and update metrics."""
    for peer in outcome.blamed:
        turn.reject(peer, ConsensusReason.BAD_VOTE_SIGNATURE)
    if outcome.over_limit:
        turn.limit("roots_per_voter_max")
    if outcome.evidence is not None:
        turn.count("simplex_evidence_total")
        turn.add(EvidenceFound(outcome.evidence))


def on_vote(state: State, turn: Turn, peer: Peer, vote: Vote) -> None:
    """Store a peer's vote for later batch verification. If it conflicts with an earlier vote, verify its signature at once."""
    if not _is_ours(state, turn, peer, vote.instance):
        return
    if vote.kind not in _OUTCOMES or vote.view < 1 or (vote.kind == VoteKind.NULLIFY) != (vote.root == ZERO_ROOT):
        turn.reject(peer, ConsensusReason.MALFORMED_VOTE)
        return
    position = state.committee.position(vote.validator)
    if position is None:
        turn.reject(peer, ConsensusReason.NOT_IN_COMMITTEE)
    elif _is_near(state, turn, peer, vote.view):
        if vote.view < state.certificates.final:
            state.send_finalization(turn, peer)
        if vote.view < state.vote_floor:
            turn.reject(peer, ConsensusReason.STALE_VIEW)
        else:
            add_vote(state, turn, vote, position, peer, verified=False)


def add_vote(state: State, turn: Turn, vote: Vote, position: int, peer: Peer, verified: bool) -> None:
    """Store a vote, and queue its view to be checked for a quorum."""
    outcome = state.votes.add(vote, position, peer, verified)
    apply(turn, outcome)
    if outcome.kept:
        state.uncounted.append((vote.view, vote.kind, Root(vote.root)))
    if verified:
        state.activity.vote(vote.view, position)


def form_certificates(state: State, turn: Turn) -> None:
    """Count the newly added votes, and form a certificate wherever they complete a quorum."""
    while state.uncounted:
        view, kind, root = state.uncounted.popleft()
        if state.ended or view <= state.certificates.final or state.certificates.has(view, kind):
            continue
        outcome = Outcome()
        certificate = state.votes.form_certificate(view, kind, root, outcome)
        apply(turn, outcome)
        if certificate is not None:
            mark_verified(certificate, state.committee, state.votes.message(view, kind, root), state.verified)
            accept(state, turn, certificate)


def on_certificate(state: State, turn: Turn, peer: Peer, certificate: Certificate) -> bool:
    """Verify and store a peer's certificate. Return True if we now hold this certificate, or a finalization of the same view."""
    if not _is_ours(state, turn, peer, certificate.instance):
        return False
    if certificate.kind in _OUTCOMES and certificate.view < state.certificates.final:
        state.send_finalization(turn, peer)
        return False
    if certificate.kind in _OUTCOMES and certificate.view >= 1 and state.certificates.has(certificate.view, certificate.kind):
        return True
    if certificate.kind in _OUTCOMES and state.certificates.is_evicted(certificate.view, certificate.kind):
        return False
    if certificate.kind in _OUTCOMES and certificate.view < state.first_view:
        # This node reverted that view. Peers that followed it still have the certificate, and are not at fault.
        turn.reject(peer, ConsensusReason.STALE_VIEW)
        return False
    fork_version = state.parameters.fork_version
    genesis_root = state.genesis_root
    try:
        verify_certificate(certificate, state.committee, state.scheme, fork_version, genesis_root, state.verified)
    except InvalidConsensusMessage as error:
        turn.reject(peer, error.reason)
        return False
    accept(state, turn, certificate)
    return True


def accept(state: State, turn: Turn, certificate: Certificate, stored: bool = False) -> None:
    """Store a new, verified certificate and move on to the next view. If it notarizes a block, also vote to finalize that block.

    Pass `stored=True` for a certificate that was loaded from disk. It is then neither persisted nor broadcast again.
    """
    view = certificate.view
    kind = VoteKind(certificate.kind)
    state.certificates.add(certificate, turn.now_ms)
    state.activity.certificate(view, positions_of(certificate.participation))
    if not stored:
        turn.add(journal.persist_certificate(certificate), Broadcast(certificate))
        turn.count("simplex_views_total", outcome=_OUTCOMES[kind])
    if kind != VoteKind.NULLIFY:
        turn.add(CertificateAdded(certificate))
        if state.block(certificate.root) is None:
            _obtain_body(state, turn, certificate)
    if kind == VoteKind.NOTARIZE and not state.ended:
        voting.finalize(state, turn, certificate)
    dropped = list(state.certificates.overflow())
    if dropped:
        turn.limit("certified_views_max")
        delete_certificates(turn, dropped)
    if view >= state.view:
        voting.enter(state, turn, view + 1, certificate)
    if kind == VoteKind.FINALIZE:
        state.backoff.finalize(view)


def delete_certificates(turn: Turn, certificates: Iterable[Certificate]) -> None:
    """Emit the effects that delete these certificates from disk."""
    turn.add(*(Persist(journal.certificate_key(certificate), None) for certificate in certificates))


def _obtain_body(state: State, turn: Turn, certificate: Certificate) -> None:
    """Obtain a certified block's body: from a pending proposal if there is one, otherwise from peers."""
    entry = state.proposals.find(certificate.view, certificate.root)
    if entry is None or not entry.block:
        state.fetch_block(turn, certificate.root)
    elif entry.stage == Stage.WAITING:
        request_check(state, turn, entry, entry.parents[0][0])


def request_check(state: State, turn: Turn, entry: Entry, parent: Certificate) -> None:
    """Emit a `Check` effect to validate a proposed block against `parent`."""
    vote = entry.vote
    entry.stage = Stage.CHECKING
    entry.checked = parent
    is_reproposal = parent.root == vote.root
    leader = ValidatorIndex(vote.validator)
    turn.add(
        Check(
            root=Root(vote.root),
            block=state.proposals.release(entry),
            view=View(vote.view),
            parent=parent,
            leader=leader,
            is_reproposal=is_reproposal,
            peer=entry.block_from,
        )
    )


def on_proposal(state: State, turn: Turn, peer: Peer, proposal: Proposal) -> None:
    """Handle a peer's proposal, and queue it if it is for the current or an upcoming view.

    A proposal for a past view is used only to obtain the body of a notarized block that this node lacks.
    """
    vote = proposal.vote
    if not _is_ours(state, turn, peer, vote.instance):
        return
    try:
        position = _check_proposal(state, proposal)
    except InvalidConsensusMessage as error:
        turn.reject(peer, error.reason)
        return
    if vote.view < state.certificates.final:
        state.send_finalization(turn, peer)
    if vote.view < state.vote_floor:
        turn.reject(peer, ConsensusReason.STALE_VIEW)
        return
    above = proposal.parent.view >= state.certificates.final
    if above and proposal.parent.kind != VoteKind.BASE and not on_certificate(state, turn, peer, proposal.parent):
        return
    if not _is_near(state, turn, peer, vote.view):
        return
    known = state.proposals.find(vote.view, vote.root)
    if (known is None or known.vote != vote) and not state.votes.verify(vote, position):
        turn.reject(peer, ConsensusReason.BAD_VOTE_SIGNATURE)
        return
    add_vote(state, turn, vote, position, peer, verified=True)
    held = state.certificates.notarized.get(vote.view)
    if vote.view >= state.view:
        _add_proposal(state, turn, peer, proposal)
    elif held is not None and held.root == vote.root and proposal.block and state.block(vote.root) is None:
        turn.add(
            Check(
                root=Root(vote.root),
                block=proposal.block,
                view=View(vote.view),
                parent=proposal.parent,
                leader=ValidatorIndex(vote.validator),
                is_reproposal=False,
                peer=peer,
            )
        )


def _check_proposal(state: State, proposal: Proposal) -> int:
    """Check a proposal's form, and that it names the view's leader. Return the leader's committee position. No signature is checked.

    Raises:
        InvalidConsensusMessage: PROPOSAL_WITHOUT_VOTE, PARENT_MISMATCH, NOT_IN_COMMITTEE or NOT_THE_LEADER.
    """
    check_form(proposal, state.certificates.base)
    position = state.committee.position(proposal.vote.validator)
    if position is None:
        raise InvalidConsensusMessage(ConsensusReason.NOT_IN_COMMITTEE)
    if state.leader(proposal.vote.view).index != proposal.vote.validator:
        raise InvalidConsensusMessage(ConsensusReason.NOT_THE_LEADER)
    return position


def _add_proposal(state: State, turn: Turn, peer: Peer, proposal: Proposal) -> None:
    view = proposal.vote.view
    if state.proposals.find(view, proposal.vote.root) is None and state.proposals.full(view):
        turn.limit("proposals_per_view_max")
        turn.reject(peer, ConsensusReason.TOO_MANY_PROPOSALS)
    elif not state.proposals.add(proposal, peer):
        turn.limit("proposal_bytes_held_max")


def on_wake(state: State, turn: Turn, peer: Peer, wake: Wake) -> None:
    """Record a peer's wake message, which asks the view's leader to propose soon because there is something to include in a block."""
    if _is_ours(state, turn, peer, wake.instance) and wake.view >= state.view and _is_near(state, turn, peer, wake.view):
        state.woken.add(wake.view)
