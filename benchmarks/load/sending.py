"""Sends the signed transactions of one lane, batch by batch over one connection."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from benchmarks.connection import ConnectionFailed, RawConnection, Response
from benchmarks.load.signing import Signed

BUSY = -32005
"""JSON-RPC error code for a full queue or an exceeded rate limit. Such a call may be retried."""
TRIES_MAX = 20
RETRY_SECONDS = 0.25
PAUSE_SECONDS = 0.005
"""Interval between checks of whether the next batch may be sent."""


@dataclass(frozen=True, slots=True)
class Pace:
    """The limits on how fast one connection may send."""

    pending_max: int
    """Number of accepted but unmined transactions above which sending pauses."""
    per_second: float | None = None
    """Transactions to send per second, or None to send as fast as they are accepted."""


@dataclass(slots=True)
class Sent:
    """The result of sending one lane's transactions."""

    batches_at: list[float] = field(default_factory=list)
    """The time at which each batch was sent, on the monotonic clock that all processes share."""
    accepted: int = 0
    refused: int = 0
    """Number of transactions that the network rejected or that a broken connection left unsent."""
    refusal: str | None = None
    """The error message of the first rejected transaction, if any."""

    def refuse(self, count: int, reason: str) -> None:
        """Count transactions that were not accepted, and keep the first reason."""
        self.refused += count
        self.refusal = self.refusal or reason

    def extend(self, later: Sent) -> None:
        """Add the result of sending the lane's next part."""
        self.batches_at += later.batches_at
        self.accepted += later.accepted
        self.refused += later.refused
        self.refusal = self.refusal or later.refusal


def send_lane(
    url: str, signed: Signed, pace: Pace, mined: Callable[[], int], progress: Callable[[int], None], is_stopped: Callable[[], bool]
) -> Sent:
    """Send all batches of a lane to `url` at the given pace, until done or `is_stopped` returns True.

    `mined` returns how many of the lane's transactions are mined. `progress` receives the number accepted after each batch.
    """
    sent = Sent()
    size = len(signed.hashes)
    started = time.monotonic()
    try:
        connection = RawConnection(url)
        for batch in signed.batches:
            due = started if pace.per_second is None else started + (sent.accepted + sent.refused) / pace.per_second
            while time.monotonic() < due or sent.accepted - mined() > pace.pending_max:
                if is_stopped():
                    return sent
                time.sleep(PAUSE_SECONDS)
            if is_stopped():
                return sent
            sent.batches_at.append(time.monotonic())
            submit(connection, batch, sent)
            progress(sent.accepted)
        connection.close()
    except (OSError, ConnectionFailed) as error:
        sent.refuse(size - sent.accepted - sent.refused, f"{url}: {str(error) or type(error).__name__}")
    return sent


def submit(connection: RawConnection, batch: bytes, sent: Sent) -> None:
    """Send one batch, and retry the calls that the server rejects as busy."""
    for last in (*[False] * (TRIES_MAX - 1), True):
        response = connection.exchange(batch)
        calls = batch.count(b'"id":')
        if response.status == 200 and b'"error"' not in response.body:
            sent.accepted += calls
            return
        errors = _errors(response, batch)
        sent.accepted += calls - len(errors)
        again = set() if last else {number for number, (code, _) in errors.items() if code == BUSY}
        for number, (_, reason) in errors.items():
            if number not in again:
                sent.refuse(1, reason)
        if not again:
            return
        batch = json.dumps([call for call in json.loads(batch) if call["id"] in again], separators=(",", ":")).encode()
        time.sleep(RETRY_SECONDS)


def _errors(response: Response, batch: bytes) -> dict[int, tuple[int, str]]:
    """Return the code and message of each rejected call, by id. An error without an id applies to the whole batch."""
    try:
        entries: Any = json.loads(response.body)
        if isinstance(entries, list):
            return {int(entry["id"]): _error(entry) for entry in entries if entry.get("error")}
        whole = _error(entries)
    except (ValueError, TypeError, KeyError, AttributeError):
        whole = BUSY if response.status == 429 else 0, f"HTTP {response.status}"
    return {call["id"]: whole for call in json.loads(batch)}


def _error(entry: dict[str, Any]) -> tuple[int, str]:
    return int(entry["error"]["code"]), str(entry["error"]["message"])
