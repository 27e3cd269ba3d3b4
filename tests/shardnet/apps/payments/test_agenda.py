"""The order in which a watchtower's transactions start."""

import threading

from shardnet.apps.payments import agenda
from shardnet.apps.payments.agenda import Agenda, Duty
from shardnet.apps.payments.watchtower import Watchtower
from shardnet.client.submitter import PENDING_MAX
from tests.waiting import HANG_TIMEOUT_SECONDS


def duty(name, deadline, amount=1, kind="claim", until=None):
    return Duty(kind, name.encode(), deadline, amount, lambda: [name] if until is None or until.wait() else [])


def test_scheduler_alternates_between_the_most_urgent_and_the_most_valuable_task(monkeypatch):
    monkeypatch.setitem(agenda.RUNNING_MAX, "claim", 1)
    found = Agenda()
    found.add([*(duty(f"stranger {i}", 10 + i) for i in reversed(range(4))), duty("large", 99, 50), duty("urgent", 5)])
    found.wait()
    assert list(found.messages()) == ["urgent", "large", "stranger 0", "stranger 1", "stranger 2", "stranger 3"]


def test_secret_needed_by_two_hash_locks_is_revealed_with_the_priority_of_the_larger_one(monkeypatch):
    monkeypatch.setitem(agenda.RUNNING_MAX, "reveal", 1)
    found = Agenda()
    found.add(duty(*each, kind="reveal") for each in [("secret", 20, 50), ("a", 10, 2), ("b", 11, 2), ("secret", 99, 1)])
    found.wait()
    assert list(found.messages()) == ["a", "secret", "b"]


def test_watchtower_keeps_running_after_a_broken_output_pipe():
    def report(text):
        raise BrokenPipeError

    tower, stops = Watchtower("", None, None, None), [True, False]
    tower.poll = lambda *_, **__: ["news"]
    tower.run(0, report, lambda _: stops.pop())
    assert not stops


def test_revealing_a_secret_does_not_wait_for_running_claims():
    found, mined, revealed = Agenda(), threading.Event(), threading.Event()
    claims = [duty(str(i), 1, until=mined) for i in range(100)]
    found.add(claims)
    found.add([*claims, Duty("reveal", b"", 9, 1, lambda: revealed.set() or [])])
    was_revealed = revealed.wait(HANG_TIMEOUT_SECONDS)
    mined.set()
    found.wait()
    assert was_revealed
    assert sorted(map(int, found.messages())) == list(range(100))


def test_concurrent_tasks_cannot_exceed_the_pending_transaction_limit_of_the_account():
    assert sum(agenda.RUNNING_MAX.values()) <= PENDING_MAX
