"""A validator's duties in its current view: propose, validate proposals and run timers (docs/reference/protocol/consensus.md#pacing)."""

from __future__ import annotations

from consensus.simplex import intake, journal, voting
from consensus.simplex.events import BlockInfo, Broadcast, Build, Prepare, Verdict
from consensus.simplex.limits import VIEWS_AHEAD_MAX
from consensus.simplex.pacing import RESEND_DELTAS, Rhythm, Schedule, compute_schedule
from consensus.simplex.proposals import Entry, Stage
from consensus.simplex.state import State
from consensus.simplex.turn import Turn
from consensus.simplex.votebook import Outcome
from primitives.errors import ConsensusReason
from primitives.types import Root
from primitives.votes import Certificate, Proposal, VoteKind, Wake


def act(state: State, turn: Turn) -> None:
    """Do whatever is due in the current view (propose, vote, handle timeouts), and set the next deadline. This is idempotent."""
    state.deadline_ms = None
    if state.ended:
        return
    parent = state.certificates.parent_for(state.view)
    known = parent or state.certificates.newest_below(state.view)
    block = state.block(known.root)
    if parent is None:
        state.fetch_certificates(turn, known.view + 1, state.view - 1)
    if block is None:
        state.fetch_block(turn, known.root)
    leader = state.leader(state.view)
    leads = leader.index in state.local
    schedule, sees_work = _plan(state, turn, known, block, leads)
    state.due_ms = None if schedule is None else schedule.due
    if leads and parent is not None and block is not None and schedule is not None:
        _propose(state, turn, schedule, parent, block, sees_work)
    elif not leads:
        _watch_leader(state, turn, leader.index)
    for entry in tuple(state.proposals.of(state.view)):
        if entry.stage is Stage.WAITING:
            _try_check(state, turn, entry)
    if not state.local:
        moments = [] if schedule is None else [_follow(state, turn, schedule)]
    else:
        moments = [] if schedule is None else _timers(state, turn, schedule, leads, sees_work)
        moments += _resend(state, turn, schedule)
    state.deadline_ms = min([moment for moment in (*moments, state.next_page_ms) if moment > turn.now_ms], default=None)


def _plan(state: State, turn: Turn, known: Certificate, block: BlockInfo | None, leads: bool) -> tuple[Schedule | None, bool]:
    sees_work = block is not None and (state.chain.sees_work(block.root) or (leads and state.view in state.woken))
    if not sees_work:
        state.work_seen_ms = None
    elif state.work_seen_ms is None:
        state.work_seen_ms = turn.now_ms
    if block is None or not state.chain.wants_now(block.root):
        state.requested_ms = None
    elif state.requested_ms is None:
        state.requested_ms = turn.now_ms
    held = state.certificates.first_seen_ms(known.root, state.entered_ms)
    above_boundary = block is not None and state.is_boundary(block)
    schedule = compute_schedule(
        parameters=state.parameters,
        delta=state.delta_ms,
        entered_ms=state.entered_ms,
        parent_seen_ms=held,
        work_seen_ms=state.work_seen_ms,
        above_boundary=above_boundary,
        requested_ms=state.requested_ms,
        pace=Rhythm.BLOCK_TIME if block is None else state.chain.pace(block.root),
        extra_ms=state.chain.extra_wait_ms(state.view),
    )
    return schedule, sees_work


# Leading -----------------------------------------------------------------------------------------


def _may_propose(state: State) -> bool:
    if state.view < state.careful_below:
        return False
    return not state.has_voted(VoteKind.NOTARIZE) and not state.has_voted(VoteKind.NULLIFY) and state.building_on is None


def _propose(state: State, turn: Turn, schedule: Schedule, parent: Certificate, block: BlockInfo, sees_work: bool) -> None:
    """As the view's leader, propose a child of `block` when it is due. If work is pending (`sees_work`), start building it early.

    If `block` is this committee's last block, propose it again instead, so that it can be finalized.
    """
    if not _may_propose(state):
        return
    if turn.now_ms < schedule.due:
        if sees_work and state.prepared != block.root and not state.is_boundary(block):
            state.prepared = block.root
            turn.add(Prepare(block.root, state.view, state.leader(state.view).index, schedule.due))
        return
    if state.is_boundary(block):
        if parent.kind == VoteKind.FINALIZE and state.committee.has_quorum(state.local.values()):
            # The block only awaits its commit. This node alone would finalize it again in view after view, and never end the turn.
            return
        publish(state, turn, parent, block.root, b"")
        turn.count("simplex_reproposals_total")
        return
    state.building_on = parent
    turn.add(Build(parent, block.root, state.view, state.leader(state.view).index))


def publish(state: State, turn: Turn, parent: Certificate, root: Root, block: bytes) -> None:
    """Sign notarize votes for this node's own block with every local validator, and broadcast the proposal."""
    leader = state.leader(state.view).index
    votes = voting.sign(state, turn, VoteKind.NOTARIZE, state.view, root)
    proposal = Proposal(block, parent, next(vote for vote in votes if vote.validator == leader))
    state.own_proposal = proposal
    state.proposals.add(proposal, None)
    for entry in state.proposals.of(state.view):
        if entry.vote.root == root:
            state.proposals.release(entry)
            entry.stage = Stage.SETTLED
    turn.add(journal.persist_proposal(proposal), Broadcast(proposal), *(Broadcast(vote) for vote in votes))


def on_built(state: State, turn: Turn, view: int, parent_root: Root, block: bytes | None, info: BlockInfo | None) -> None:
    """Propose a newly built block, unless it is too late.

    It is too late if the view has changed, this node has already voted in the view, or the committee's term has ended.
    """
    parent = state.building_on
    if state.ended or view != state.view or parent is None or parent.root != parent_root:
        return
    below = state.block(parent_root)
    if below is not None and state.is_boundary(below):
        state.building_on = None
    elif block is None or info is None:
        turn.count("simplex_failed_builds_total")
    elif not state.has_voted(VoteKind.NOTARIZE) and not state.has_voted(VoteKind.NULLIFY):
        publish(state, turn, parent, info.root, block)


# Validating proposals ----------------------------------------------------------------------------


def _watch_leader(state: State, turn: Turn, leader: int) -> None:
    """Vote to skip the view early if its leader seems absent: it has voted to skip, or has not voted in recent views."""
    if not state.local or state.has_voted(VoteKind.NULLIFY):
        return
    position = state.committee.position(leader)
    assert position is not None
    outcome = Outcome()
    span = state.activity.span(state.view)
    if state.votes.has_verified(state.view, position, VoteKind.NULLIFY, outcome):
        voting.nullify(state, turn, "leader")
    elif span and not state.activity.seen_since(span.start, position):
        if not state.votes.has_verified_in(range(span.start, state.view + 1), position, outcome):
            voting.nullify(state, turn, "silent")
    intake.apply(turn, outcome)


def _reject(state: State, turn: Turn, entry: Entry, reason: ConsensusReason) -> None:
    """Reject a proposal and vote to skip the view. No peer is penalized: the leader is at fault, and peers only relayed it."""
    entry.stage = Stage.SETTLED
    state.proposals.release(entry)
    turn.reject(None, reason)
    voting.nullify(state, turn, reason.code)


def _try_check(state: State, turn: Turn, entry: Entry) -> None:
    """Start validating a proposal, or first fetch what is missing: its parent, or certificates for the skipped views."""
    info = state.block(entry.vote.root)
    if info is not None and not _fits(state, turn, entry, info):
        return
    for parent, peer in tuple(entry.parents):
        if parent.view < state.certificates.final:
            entry.parents.remove((parent, peer))
            continue
        missing = state.certificates.missing_nullification(parent.view, state.view)
        block = state.block(parent.root)
        if missing is not None and not state.certificates.is_evicted(missing, VoteKind.NULLIFY):
            state.fetch_certificates(turn, parent.view + 1, missing)
        if block is None:
            state.fetch_block(turn, parent.root)
        if missing is None and block is not None:
            intake.request_check(state, turn, entry, parent)
            return
    if not entry.parents and info is None:
        _reject(state, turn, entry, ConsensusReason.PARENT_MISMATCH)


def _fits(state: State, turn: Turn, entry: Entry, info: BlockInfo) -> bool:
    """Return whether a proposed block is acceptable in the current view. Remove the certificates in `entry.parents` for a wrong parent.

    The block must have been built in this view. The exception is a committee's last block, which is proposed again until it is final.
    """
    again = info.view != state.view
    if again and not state.is_boundary(info):
        _reject(state, turn, entry, ConsensusReason.VIEW_MISMATCH)
        return False
    expected = info.root if again else info.parent
    for parent, peer in tuple(entry.parents):
        if parent.root != expected:
            entry.parents.remove((parent, peer))
            turn.reject(peer, ConsensusReason.PARENT_MISMATCH)
    below = None if again else state.block(info.parent)
    if below is not None and state.is_boundary(below):
        _reject(state, turn, entry, ConsensusReason.NOT_A_REPROPOSAL)
        return False
    return True


def on_checked(state: State, turn: Turn, root: Root, view: int, verdict: Verdict) -> None:
    """Vote for a proposed block that passed validation, or else vote to skip the view. Ignore a result that is out of date."""
    entry = state.proposals.find(view, root)
    if state.ended or view != state.view or entry is None or entry.stage != Stage.CHECKING:
        return
    info = state.block(root)
    if info is not None:
        if not _fits(state, turn, entry, info):
            return
        if not any(parent == entry.checked for parent, _ in entry.parents):
            entry.stage = Stage.WAITING
            return
    entry.stage = Stage.SETTLED
    if verdict == Verdict.VALID:
        voting.notarize(state, turn, root)
    else:
        voting.nullify(state, turn, verdict.value)


# Timers ------------------------------------------------------------------------------------------


def _timers(state: State, turn: Turn, schedule: Schedule, leads: bool, sees_work: bool) -> list[int]:
    """Handle the current view's expired timeouts. Return all of the view's deadlines."""
    now = turn.now_ms
    moments = []
    proposals = state.proposals.of(state.view)
    if leads and _may_propose(state):
        moments.append(schedule.due)
    if sees_work and not leads and not state.sent_wake and not proposals:
        moments.append(schedule.wake)
        if now >= schedule.wake:
            state.sent_wake = True
            turn.add(Broadcast(Wake(state.instance, state.view)))
    # A leader that is still building does not time itself out: others can nullify without its vote, and a lone validator delays nobody.
    is_awaited = state.building_on is not None or any([entry.stage is Stage.CHECKING for entry in proposals])
    if not is_awaited and not state.has_voted(VoteKind.NOTARIZE):
        moments.append(schedule.proposal_timer)
        if now >= schedule.proposal_timer:
            voting.nullify(state, turn, "proposal_timer")
    moments.append(schedule.advance_timer)
    if now >= schedule.advance_timer:
        voting.nullify(state, turn, "advance_timer")
    return moments


def _resend(state: State, turn: Turn, schedule: Schedule | None) -> list[int]:
    """Retransmit this node's consensus messages if consensus makes no progress. Return the times for doing so again."""
    if any([turn.now_ms >= moment for moment in _resend_moments(state, schedule)]):
        voting.resend(state, turn)
    return _resend_moments(state, schedule)


def _resend_moments(state: State, schedule: Schedule | None) -> list[int]:
    """Return the earliest monotonic time at which a block or a finalization is overdue, or [] if this node awaits neither."""
    since = [] if schedule is None else [schedule.due]
    newest = state.certificates.notarized[state.certificates.newest]
    if newest.kind == VoteKind.NOTARIZE:
        since.append(state.certificates.first_seen_ms(newest.root, state.entered_ms))
    delta = state.delta_ms if schedule is None else schedule.delta
    return [max(min(since), state.resent_ms) + RESEND_DELTAS * delta] if since else []


def _follow(state: State, turn: Turn, schedule: Schedule) -> int:
    """Keep a non-voting node in sync: ask peers for certificates if the view seems stuck. Return the time of the next check."""
    interval = RESEND_DELTAS * schedule.delta
    if turn.now_ms >= max(schedule.due, state.resent_ms) + interval:
        state.resent_ms = turn.now_ms
        state.fetch_certificates(turn, state.view, state.view + VIEWS_AHEAD_MAX)
    return max(schedule.due, state.resent_ms) + interval
