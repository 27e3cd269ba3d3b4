"""The database guard blocks access while the database is held, and interrupts requests made for an earlier generation of it."""

import threading

import pytest

from node.executors.inline import InlineExecutor
from node.executors.requests.calls import Call
from node.executors.requests.work import Head, Hold, Resume
from node.executors.service import DatabaseGuard
from primitives.errors import Busy, Interrupted
from shard.database import MemoryDatabase
from shard.views import CallRequest
from tests.shard.executor.support import LOOP, address, make_genesis
from tests.waiting import HANG_TIMEOUT_SECONDS

CALL = Call("latest", CallRequest(sender=address(0), to=LOOP, gas=None, gas_price=b"", value=b"", data=b""))


def in_thread(use, asked=None):
    """Use the database in a thread. Return a list that receives the outcome, and an event that signals completion."""
    outcome, done = [], threading.Event()

    def work():
        try:
            with use.one(asked):
                outcome.append("worked")
        except (Busy, Interrupted) as error:
            outcome.append(error.limit)
        done.set()

    threading.Thread(target=work, daemon=True).start()
    return outcome, done


def test_access_waits_while_the_database_is_suspended():
    use = DatabaseGuard()
    use.end()
    outcomes = [in_thread(use), in_thread(use, use.times_closed)]
    assert not any(done.wait(0.05) for _, done in outcomes)  # expires: the database is suspended
    use.begin()
    assert all(done.wait(HANG_TIMEOUT_SECONDS) for _, done in outcomes)
    assert [outcome for outcome, _ in outcomes] == [["worked"]] * 2


def test_request_for_an_earlier_database_generation_is_interrupted():
    use = DatabaseGuard()
    asked = use.times_closed
    use.end()
    for _ in range(2):
        with pytest.raises(Interrupted) as raised, use.one(asked):
            pass
        assert raised.value.limit == "executor_stopping"
        use.begin()


def test_suspending_the_database_again_interrupts_requests_that_are_already_waiting():
    use = DatabaseGuard()
    use.end()
    outcome, done = in_thread(use, use.times_closed)
    assert not done.wait(0.05)  # expires: the database is suspended
    use.end()
    assert done.wait(HANG_TIMEOUT_SECONDS)
    assert outcome == ["executor_stopping"]


def test_waiting_for_a_suspended_database_times_out_with_a_busy_error(monkeypatch):
    monkeypatch.setattr("node.executors.service.ACCESS_TIMEOUT_SECONDS", 0.01)
    use = DatabaseGuard()
    use.end()
    with pytest.raises(Busy) as raised, use.one():
        pass
    assert raised.value.limit == "use_seconds_max"


def test_suspending_the_database_waits_for_running_operations():
    use, entered, leave, ended = DatabaseGuard(), threading.Event(), threading.Event(), threading.Event()

    def work():
        with use.one():
            entered.set()
            leave.wait(HANG_TIMEOUT_SECONDS)

    def end():
        use.end()
        ended.set()

    threading.Thread(target=work, daemon=True).start()
    assert entered.wait(HANG_TIMEOUT_SECONDS)
    threading.Thread(target=end, daemon=True).start()
    assert not ended.wait(0.05)  # expires: an operation is still running
    leave.set()
    assert ended.wait(HANG_TIMEOUT_SECONDS)


def test_suspending_and_resuming_the_database_interrupts_a_queued_call():
    service = InlineExecutor(make_genesis(), 0, MemoryDatabase())._open()
    asked = service.times_held
    service.perform(Hold(), asked)
    service.perform(Resume(), asked)
    with pytest.raises(Interrupted) as raised:
        service.perform(CALL, asked)
    assert raised.value.limit == "executor_stopping"
    assert service.perform(Head(), asked).result.number == 0
