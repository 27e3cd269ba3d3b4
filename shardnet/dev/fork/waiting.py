"""Waits for responses from a forked remote chain. Waiting is excluded from execution time limits, and a snapshot revert aborts it.

A block cannot skip a cross-shard message. So if the remote state for a message cannot be fetched, `Stalls` retries the block later.
"""

from __future__ import annotations

import logging
import math
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TypeVar

import trio

from primitives.errors import OriginFailed
from primitives.support.log_events import LogEvent
from shard.views import CallRequest
from shardnet.dev.fork.cache import Cache

THREADS_MAX = 32
"""Maximum number of threads that wait for other chains on behalf of the event loop. Further requests queue."""
Result = TypeVar("Result")
DescribeCall = Callable[[], CallRequest | None]
"""Returns the call that a thread executes, or None if there is no single call."""
Guess = Callable[[Cache, list[str], int], list[str]]
"""Takes a cache, the keys that a call misses in it, and a limit. Returns at most that many uncached keys that the call may read."""
Pause = Callable[[], AbstractContextManager[None]]
"""Returns a context in which the thread's job does not count as running."""
STALL_SECONDS = 2.0
"""Delay before retrying a block for which remote state could not be fetched."""
_LOG = logging.getLogger("shardnet.dev")


class _Job(threading.local):
    """Thread-local data about the executor request that the current thread is running."""

    waited_seconds = 0.0
    misses = 0
    call: DescribeCall | None = None
    guess: Guess | None = None
    pause: Pause | None = None


JOB = _Job()


def begin_job(call: DescribeCall, guess: Guess, pause: Pause) -> None:
    """Reset this thread's fetch counters for a new executor request. The arguments are used if the request fetches remote state."""
    JOB.call = call
    JOB.guess = guess
    JOB.pause = pause
    JOB.misses = 0
    JOB.waited_seconds = 0.0


def working_time() -> float:
    """Return a monotonic clock reading in seconds. The clock pauses while the current job waits for a remote chain."""
    return time.monotonic() - JOB.waited_seconds


class Waits:
    """Runs blocking requests to remote chains in threads. Callers that wait for a response can be interrupted."""

    def __init__(self) -> None:
        self._interruption = Future[None]()
        self._threads = trio.CapacityLimiter(THREADS_MAX)

    async def in_thread(self, job: Callable[[], Result]) -> Result:
        """Run the blocking `job` in a thread and return its result. At most `THREADS_MAX` such jobs run at once."""
        return await trio.to_thread.run_sync(job, abandon_on_cancel=True, limiter=self._threads)  # type: ignore[call-arg]

    def run(self, fetch: Callable[[], Result]) -> Result:
        """Run `fetch` in another thread, and return its result. Raise `OriginFailed` if the wait is interrupted."""
        fetched = Future[Result]()
        interruption = self._interruption
        began = time.monotonic()

        def work() -> None:
            try:
                fetched.set_result(fetch())
            except Exception as error:
                fetched.set_exception(error)

        if not interruption.done():
            threading.Thread(target=work, name="fork", daemon=True).start()
            with (JOB.pause or nullcontext)():
                wait((fetched, interruption), return_when=FIRST_COMPLETED)  # type: ignore[misc]
            JOB.waited_seconds += time.monotonic() - began
        if not fetched.done():
            raise OriginFailed("a fetch from the remote chain was aborted, because the local chains were reverted: try again")
        return fetched.result()

    def interrupt(self) -> None:
        """Make all current and future waits for remote chains fail."""
        if not self._interruption.done():
            self._interruption.set_result(None)

    @contextmanager
    def interrupted(self) -> Iterator[None]:
        """Abort all current waits for remote chains, and make new waits fail until the `with` block exits."""
        self.interrupt()
        try:
            yield
        finally:
            self._interruption = Future[None]()


class Stalled(Exception):
    """Raised when a block cannot be built or executed because fetching remote state failed. The driver retries it later."""

    shard: int
    repeat: Callable[[], None]


class Stalls:
    """A retry queue for blocks that could not be built or executed because fetching the forked chain's state failed."""

    def __init__(self) -> None:
        self.jobs: list[Callable[[], None]] = []
        self._due = math.inf

    def add(self, stall: Stalled) -> None:
        _LOG.warning(LogEvent("shard_stalled", "shard {shard} is waiting: {reason}", shard=stall.shard, reason=stall))
        self._due = self._due if self.jobs else time.monotonic() + STALL_SECONDS
        self.jobs.append(stall.repeat)

    def wait_ms(self) -> int:
        """Return the milliseconds until the stalled block jobs are retried. At least one job must be stalled."""
        return math.ceil(1000 * (self._due - time.monotonic()))

    def repeat_due(self) -> None:
        """Restart the stalled block jobs if their retry delay has passed."""
        if time.monotonic() >= self._due:
            jobs = self.jobs
            self.jobs = []
            for repeat in jobs:
                repeat()
