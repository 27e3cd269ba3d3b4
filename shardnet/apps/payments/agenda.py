"""Sends a watchtower's transactions concurrently, in order of urgency."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Literal, NamedTuple

Kind = Literal["reveal", "claim", "settle"]
RUNNING_MAX: dict[Kind, int] = {"reveal": 28, "claim": 32, "settle": 4}
"""Maximum number of concurrent watchtower transactions of each kind. The sum is within an account's limit of pending transactions."""


class Duty(NamedTuple):
    """One transaction that a watchtower has to get mined."""

    kind: Kind
    subject: bytes
    """Identifies the duty among those of its kind, for example by a channel id or a lock's hash."""
    deadline: int
    """Unix time at which the transaction becomes worthless."""
    amount: int
    """The wei that are lost if the deadline is missed."""
    perform: Callable[[], Iterable[str]]
    """Sends the transaction, waits for its block, and yields messages. It must not raise."""


class Agenda:
    """Schedules the transactions that a watchtower must send on one shard.

    It alternates between the most urgent and the most valuable transaction, so that many small ones cannot starve a large one.
    """

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._waiting: dict[Kind, dict[bytes, Duty]] = {kind: {} for kind in RUNNING_MAX}
        self._running: dict[Kind, set[bytes]] = {kind: set() for kind in RUNNING_MAX}
        self._starts = dict.fromkeys(RUNNING_MAX, 0)
        self._messages: deque[str] = deque()

    def add(self, duties: Iterable[Duty]) -> None:
        """Queue transactions, and start sending as many as the concurrency limit allows.

        A duplicate of a transaction that is being sent is ignored. A duplicate of a queued transaction replaces it, and gets the higher
        of their two priorities. So an attacker cannot use duplicates to delay a transaction.
        """
        with self._changed:
            for duty in duties:
                if duty.subject not in self._running[duty.kind]:
                    old = self._waiting[duty.kind].get(duty.subject, duty)
                    ranked = duty._replace(deadline=min(old.deadline, duty.deadline), amount=max(old.amount, duty.amount))
                    self._waiting[duty.kind][duty.subject] = ranked
            for kind in RUNNING_MAX:
                self._start(kind)

    def has(self, kind: Kind, subject: bytes) -> bool:
        """Return whether a transaction of this kind is queued or being sent for `subject`, such as a channel id or a lock's hash."""
        with self._changed:
            return subject in self._waiting[kind] or subject in self._running[kind]

    def messages(self) -> Iterator[str]:
        """Yield the progress messages that the watchtower's transactions have produced since the last call."""
        while self._messages:
            yield self._messages.popleft()

    def wait(self) -> None:
        """Wait until all of the watchtower's scheduled transactions have finished."""
        with self._changed:
            self._changed.wait_for(lambda: not any(self._running.values()))

    def clear(self) -> None:
        """Discard the queued transactions that have not started."""
        with self._changed:
            for waiting in self._waiting.values():
                waiting.clear()

    def _start(self, kind: Kind) -> None:
        waiting = self._waiting[kind]
        running = self._running[kind]
        while waiting and len(running) < RUNNING_MAX[kind]:
            duty = min(waiting.values(), key=_by_amount if self._starts[kind] % 2 else _by_deadline)
            threading.Thread(target=self._run, args=(duty,), daemon=True).start()
            del waiting[duty.subject]
            running.add(duty.subject)
            self._starts[kind] += 1

    def _run(self, duty: Duty) -> None:
        try:
            self._messages.extend(list(duty.perform()))
        finally:
            with self._changed:
                self._running[duty.kind].discard(duty.subject)
                self._changed.notify_all()
                self._start(duty.kind)


def _by_deadline(duty: Duty) -> tuple[int, int]:
    return duty.deadline, -duty.amount


def _by_amount(duty: Duty) -> tuple[int, int]:
    return -duty.amount, duty.deadline
