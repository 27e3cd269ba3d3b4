"""Schedules a shard's slow client reads, such as `eth_call`, so that quick calls overtake slow ones.

There are three queues, with increasing CPU time limits. Each has at most one call in progress. A call starts in the first queue, and moves
to the next when it exceeds the limit. It keeps running if the next queue is idle. Otherwise it is aborted, and restarts from that queue.
Calls share the EVM's caches, so their threads take turns. A thread gives way only in its periodic `Gate.meter` callback.
"""

from __future__ import annotations

import math
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from typing import Any

from node.executors.requests.base import QUEUE_MAX, Lane, queue_limit
from primitives.errors import Busy, Interrupted

QUEUE_CPU_MS = (100, 1000, math.inf)
"""For each queue, the CPU time after which a call leaves it for the next."""
SLOWEST_QUEUE_MAX = 64
"""Maximum number of calls that wait in the last queue. Further ones fail as busy, so endless calls cannot fill all places."""
QUEUED_BYTES_MAX = 64 * 1024 * 1024
"""Maximum total size of the encoded requests of unfinished calls."""
CHECK_MS = 2
"""Interval at which a running call checks its CPU time and looks for quicker calls."""
YIELD_MS_MAX = 200
SLICE_MS = 20
"""After a call has yielded to quicker calls for `YIELD_MS_MAX`, it runs for this long, so that it cannot starve."""


class _TooSlowForQueue(Interrupted):
    """Aborts a call that used more CPU time than its queue allows. The call then restarts in a queue for slower calls."""


class ScheduledCall:
    """A call that is queued or in progress. `future` receives its outcome."""

    def __init__(self, job: Callable[[], Any], size_bytes: int) -> None:
        self.job = job
        self.size_bytes = size_bytes
        self.future = Future[Any]()
        self.level = 0
        """Index of the call's queue."""
        self.is_withdrawn = False
        self.began = 0.0
        """Monotonic time at which the call's timeout began. The time spent yielding to quicker calls is added to it."""
        self.cpu_began = 0.0
        """CPU time of the call's thread when the call began to run."""
        self.check_at = 0.0
        """Monotonic time from which the call's meter must run `CallScheduler.check`."""
        self.meter: Callable[[], None] | None = None
        """The call's meter, once it has one."""
        self.has_rebuilt = False
        """Whether the call has rebuilt an old state of a compact database, or searched far back in its ring log."""


class _Current(threading.local):
    call: ScheduledCall | None = None


class CallScheduler:
    """Runs client calls in threads that take turns. A running call must call `check` regularly to let quicker calls run."""

    def __init__(self) -> None:
        self.thread_ids: list[int] = []
        """Native ids of the threads that have been started for calls."""
        self._threads = ThreadPoolExecutor(len(QUEUE_CPU_MS) + 1, "call", partial(_add_thread_id, self.thread_ids))
        self._changed = threading.Condition()
        self.turn = threading.Lock()
        """The lock that a call holds while it executes. `check` releases it temporarily for quicker calls."""
        self._queues: list[deque[ScheduledCall]] = [deque() for _ in QUEUE_CPU_MS]
        self._started: list[ScheduledCall | None] = [None for _ in QUEUE_CPU_MS]
        """For each queue, the call that is in progress."""
        self._calls: set[ScheduledCall] = set()
        self._size_bytes = 0
        self.current = _Current()
        """Thread-local state. `current.call` is the call that this thread is running, if any."""

    @property
    def is_busy(self) -> bool:
        """True if a new call would have to wait before it starts."""
        return self._started[0] is not None

    def submit(self, job: Callable[[], Any], size_bytes: int = 0) -> ScheduledCall:
        """Queue a job and return its `ScheduledCall`. The job may be run more than once. Raise `Busy` if the queues are full."""
        call = ScheduledCall(job, size_bytes)
        with self._changed:
            if len(self._calls) > QUEUE_MAX[Lane.CALL]:
                raise Busy(queue_limit(Lane.CALL))
            if self._size_bytes + size_bytes > QUEUED_BYTES_MAX:
                raise Busy("call_queue_bytes_max")
            self._calls.add(call)
            self._size_bytes += size_bytes
            self._queues[0].append(call)
            self._dispatch()
        return call

    def probe(self, respond: Callable[[], None]) -> None:
        """Call `respond` as soon as a new call could execute, even if the queues are full."""

        def job() -> None:
            with self.turn:
                pass
            respond()

        with self._changed:
            self._queues[0].appendleft(ScheduledCall(job, 0))
            self._dispatch()

    def withdraw(self, call: ScheduledCall) -> None:
        """Cancel a call, which then fails with `Interrupted`. A running call stops at its next check for cancellation."""
        with self._changed:
            call.is_withdrawn = True
            call.check_at = 0.0
            self._changed.notify_all()
            if call not in self._queues[call.level]:
                return
            self._queues[call.level].remove(call)
            self._forget(call)
        call.future.set_exception(_withdrawn())

    def withdraw_all(self) -> None:
        with self._changed:
            calls = list(self._calls)
        for call in calls:
            self.withdraw(call)

    def await_idle(self, seconds_max: float | None = None) -> bool:
        """Wait until no call is queued or in progress. Return False if that takes longer than `seconds_max`."""
        with self._changed:
            return self._changed.wait_for(lambda: not self._calls, seconds_max)

    def check(self, call: ScheduledCall) -> None:
        """Let quicker calls run before `call` continues. Demote it if it exceeds its queue's CPU limit. May raise `Interrupted`."""
        call.check_at = time.monotonic() + CHECK_MS / 1000
        if 1000 * (time.thread_time() - call.cpu_began) > QUEUE_CPU_MS[call.level]:
            with self._changed:
                if self._started[call.level + 1] is not None:
                    call.check_at = 0.0
                    raise _TooSlowForQueue("call_queue_cpu_ms")
                self._started[call.level : call.level + 2] = None, call
                call.level += 1
                self._dispatch()
        if any(self._started[: call.level]):
            self._yield(call)
        if call.is_withdrawn:
            call.check_at = 0.0
            raise _withdrawn()

    @contextmanager
    def waiting(self) -> Iterator[None]:
        """Let other calls run while the current call waits for I/O. The wait does not count against the current call's timeout."""
        call = self.current.call
        paused = time.monotonic()
        if call is None:
            yield
            return
        with self._changed:
            # It takes the slowest free place, so that quick calls can start.
            free = [level for level in range(call.level + 1, len(self._started)) if self._started[level] is None]
            if free:
                self._started[call.level] = None
                self._started[free[-1]] = call
                call.level = free[-1]
                self._dispatch()
        self.turn.release()
        try:
            yield
        finally:
            self.turn.acquire()
            call.began += time.monotonic() - paused

    def _yield(self, call: ScheduledCall) -> None:
        paused = time.monotonic()
        self.turn.release()
        with self._changed:
            is_free = self._changed.wait_for(lambda: call.is_withdrawn or not any(self._started[: call.level]), YIELD_MS_MAX / 1000)
        self.turn.acquire()
        now = time.monotonic()
        call.began += now - paused
        call.check_at = now + (CHECK_MS if is_free else SLICE_MS) / 1000

    def _dispatch(self) -> None:
        """Start the next queued call of each idle queue. The caller must hold the `_changed` lock."""
        for level, queue in enumerate(self._queues):
            if self._started[level] is None and queue:
                call = queue.popleft()
                self._started[level] = call
                self._threads.submit(self._run, call)
        self._changed.notify_all()

    def _forget(self, call: ScheduledCall) -> None:
        self._calls.discard(call)  # A probe is not listed.
        self._size_bytes -= call.size_bytes

    def _run(self, call: ScheduledCall) -> None:
        call.began = time.monotonic()
        call.cpu_began = time.thread_time()
        self.current.call = call
        result = None
        failure = None
        try:
            result = call.job()
        except BaseException as error:
            failure = error
        self.current.call = None
        with self._changed:
            self._started[call.level] = None
            if isinstance(failure, _TooSlowForQueue) and (failure := self._requeue(call)) is None:
                self._dispatch()
                return
            self._forget(call)
            self._dispatch()
        if failure is None:
            call.future.set_result(result)
        else:
            call.future.set_exception(failure)

    def _requeue(self, call: ScheduledCall) -> BaseException | None:
        """Move an aborted call to the next slower queue. Return an error instead if the call was cancelled or that queue is full."""
        if call.is_withdrawn:
            return _withdrawn()
        if call.level + 2 == len(self._queues) and len(self._queues[-1]) >= SLOWEST_QUEUE_MAX:
            return Busy("slowest_queue_max", f"busy: {SLOWEST_QUEUE_MAX} calls of over a second are queued on this shard, try again")
        call.level += 1
        self._queues[call.level].append(call)
        return None


def _add_thread_id(thread_ids: list[int]) -> None:
    thread_ids.append(threading.get_native_id())


def _withdrawn() -> Interrupted:
    return Interrupted("call_withdrawn", "the caller cancelled the request")
