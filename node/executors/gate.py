"""Gives block work priority in an executor: long client calls pause while it runs, and abort at their deadline."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from primitives.errors import Interrupted
from shard.engine.interface import Meter

CALL_DEADLINE_MS = 5000
"""Wall-clock timeout of one client call, including pauses for block work (docs/reference/protocol/shards.md#shard-blocks)."""

EXECUTION_WITHDRAWN = "execution_withdrawn"
"""Reason for aborting a block's execution: the block is no longer needed, or the executor is stopping."""
READ_PAUSE_MS_MAX = 100
"""Maximum time that each chunk of a large read pauses for block work."""


class Gate:
    """Pauses client calls while block work runs, and interrupts calls and block executions on request."""

    def __init__(self, call_deadline_ms: int, monotonic: Callable[[], float]) -> None:
        """`monotonic` returns the time in seconds."""
        self._deadline = call_deadline_ms / 1000
        self._monotonic = monotonic
        self._open = threading.Event()
        self._open.set()
        self._ended = self._withdrawn = False
        self._executions_withdrawn = 0

    @contextmanager
    def block_work(self) -> Iterator[None]:
        """Pause client calls for the duration of the context."""
        self._open.clear()
        try:
            yield
        finally:
            self._open.set()

    def pause(self) -> None:
        """Wait briefly for running block work to finish. Called before each chunk of a large read."""
        if not self._ended and not self._open.is_set():
            self._open.wait(READ_PAUSE_MS_MAX / 1000)

    def meter(self) -> Meter:
        """Return the check that a new call runs periodically. It pauses for block work, and raises Interrupted to abort the call.

        The limit names are call_deadline_ms, call_withdrawn and, after `end`, executor_stopping.
        """
        deadline = self._monotonic() + self._deadline

        def check() -> None:
            if not self._ended and not self._open.is_set():
                self._open.wait(max(0.0, deadline - self._monotonic()))
            if self._ended:
                raise Interrupted("executor_stopping", "the node is stopping")
            if self._withdrawn:
                raise Interrupted("call_withdrawn", "the caller cancelled the request")
            if self._monotonic() >= deadline:
                raise Interrupted("call_deadline_ms", f"execution aborted (timeout = {self._deadline:g}s)")

        return check

    def execution_meter(self, number: int) -> Meter:
        """Return the check that block execution `number` runs periodically. It raises Interrupted once that execution is withdrawn."""

        def check() -> None:
            if number <= self._executions_withdrawn or self._ended:
                raise Interrupted(EXECUTION_WITHDRAWN, "the block is no longer needed")

        return check

    def withdraw_executions(self, number: int) -> None:
        """Abort the block execution with this number and all lower ones, even if they have not started yet."""
        self._executions_withdrawn = max(self._executions_withdrawn, number)

    def withdraw(self) -> None:
        """Abort the running call at its next check, and any call that starts before `admit`."""
        self._withdrawn = True

    def admit(self) -> None:
        """Clear an earlier withdrawal, so that the next call can run."""
        self._withdrawn = False

    def end(self) -> None:
        """Abort all calls and all withdrawable block executions, from now until `begin`."""
        self._ended = True
        self._open.set()

    def begin(self) -> None:
        """Allow new calls again after `end`."""
        self._ended = False
