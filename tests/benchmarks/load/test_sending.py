"""The load sender's handling of server responses."""

import json
from collections.abc import Callable, Sequence
from typing import Any
from unittest.mock import Mock

import pytest

from benchmarks.connection import ConnectionFailed, Response
from benchmarks.load import sending
from benchmarks.load.sending import BUSY, Pace, Sent, send_lane
from benchmarks.load.signing import Signed

Reply = Callable[[list[dict[str, Any]]], Response]


def accept(calls: list[dict[str, Any]]) -> Response:
    return Response(200, json.dumps([{"id": call["id"], "result": "0x"} for call in calls]).encode())


def refuse(number: int, code: int) -> Reply:
    """Return a responder that rejects one call of a batch."""

    def reply(calls: list[dict[str, Any]]) -> Response:
        error, result = {"error": {"code": code, "message": "no room"}}, {"result": "0x"}
        return Response(200, json.dumps([{"id": call["id"]} | (error if call["id"] == number else result) for call in calls]).encode())

    return reply


def refuse_all(status: int, body: bytes) -> Reply:
    return lambda calls: Response(status, body)


class Server:
    """A fake server that gives the scripted responses in order, and then accepts everything."""

    def __init__(self, replies: Sequence[Reply]) -> None:
        self.replies = list(replies)
        self.received: list[list[int]] = []

    def exchange(self, body: bytes) -> Response:
        calls = json.loads(body)
        self.received.append([call["id"] for call in calls])
        return (self.replies.pop(0) if self.replies else accept)(calls)

    def close(self) -> None:
        """Do nothing: there is no connection."""


def send(
    monkeypatch: pytest.MonkeyPatch,
    *replies: Reply,
    pending_max: int = 1_000,
    per_second: float | None = None,
    mined: Callable[[], int] = lambda: 0,
) -> tuple[Sent, Server]:
    """Send six transactions in batches of three."""
    server = Server(replies)
    monkeypatch.setattr(sending, "RawConnection", lambda url: server)
    monkeypatch.setattr(sending, "RETRY_SECONDS", 0.0)
    batches = [b"[" + b",".join(b'{"id":%d}' % (first + i) for i in range(3)) + b"]" for first in (1, 4)]
    signed, pace = Signed([b""] * 6, batches), Pace(pending_max, per_second)
    return send_lane("http://there", signed, pace, mined, lambda accepted: None, lambda: False), server


def test_sender_counts_all_transactions_as_accepted_when_server_returns_no_errors(monkeypatch: pytest.MonkeyPatch) -> None:
    sent, server = send(monkeypatch)
    assert (sent.accepted, sent.refused, sent.refusal) == (6, 0, None)
    assert len(sent.batches_at) == 2
    assert server.received == [[1, 2, 3], [4, 5, 6]]


def test_rejected_transaction_is_counted_and_not_resent(monkeypatch: pytest.MonkeyPatch) -> None:
    sent, server = send(monkeypatch, refuse(2, -32000))
    assert (sent.accepted, sent.refused, sent.refusal) == (5, 1, "no room")
    assert server.received == [[1, 2, 3], [4, 5, 6]]


def test_call_rejected_as_busy_is_retried_before_the_next_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    sent, server = send(monkeypatch, refuse(2, BUSY), refuse(2, BUSY))
    assert (sent.accepted, sent.refused) == (6, 0)
    assert server.received == [[1, 2, 3], [2], [2], [4, 5, 6]]


def test_call_counts_as_rejected_when_server_stays_busy_for_all_retries(monkeypatch: pytest.MonkeyPatch) -> None:
    sent, _ = send(monkeypatch, *[refuse(2, BUSY)] * sending.TRIES_MAX)
    assert (sent.accepted, sent.refused) == (5, 1)


def test_rate_limited_batch_is_resent_in_full(monkeypatch: pytest.MonkeyPatch) -> None:
    error = json.dumps({"id": None, "error": {"code": BUSY, "message": "limit exceeded"}}).encode()
    sent, server = send(monkeypatch, refuse_all(429, error), refuse_all(429, b"slow down"))
    assert (sent.accepted, sent.refused) == (6, 0)
    assert server.received == [[1, 2, 3]] * 3 + [[4, 5, 6]]


def test_http_error_counts_the_whole_batch_as_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    sent, _ = send(monkeypatch, refuse_all(413, b"too large"))
    assert (sent.accepted, sent.refused, sent.refusal) == (3, 3, "HTTP 413")


def test_transactions_unsent_after_a_connection_failure_count_as_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    def end(calls: list[dict[str, Any]]) -> Response:
        raise ConnectionFailed("the server closed the connection")

    sent, _ = send(monkeypatch, accept, end)
    assert (sent.accepted, sent.refused) == (3, 3)
    assert sent.refusal == "http://there: the server closed the connection"


def test_sender_waits_for_mining_when_pending_limit_is_reached(monkeypatch: pytest.MonkeyPatch) -> None:
    looks = iter([0, 0, 0, 3])
    sent, _ = send(monkeypatch, pending_max=2, mined=lambda: next(looks))
    assert sent.accepted == 6
    assert next(looks, None) is None, "the second batch waited until the first one was mined"


def test_send_rate_limit_delays_the_next_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    pauses: list[float] = []
    monkeypatch.setattr(sending, "time", Mock(sleep=pauses.append, monotonic=lambda: sum(pauses)))
    sent, _ = send(monkeypatch, per_second=30.0)
    first, second = sent.batches_at
    assert second - first == pytest.approx(0.1, abs=2 * sending.PAUSE_SECONDS), "three transactions at 30 per second"
