"""Calls pause during block work and are interrupted at their deadline."""

import threading

import pytest

from node.executors.gate import CALL_PAUSE_MS_MAX, Gate
from primitives.errors import Interrupted
from tests.waiting import HANG_TIMEOUT_SECONDS


class Clock:
    def __init__(self):
        self.seconds = 0.0

    def __call__(self):
        return self.seconds


def test_call_pauses_while_the_executor_works_on_a_block(monkeypatch):
    monkeypatch.setattr("node.executors.gate.CALL_PAUSE_MS_MAX", 1000 * HANG_TIMEOUT_SECONDS)
    gate = Gate(3_600_000, Clock())
    meter = gate.meter()
    order = []

    def call():
        meter()
        order.append("call")

    with gate.block_work():
        thread = threading.Thread(target=call)
        thread.start()
        thread.join(0.05)  # expires: the call is paused
        order.append("block")
    thread.join()
    assert order == ["block", "call"]


def test_a_call_resumes_while_a_slow_block_is_still_running():
    clock = Clock()
    gate = Gate(3_600_000, clock)
    meter = gate.meter()
    with gate.block_work():
        clock.seconds = CALL_PAUSE_MS_MAX / 1000
        meter()


def test_gas_estimate_timeout_is_a_multiple_of_the_transaction_cpu_limit():
    clock = Clock()
    meter = Gate(5000, clock).estimate_meter(30_000)
    clock.seconds = 449
    meter()
    clock.seconds = 450
    with pytest.raises(Interrupted):
        meter()


@pytest.mark.parametrize(("cpu_limit_ms", "timeout"), [(2000, 5.0), (30_000, 37.5)])
def test_call_timeout_is_at_least_the_transaction_cpu_limit(cpu_limit_ms, timeout):
    clock = Clock()
    meter = Gate(5000, clock).call_meter(cpu_limit_ms)
    clock.seconds = timeout - 0.1
    meter()
    clock.seconds = timeout
    with pytest.raises(Interrupted):
        meter()


def test_call_is_interrupted_at_its_deadline():
    clock = Clock()
    gate = Gate(5000, clock)
    meter = gate.meter()
    clock.seconds = 4.9
    meter()
    clock.seconds = 5.0
    with pytest.raises(Interrupted) as raised:
        meter()
    assert raised.value.limit == "call_deadline_ms"
    gate.meter()()


def test_paused_time_counts_toward_the_call_deadline():
    clock = Clock()
    gate = Gate(10, clock)
    meter = gate.meter()
    with gate.block_work():
        clock.seconds = 0.01
        with pytest.raises(Interrupted):
            meter()


def test_large_read_pauses_during_block_execution(monkeypatch):
    monkeypatch.setattr("node.executors.gate.READ_PAUSE_MS_MAX", 1000 * HANG_TIMEOUT_SECONDS)
    gate = Gate(5000, Clock())
    gate.pause()
    order = []

    def read():
        gate.pause()
        order.append("read")

    with gate.block_work():
        thread = threading.Thread(target=read)
        thread.start()
        order.append("block")
    thread.join()
    assert order == ["block", "read"]


def test_endless_block_execution_pauses_a_read_only_briefly(monkeypatch):
    monkeypatch.setattr("node.executors.gate.READ_PAUSE_MS_MAX", 1)
    gate = Gate(5000, Clock())
    with gate.block_work():
        gate.pause()


def test_stopping_the_gate_interrupts_all_calls():
    gate = Gate(5000, Clock())
    running = gate.meter()
    gate.end()
    for meter in (running, gate.meter()):
        with pytest.raises(Interrupted) as raised:
            meter()
        assert raised.value.limit == "executor_stopping"


def test_block_execution_can_be_cancelled_before_or_after_it_starts():
    gate = Gate(10, Clock())
    running, next_one = gate.execution_meter(1), gate.execution_meter(2)
    running()
    gate.withdraw_executions(1)
    with pytest.raises(Interrupted) as raised:
        running()
    assert raised.value.limit == "execution_withdrawn"
    next_one()
    gate.withdraw_executions(3)
    gate.withdraw_executions(2)
    with pytest.raises(Interrupted):
        gate.execution_meter(3)()
    gate.execution_meter(4)()


def test_block_execution_is_interrupted_when_the_executor_stops():
    gate = Gate(10, Clock())
    meter = gate.execution_meter(1)
    gate.end()
    with pytest.raises(Interrupted):
        meter()
    gate.begin()
    meter()
