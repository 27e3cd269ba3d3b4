"""Prioritizes blocks in an executor. Slow client calls pause during block work, and are aborted when they time out."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from node.executors.call_scheduler import CallScheduler
from primitives.errors import Interrupted
from shard.engine.interface import Meter
from shard.time_limits import cpu_allowance_ms

CALL_DEADLINE_MS = 5000
"""Timeout of a client call such as `eth_call`, including time paused for blocks (docs/reference/protocol/shards.md#shard-blocks)."""
ESTIMATE_DEADLINE_LIMITS = 15
"""Timeout of a gas estimate, as a multiple of one transaction's CPU time limit. An estimate runs its call several times."""
CALL_PAUSE_MS_MAX = 2000
"""Maximum time for which one job on a block pauses client calls. Otherwise a block of slow transactions would make all calls time out."""

EXECUTION_WITHDRAWN = "execution_withdrawn"
"""Error code for a block execution that was cancelled, because the block is no longer needed or the executor is stopping."""
READ_PAUSE_MS_MAX = 100
"""A large database read pauses between chunks while a block is being built or executed. Each pause lasts at most this long."""


class Gate:
    """Pauses client calls while a block is being built or executed. It can also interrupt a call or a block execution."""

    def __init__(self, call_deadline_ms: int, monotonic: Callable[[], float]) -> None:
        self._deadline = call_deadline_ms / 1000
        self._monotonic = monotonic
        self._open = threading.Event()
        self._open.set()
        self._pause_end = 0.0
        """Monotonic time at which client calls resume even if the current job on a block is still running."""
        self._ended = False
        self.calls = CallScheduler()
        self._executions_withdrawn = 0

    @contextmanager
    def block_work(self) -> Iterator[None]:
        """Pause client calls while the `with` body builds or executes a block. Calls resume after `CALL_PAUSE_MS_MAX` at the latest."""
        self._pause_end = self._monotonic() + CALL_PAUSE_MS_MAX / 1000
        self._open.clear()
        try:
            yield
        finally:
            self._open.set()

    def pause(self) -> None:
        """Wait briefly if a block is being built or executed. Large reads call this so that they do not slow down block processing."""
        if not self._ended and not self._open.is_set():
            self._open.wait(READ_PAUSE_MS_MAX / 1000)

    def meter(self, deadline_factor: float = 1.0) -> Meter:
        """Return a callback that a slow client call, such as `eth_call`, must invoke periodically.

        The callback pauses the call while a block is built or executed, and lets quicker calls run first if there is a scheduler.
        It raises Interrupted if the call times out, the call is cancelled, or the executor is stopping.
        `deadline_factor` multiplies the timeout.
        """
        timeout = self._deadline * deadline_factor
        began = self._monotonic()
        call = self.calls.current.call

        def check() -> None:
            now = self._monotonic()
            if call is not None and now >= call.check_at:
                self.calls.check(call)
            deadline = timeout + (began if call is None else call.began)
            if not self._ended and not self._open.is_set():
                self._open.wait(max(0.0, min(deadline, self._pause_end) - now))
                now = self._monotonic()
            if self._ended:
                raise Interrupted("executor_stopping", "the node is stopping")
            if now >= deadline:
                raise Interrupted("call_deadline_ms", f"execution aborted (timeout = {timeout:g}s)")

        if call is not None:
            call.meter = check
        return check

    def current_meter(self) -> Meter:
        """Return the meter of the call that this thread runs, or an ordinary one if it has none."""
        call = self.calls.current.call
        return self.meter() if call is None or call.meter is None else call.meter

    def call_meter(self, cpu_limit_ms: int) -> Meter:
        """Return a callback that aborts a client call on timeout. The timeout grows with `cpu_limit_ms`, the CPU limit per transaction."""
        return self.meter(max(1.0, cpu_allowance_ms(cpu_limit_ms) / CALL_DEADLINE_MS))

    def estimate_meter(self, cpu_limit_ms: int) -> Meter:
        """Return a callback that aborts a gas estimate on timeout. The timeout grows with `cpu_limit_ms`, the CPU limit per transaction."""
        return self.meter(ESTIMATE_DEADLINE_LIMITS * cpu_limit_ms / CALL_DEADLINE_MS)

    def execution_meter(self, number: int) -> Meter:
        """Return a function that raises Interrupted once the given block execution is cancelled. The executor polls it."""

        def check() -> None:
            if number <= self._executions_withdrawn or self._ended:
                raise Interrupted(EXECUTION_WITHDRAWN, "execution was cancelled, because the block is no longer needed")

        return check

    def withdraw_executions(self, number: int) -> None:
        """Abort all running and queued block executions with an id up to and including `number`."""
        self._executions_withdrawn = max(self._executions_withdrawn, number)

    def end(self) -> None:
        """Abort running client calls and cancellable block executions. New ones are also aborted until `begin` is called."""
        self._ended = True
        self._open.set()

    def begin(self) -> None:
        """Allow client calls and block executions again after `end()` has aborted them."""
        self._ended = False
