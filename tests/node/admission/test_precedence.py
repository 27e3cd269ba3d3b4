"""A backlog's admission yields to consensus, but never stops."""

from collections import Counter
from types import SimpleNamespace

import pytest
import trio

from node.admission.precedence import BULK_TRANSACTIONS, IDLE_WAIT_SECONDS_MAX, Precedence
from node.core.effects import Now
from primitives.parameters import Parameters
from tests.node.admission.test_submission import USERS, site, transfers

__all__ = ["site"]


def precedence(*, is_alone=False, **view):
    engine = SimpleNamespace(**{"due_ms": None, "has_proposal": False, "leads": False} | view)
    context = SimpleNamespace(runs_all_validators=is_alone, parameters=Parameters(delta_ms=250))
    core = SimpleNamespace(context=context, chains=[SimpleNamespace(engine=engine)])
    hits = Counter()
    return (
        Precedence(core, lambda: Now(int(trio.current_time() * 1000), 0), lambda _, labels, n: hits.update(labels.values())),
        engine,
        hits,
    )


@pytest.mark.parametrize(
    ("view", "size", "seconds"),
    [
        ({"due_ms": -125}, BULK_TRANSACTIONS, 0.375),
        ({"due_ms": 0, "leads": True}, BULK_TRANSACTIONS, 0.5),
        ({"due_ms": -124}, BULK_TRANSACTIONS, 0),
        ({"due_ms": -500}, BULK_TRANSACTIONS, 0),
        ({"due_ms": -125, "has_proposal": True}, BULK_TRANSACTIONS, 0),
        ({"due_ms": -125, "is_alone": True}, BULK_TRANSACTIONS, 0),
        ({"due_ms": -125}, BULK_TRANSACTIONS - 1, 0),
    ],
)
async def test_only_a_large_batch_waits_and_only_while_a_proposal_is_late(autojump_clock, view, size, seconds):
    await precedence(**view)[0].wait(size)
    assert trio.current_time() == seconds


async def test_proposal_ends_the_pause(autojump_clock):
    gate, engine, hits = precedence(due_ms=-125)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(gate.wait, BULK_TRANSACTIONS)
        await trio.sleep(0.1)
        engine.has_proposal = True
        gate.update()
    assert (trio.current_time(), hits) == (0.1, {"late_proposal": 1})


@pytest.mark.parametrize("step_seconds", [0, IDLE_WAIT_SECONDS_MAX / 10])
async def test_batch_lets_a_chain_of_tasks_finish_unless_that_takes_too_long(mock_clock, nursery, step_seconds):
    gate, _, hits = precedence()
    steps = []

    async def vote():
        for step in range(50):
            steps.append(step)
            mock_clock.jump(step_seconds)
            await trio.lowlevel.checkpoint()

    nursery.start_soon(vote)
    await gate.wait(BULK_TRANSACTIONS)
    assert (len(steps) < 50, hits["idle_wait_seconds_max"]) == (bool(step_seconds), bool(step_seconds))


@pytest.mark.parametrize("site", [True], indirect=True)
async def test_backlog_waits_before_both_steps_and_is_then_admitted(site):
    site.now_ms = site.core.shards[0].engine.due_ms + 2 * site.core.context.parameters.delta_ms - 1
    await site.admission.submit(0, transfers(USERS[0], BULK_TRANSACTIONS))
    assert (site.counts["late_proposal"], len(site.pool)) == (2, BULK_TRANSACTIONS)


async def test_chains_that_are_late_in_turn_leave_half_of_the_time_to_admission(autojump_clock):
    gate, engine, hits = precedence()
    steps = 0
    while trio.current_time() < 20:
        engine.due_ms = int(trio.current_time() * 1000) - 125
        await gate.wait(BULK_TRANSACTIONS)
        await trio.sleep(0.02)
        steps += 1
    assert 9 <= steps * 0.02 <= 10
    assert hits["pause_excess_ms_max"] == steps - hits["late_proposal"]
