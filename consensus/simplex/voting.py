"""Casting and retransmitting votes, and entering views (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from consensus.simplex import journal
from consensus.simplex.events import Broadcast, PersistBlock
from consensus.simplex.limits import RESEND_VIEWS_MAX
from consensus.simplex.pacing import EndedView
from consensus.simplex.state import State
from consensus.simplex.turn import Turn
from primitives.types import ZERO_ROOT, Root, View
from primitives.votes import Certificate, Vote, VoteKind


def sign(state: State, turn: Turn, kind: VoteKind, view: int, root: Root) -> tuple[Vote, ...]:
    """Sign a vote with every local validator and persist it. Return the votes, which the caller must broadcast."""
    assert not state.ended, "an ended instance is not voted in"
    assert view >= state.first_view, "no votes in reverted views"
    assert view > state.certificates.final, "votes below a finalization are no longer on record"
    assert not state.has_voted(kind, view), "at most one vote of each kind per view"
    assert kind != VoteKind.NULLIFY or not state.has_voted(VoteKind.FINALIZE, view)
    assert kind != VoteKind.FINALIZE or not state.has_voted(VoteKind.NULLIFY, view)
    state.decided[kind, view] = root
    message = state.votes.message(view, kind, root)
    votes = []
    for index, position in sorted(state.local.items()):
        vote = Vote(state.instance, view, kind, root, index, state.scheme.sign(index, message))
        state.own_votes[view, kind, index] = vote
        state.votes.add(vote, position, None, verified=True)
        state.activity.vote(view, position)
        turn.add(journal.persist_vote(vote))
        votes.append(vote)
    if kind == VoteKind.NOTARIZE:
        turn.add(PersistBlock(root))
    state.uncounted.append((view, kind, root))
    return tuple(votes)


def cast(state: State, turn: Turn, kind: VoteKind, view: int, root: Root) -> None:
    """Sign a vote with every local validator and broadcast it. Do nothing on a node without validators."""
    if state.local:
        turn.add(*(Broadcast(vote) for vote in sign(state, turn, kind, view, root)))


def notarize(state: State, turn: Turn, root: Root) -> None:
    """Vote to notarize a block, at most once per view. A node may do so even after it has voted to nullify the view."""
    if not state.has_voted(VoteKind.NOTARIZE) and state.view >= state.careful_below:
        cast(state, turn, VoteKind.NOTARIZE, state.view, root)


def nullify(state: State, turn: Turn, cause: str) -> None:
    """Vote to nullify (skip) the current view. This is allowed after a notarize vote, but never after a finalize vote."""
    if state.local and not state.has_voted(VoteKind.NULLIFY) and not state.has_voted(VoteKind.FINALIZE):
        turn.count("simplex_nullify_votes_total", cause=cause)
        cast(state, turn, VoteKind.NULLIFY, state.view, ZERO_ROOT)


def finalize(state: State, turn: Turn, notarization: Certificate) -> None:
    """Vote to finalize a notarized block, even of a past view, unless this node voted to nullify that view."""
    view = notarization.view
    if view < max(state.first_view, state.careful_below) or view <= state.certificates.final:
        return
    if not state.has_voted(VoteKind.NULLIFY, view) and not state.has_voted(VoteKind.FINALIZE, view):
        cast(state, turn, VoteKind.FINALIZE, view, Root(notarization.root))


def enter(state: State, turn: Turn, view: int, certificate: Certificate | None) -> None:
    """Move to `view` and persist it. `certificate` is the certificate that ended the previous view, or None in the first view."""
    assert view > state.view, "views never go back"
    if certificate is not None and state.view:
        lasted_ms = 0 if state.due_ms is None else turn.now_ms - state.due_ms
        state.backoff.leave(EndedView(state.view, certificate.kind == VoteKind.NULLIFY, lasted_ms))
    state.view = View(view)
    state.entered_ms = turn.now_ms
    state.entered_by = certificate
    state.sent_wake = False
    state.building_on = None
    state.prepared = None
    state.woken = {woken for woken in state.woken if woken >= view}
    state.proposals.prune(view)
    state.votes.prune(state.vote_floor)
    state.activity.enter(view)
    turn.add(journal.persist_view(view))
    turn.count("simplex_view", view)


def resend(state: State, turn: Turn) -> None:
    """Retransmit this node's certificates, proposal and votes unchanged, so that lost messages cannot stall the chain."""
    state.resent_ms = turn.now_ms
    turn.count("simplex_resends_total")
    certificates = state.certificates
    votes = state.own_votes
    newest = certificates.notarized[certificates.newest]
    again = [certificate for certificate in (state.entered_by, newest) if certificate is not None and certificate.kind != VoteKind.BASE]
    turn.add(*(Broadcast(certificate) for certificate in dict.fromkeys(again)))
    if state.own_proposal is not None and state.own_proposal.vote.view == state.view:
        turn.add(Broadcast(state.own_proposal))
    lowest = max(certificates.final + 1, state.view - RESEND_VIEWS_MAX)
    turn.add(*(Broadcast(votes[key]) for key in sorted(votes) if key[0] >= lowest))
    if any(key[0] <= state.view - RESEND_VIEWS_MAX for key in votes):
        turn.limit("resend_views_max")
