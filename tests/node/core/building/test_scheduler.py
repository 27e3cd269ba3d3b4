"""The scheduler chooses an executor's next job and withdraws obsolete ones."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from node.core.building.scheduler import ExecutorScheduler
from node.core.effects import Build, Execute


def needed_by(*numbers):
    return lambda: [execution(number).root for number in numbers]


class Assembly:
    """A block with one piece of work, due or not."""

    def __init__(self, *, is_due):
        self.is_due, self.work = is_due, build(is_due)

    def next(self, now_ms):
        work, self.work = self.work, None
        return work


def build(is_sealed):
    return Build(0, b"p" * 32, None, (), 40, is_sealed)


def execution(number):
    return Execute(0, bytes([number]) * 32, b"", None, b"c" * 20)


def ask(desk, assembly=None, needed=(), held=range(10)):
    held = {execution(number).root for number in held}
    return desk.next(assembly, 0, lambda: [execution(number).root for number in needed], held.__contains__)


def test_scheduler_runs_one_job_at_a_time_and_builds_a_due_block_first():
    desk, own = ExecutorScheduler(), Assembly(is_due=True)
    for work in (execution(1), execution(2)):
        desk.add(work)
    assert ask(desk, own, needed=(2, 1)) == build(is_sealed=True)
    assert ask(desk, own, needed=(2, 1)) is None, "it is at work"
    desk.on_done()
    assert ask(desk, own, needed=(2, 1)) == execution(2)
    desk.on_done()
    assert ask(desk, own, needed=(2, 1)) == execution(1)
    desk.on_done()
    assert ask(desk, own, needed=(2, 1)) is None


def test_required_block_execution_takes_priority_over_building_ahead():
    desk, own = ExecutorScheduler(), Assembly(is_due=False)
    desk.add(execution(1))
    assert ask(desk, own, needed=(1,)) == execution(1)
    desk.on_done()
    assert ask(desk, own, needed=(1,)) == build(is_sealed=False)


def test_scheduler_defers_a_block_execution_that_is_not_yet_needed():
    desk = ExecutorScheduler()
    desk.add(execution(1))
    desk.add(execution(2))
    assert ask(desk) is None
    assert ask(desk, needed=(2,)) == execution(2)
    desk.on_done()
    assert ask(desk, held=(2,)) is None
    assert ask(desk, needed=(1,)) is None, "it was no longer held"


@given(st.lists(st.one_of(st.integers(0, 9).map(execution), st.none())))
def test_every_needed_execution_is_eventually_issued(steps):
    desk, due, given_out = ExecutorScheduler(), set(), set()
    for step in steps:
        if step is None:
            desk.on_done()
            work = ask(desk, needed=range(10))
            if isinstance(work, Execute):
                given_out.add(work.root)
        else:
            desk.add(step)
            due.add(step.root)
            given_out.discard(step.root)
    for _ in range(12):
        desk.on_done()
        work = ask(desk, needed=range(10))
        if isinstance(work, Execute):
            given_out.add(work.root)
    assert given_out == due


def test_running_execution_is_withdrawn_once_when_no_longer_needed():
    desk = ExecutorScheduler()
    assert desk.withdraw(needed_by()) is None, "nothing is out"
    desk.add(execution(1))
    assert ask(desk, needed=(1,)) == execution(1)
    assert desk.withdraw(needed_by(2, 1)) is None
    assert desk.withdraw(needed_by(2)) == execution(1).root
    assert desk.withdraw(needed_by(2)) is None, "it has been said"
    assert ask(desk, needed=(1,)) is None, "it has not ended yet"
    desk.on_done()
    assert ask(desk, needed=(1,)) is None, "nothing waits"
    desk.add(execution(1))
    assert ask(desk, needed=(1,)) == execution(1)
    assert desk.withdraw(needed_by()) == execution(1).root


def test_scheduler_never_cancels_a_local_build_or_a_certified_block():
    desk, final = ExecutorScheduler(), replace(execution(1), certified=True)
    desk.add(final)
    assert ask(desk, needed=(1,)) == final
    assert desk.withdraw(needed_by()) is None
    desk.on_done()
    assert ask(desk, Assembly(is_due=True)) == build(is_sealed=True)
    assert desk.withdraw(needed_by()) is None


def test_evicted_block_leaves_the_queue_while_the_executor_is_busy():
    desk = ExecutorScheduler()
    for number in (1, 2, 3):
        desk.add(execution(number))
    assert ask(desk, needed=(1,)) == execution(1)
    assert ask(desk, held=(1, 3)) is None
    assert list(desk._executions.values()) == [execution(3)]
