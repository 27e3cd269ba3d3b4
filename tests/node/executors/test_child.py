"""An executor process that shuts down finishes its running requests, or abandons them after a timeout."""

import threading
from collections.abc import Iterator
from typing import Any, cast

import pytest

from node.executors import serving, wire
from node.executors.call_scheduler import CallScheduler
from node.executors.requests.base import QUEUE_MAX, Lane, Request
from node.executors.requests.work import Head
from node.executors.service import Service
from tests.waiting import HANG_TIMEOUT_SECONDS

ID = 7


class _Service:
    """A service that responds to `Head` once `free` is set."""

    def __init__(self) -> None:
        self.asked, self.free = threading.Event(), threading.Event()
        self.calls_ended = False
        self.times_held, self.calls = 0, CallScheduler()
        self.asked_at: list[int] = []

    def perform(self, request: Request[Any], asked: int) -> Any:
        self.asked_at.append(asked)
        self.asked.set()
        self.free.wait()
        return 5

    def work_ahead(self) -> bool:
        return False

    def end_calls(self) -> None:
        self.calls_ended = True


class _Output:
    def __init__(self) -> None:
        self.frames: list[bytes] = []
        self.sent = threading.Semaphore(0)

    def send(self, frame: bytes) -> None:
        self.frames.append(frame)
        self.sent.release()


def head(number: int) -> bytes:
    return wire.request_frame(number, Head())[wire.LENGTH_BYTES :]


def questions(service: _Service) -> Iterator[bytes]:
    for number in (ID, ID + 1):
        yield head(number)
        service.asked.wait()


def serve(service: _Service) -> _Output:
    output = _Output()
    serving._serve(questions(service), cast(Service, service), cast(serving._Output, output))
    return output


def test_shutdown_finishes_the_running_request_and_skips_queued_ones(monkeypatch: pytest.MonkeyPatch) -> None:
    service, await_end = _Service(), serving._Worker.await_end

    def free_first(worker: serving._Worker, seconds_max: float) -> bool:
        service.free.set()
        return await_end(worker, seconds_max)

    monkeypatch.setattr(serving._Worker, "await_end", free_first)
    output = serve(service)
    assert service.calls_ended
    assert [wire.decode_response(frame[wire.LENGTH_BYTES :]).id for frame in output.frames] == [ID]


def test_shutdown_does_not_wait_forever_for_a_stuck_request(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(serving, "FINISH_TIMEOUT_SECONDS", 0.05)
    ended: list[int] = []
    monkeypatch.setattr(serving.os, "_exit", ended.append)
    service = _Service()
    try:
        assert serve(service).frames == []
        assert ended == [0]
    finally:
        service.free.set()


def test_withdrawn_call_never_runs_and_frees_its_queue_slot() -> None:
    service, output = _Service(), _Output()
    worker = serving._Calls(cast(Service, service), cast(serving._Output, output))
    asked = [wire.decode_request(head(number)) for number in range(QUEUE_MAX[Lane.CALL] + 3)]
    first, *waiting, refused, last = asked
    worker.take(first)
    service.asked.wait()
    for question in waiting:
        worker.take(question)
    worker.take(refused)
    output.sent.acquire()
    answer = wire.decode_response(output.frames.pop()[wire.LENGTH_BYTES :])
    assert (answer.id, answer.failure and answer.failure.code) == (refused.id, "call_queue_max")
    for question in (*waiting, refused):
        worker.withdraw(question.id)
    worker.take(last)
    service.free.set()
    for _ in range(2):
        output.sent.acquire()
    worker.end()
    assert worker.await_end(HANG_TIMEOUT_SECONDS)
    assert [wire.decode_response(frame[wire.LENGTH_BYTES :]).id for frame in output.frames] == [first.id, last.id]


def test_withdrawing_a_running_read_does_not_interrupt_it() -> None:
    service, output = _Service(), _Output()
    worker = serving._Worker(Lane.READ, cast(Service, service), cast(serving._Output, output))
    worker.take(wire.decode_request(head(ID)))
    service.asked.wait()
    worker.withdraw(ID)
    service.free.set()
    output.sent.acquire()
    worker.end()
    assert worker.await_end(HANG_TIMEOUT_SECONDS)
    assert len(output.frames) == 1


def test_queued_call_uses_the_database_generation_from_its_arrival_time() -> None:
    service, output = _Service(), _Output()
    worker = serving._Calls(cast(Service, service), cast(serving._Output, output))
    for number in range(3):
        service.times_held = number
        worker.take(wire.decode_request(head(number)))
    service.free.set()
    for _ in range(3):
        assert output.sent.acquire(timeout=HANG_TIMEOUT_SECONDS)
    worker.end()
    assert worker.await_end(HANG_TIMEOUT_SECONDS)
    assert service.asked_at == [0, 1, 2]
