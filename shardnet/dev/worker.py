"""Runs jobs of unknown duration. Quick jobs appear synchronous, and slow jobs do not block the event loop."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar

import trio

SLICE_SECONDS = 0.02
"""Longest time that the event loop waits for one job, or runs the core, before it serves other clients."""

Result = TypeVar("Result")


class Worker:
    """Runs jobs in a thread, one at a time and in order. Create it inside `trio.run`. Its queue has no size limit.

    To avoid a task switch for quick jobs, the event loop blocks for up to `SLICE_SECONDS` while a job runs.
    """

    def __init__(self) -> None:
        self._token = trio.lowlevel.current_trio_token()
        self._queue: deque[tuple[Callable[[], Any], Callable[[Future[Any]], None]]] = deque()
        """The unfinished jobs with their callbacks. The first one is running."""
        self.on_idle: Callable[[], object] = lambda: None
        """Called on the event loop when the last background job has finished."""

    @property
    def pending(self) -> int:
        """Number of jobs that are queued or running in the background."""
        return len(self._queue)

    def submit(self, job: Callable[[], Result], on_done: Callable[[Future[Result]], None]) -> Future[Result] | None:
        """Run a job. Return its future if it finishes quickly. If not, return None and later call `on_done` on the event loop."""
        if self._queue:
            self._queue.append((job, on_done))
            return None
        future = _start(job)
        try:
            future.exception(SLICE_SECONDS)
        except TimeoutError:
            self._queue.append((job, on_done))
            future.add_done_callback(self._report)
            return None
        return future

    async def run(self, job: Callable[[], Result]) -> Result:
        """Run a job and return its result. If the caller is cancelled, the job still runs."""
        done = trio.Event()
        late = list[Future[Result]]()

        def on_done(future: Future[Result]) -> None:
            late.append(future)
            done.set()

        future = self.submit(job, on_done)
        if future is None:
            await done.wait()
        return (future or late[0]).result()

    def _report(self, future: Future[Any]) -> None:
        with suppress(trio.RunFinishedError):
            self._token.run_sync_soon(self._finish, future)

    def _finish(self, future: Future[Any]) -> None:
        _, on_done = self._queue.popleft()
        if self._queue:
            _start(self._queue[0][0]).add_done_callback(self._report)
        on_done(future)
        if not self._queue:
            self.on_idle()


def _start(job: Callable[[], Result]) -> Future[Result]:
    future = Future[Result]()
    # The outcome is delivered after the thread has returned to trio's cache, so the next job reuses that thread.
    trio.lowlevel.start_thread_soon(job, partial(_deliver, future))
    return future


def _deliver(future: Future[Result], outcome: Any) -> None:
    try:
        future.set_result(outcome.unwrap())
    except Exception as error:
        future.set_exception(error)
