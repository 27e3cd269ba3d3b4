"""Quick calls overtake slow ones, only one executes at a time, and each has one deadline."""

import threading
import time

import pytest

from node.executors import call_scheduler
from node.executors.gate import Gate
from node.executors.requests import calls
from node.executors.service import Service
from primitives.errors import Busy
from shard.database import MemoryDatabase
from tests.node.executors.support import GENESIS, NEVER_MS, request
from tests.shard.executor.support import LOOP
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture
def gate(monkeypatch):
    monkeypatch.setattr(call_scheduler, "QUEUE_CPU_MS", (10, 100, float("inf")))
    gate = Gate(NEVER_MS, time.monotonic)
    yield gate
    gate.calls.withdraw_all()
    assert gate.calls.await_idle(HANG_TIMEOUT_SECONDS)


def burn(gate, cpu_ms=float("inf"), step=lambda: None):
    """Submit a call that uses `cpu_ms` of CPU time, and runs `step` between its checks. Its result is the number of its runs."""
    runs = []

    def job():
        with gate.calls.turn:
            runs.append(time.thread_time())
            meter = gate.meter()
            while 1000 * (time.thread_time() - runs[-1]) < cpu_ms:
                meter()
                step()
            return len(runs)

    return gate.calls.submit(job)


def limit_of(call):
    return call.future.exception(HANG_TIMEOUT_SECONDS).limit


def test_slow_call_is_not_restarted_if_no_other_slow_calls_are_queued(gate):
    assert burn(gate, 150).future.result(HANG_TIMEOUT_SECONDS) == 1


@pytest.mark.parametrize("cpu_ms", [1, 50])
def test_finite_call_completes_while_endless_calls_are_queued(gate, cpu_ms):
    endless = [burn(gate) for _ in range(4)]
    assert burn(gate, cpu_ms).future.result(HANG_TIMEOUT_SECONDS)
    assert not any(call.future.done() for call in endless)


def test_scheduler_never_runs_two_calls_at_the_same_time(gate):
    inside = threading.Lock()

    def step():
        assert inside.acquire(blocking=False)
        time.sleep(0)
        inside.release()

    for call in [burn(gate, cpu_ms, step) for cpu_ms in (130, 40, 1, 40, 1)]:
        assert call.future.result(HANG_TIMEOUT_SECONDS)


def test_slow_call_finishes_despite_a_constant_stream_of_quick_calls(gate):
    slow, quick = burn(gate, 40), [burn(gate, 1) for _ in range(3)]
    while not slow.future.done():
        quick.pop(0).future.result(HANG_TIMEOUT_SECONDS)
        quick.append(burn(gate, 1))
    assert slow.future.result() == 1


def test_withdrawn_call_ends_whether_queued_or_running(gate):
    is_running = threading.Event()
    running, queued = burn(gate, step=is_running.set), burn(gate)
    assert is_running.wait(HANG_TIMEOUT_SECONDS)
    for call in (queued, running):
        gate.calls.withdraw(call)
        assert limit_of(call) == "call_withdrawn"
    assert burn(gate, 1).future.result(HANG_TIMEOUT_SECONDS)


def test_scheduler_rejects_calls_when_too_many_slow_calls_or_bytes_are_queued(gate, monkeypatch):
    monkeypatch.setattr(call_scheduler, "SLOWEST_QUEUE_MAX", 1)
    assert limit_of([burn(gate) for _ in range(3)][-1]) == "slowest_queue_max"
    with pytest.raises(Busy, match="call_queue_bytes_max"):
        gate.calls.submit(lambda: None, call_scheduler.QUEUED_BYTES_MAX + 1)


def test_gas_estimate_retried_after_pruning_keeps_its_original_deadline(monkeypatch):
    service, runs = Service(GENESIS, 0, MemoryDatabase(), 50, "fast"), []

    def answer(_):
        meter = service._gate.estimate_meter(2000)
        runs.append(0)
        service._executor.store.begins = 1
        while True:
            meter()
            runs[-1] += 1

    monkeypatch.setattr(service._handlers, "answer", answer)
    call = service.calls.submit(lambda: service.perform(calls.EstimateGas("latest", request(LOOP)), 0))
    assert limit_of(call) == "call_deadline_ms"
    assert runs[1:] == [0]
