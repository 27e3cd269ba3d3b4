"""Block timing: building as leader, waking an idle leader, skipping a silent one, and resending votes."""

import pytest

from consensus.simplex import events as e
from consensus.simplex.pacing import Interval, Rhythm
from primitives.types import ZERO_ROOT
from primitives.votes import Wake
from tests.consensus.simplex.bench import COMMITTEE, LEADER, NULLIFY, OTHERS, Bench, other
from tests.consensus.simplex.harness import BASE, INSTANCE, PARAMETERS, certificate_of, vote_of


def test_leader_votes_nullify_at_the_timeout_instead_of_retrying_a_failed_build():
    bench = Bench((LEADER,))
    bench.wait(999)
    assert not bench.of(e.Build)
    bench.wait(1)
    assert [(b.parent_root, b.view, b.leader) for b in bench.of(e.Build)] == [(BASE.root, 1, LEADER)]
    bench.wait(1)
    assert not bench.of(e.Build)
    bench.handle(e.BlockBuilt(1, BASE.root, None, None))
    assert not bench.cast()
    bench.wait(2000)
    assert bench.cast() == [(NULLIFY, 1, ZERO_ROOT)]


def test_wake_message_triggers_a_build_only_on_the_leader():
    for local, expected in ((LEADER, 1), (OTHERS[0], 0)):
        bench = Bench((local,))
        bench.chain.work = False
        bench.handle(e.ChainChanged())
        bench.wait(2000)
        assert not bench.of(e.Build)
        bench.tell(Wake(INSTANCE, 1))
        assert len(bench.of(e.Build)) == expected


def test_new_work_on_an_idle_chain_sends_one_wake_message_and_no_nullify_vote():
    bench = Bench((OTHERS[0],))
    bench.chain.work = False
    bench.handle(e.ChainChanged())
    bench.wait(4000)
    bench.chain.work = True
    bench.handle(e.ChainChanged())
    assert not bench.cast()
    bench.wait(PARAMETERS.delta_ms // 2)
    assert [f.message for f in bench.of(e.Broadcast)] == [Wake(INSTANCE, 1)]
    bench.wait(PARAMETERS.delta_ms)
    assert not bench.of(e.Broadcast)


def test_on_demand_block_is_built_immediately_and_restarts_the_view_timeout():
    bench = Bench((LEADER,))
    bench.chain.work = False
    bench.handle(e.ChainChanged())
    bench.wait(4000)  # as long as the proposal timer of a busy view would have taken
    assert not bench.of(e.Build)
    bench.chain.wanted = True
    bench.handle(e.ChainChanged())
    assert [(b.parent_root, b.view) for b in bench.of(e.Build)] == [(BASE.root, 1)]
    assert not bench.cast()
    bench.wait(3 * PARAMETERS.delta_ms + PARAMETERS.execution_budget_ms - 1)
    assert not bench.cast(), "its own block is being built"
    bench.wait(1)
    assert bench.cast() == [(NULLIFY, 1, ZERO_ROOT)]


@pytest.mark.parametrize("local", [(LEADER,), (OTHERS[0],), ()])
def test_view_without_a_due_block_has_no_timers(local):
    bench = Bench(local)
    bench.chain.chosen_pace = Rhythm.ON_REQUEST
    bench.handle(e.ChainChanged())
    assert bench.engine.deadline_ms is None
    bench.wait(2**50)
    assert not bench.of(e.Build)
    assert not bench.cast()
    assert not bench.engine.is_overdue(bench.now)
    bench.chain.wanted = True
    bench.handle(e.ChainChanged())
    assert len(bench.of(e.Build)) == (local == (LEADER,))
    assert bench.engine.deadline_ms > bench.now


def test_block_is_due_after_a_fixed_interval_despite_pending_work():
    bench = Bench((LEADER,))
    bench.chain.chosen_pace = Interval(7000)
    bench.handle(e.ChainChanged())
    bench.wait(6999)
    assert not bench.of(e.Build)
    bench.wait(1)
    assert len(bench.of(e.Build)) == 1


def test_leader_with_pending_work_prepares_its_block_once_before_the_block_is_due():
    bench = Bench((LEADER,))
    (announced,) = bench.of(e.Prepare)
    assert (announced.parent_root, announced.view, announced.leader) == (BASE.root, 1, LEADER)
    bench.handle(e.ChainChanged())
    assert not bench.of(e.Prepare)
    bench.wait(announced.due_ms - bench.now)
    assert [(b.parent_root, b.view) for b in bench.of(e.Build)] == [(BASE.root, 1)]


def test_view_of_an_inactive_leader_is_not_skipped_if_a_late_vote_from_it_arrives():
    view = other(PARAMETERS.skip_views + 1)
    quiet = COMMITTEE.leader(b"seed", 0, view).index
    quorum = tuple(i for i in range(4) if i != quiet)
    for late in (False, True):
        bench = Bench()
        for earlier in range(1, view - 1):
            bench.tell(certificate_of(quorum, NULLIFY, earlier))
        if late:
            bench.tell(vote_of(quiet, NULLIFY, view - 2))
        bench.tell(certificate_of(quorum, NULLIFY, view - 1))
        assert bench.cast(NULLIFY) == ([] if late else [(NULLIFY, view, ZERO_ROOT)])


def test_nullify_vote_is_resent_periodically():
    bench = Bench((OTHERS[0],))
    bench.wait(1500)
    vote = bench.cast()
    assert vote == [(NULLIFY, 1, ZERO_ROOT)]
    bench.wait(499)
    assert not bench.cast()
    bench.wait(1)
    assert bench.cast() == vote
    bench.wait(999)
    assert not bench.cast()
    bench.wait(1)
    assert bench.cast() == vote
