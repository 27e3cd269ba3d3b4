"""Tells a hung executor from a slow one (docs/contributing/decisions/timeouts.md).

A late response proves nothing, so the watchdog asks the operating system about the threads that owe it. They are working while one of them
uses processor time, waits for a processor or waits for the disk. An executor is hung if they do none of that for long, or if they
compute far longer than any request should. Time is counted in checks, so a sleep or suspension of the whole node counts as one interval.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from enum import StrEnum

import trio

from node.executors.threads import WHOLE_PROCESS, State, Thread, read_threads

CHECK_SECONDS = 3.0
REPORT_IDLE_SECONDS = 15.0
"""Time without a response and without work after which an executor is reported as hung."""
REPORT_SLOW_SECONDS = 120.0
"""Time without a response after which an executor is reported although it works. It is not replaced for that."""
EXECUTOR_IDLE_SECONDS_MAX = 60.0
"""Time without a response and without work after which an executor is replaced."""
EXECUTOR_CPU_SECONDS_MAX = 600.0
"""Processor time without a response after which an executor is taken to be in an endless loop, and is replaced."""
PATIENCE_RESET_SECONDS = 600.0
"""Time for which a replacement must respond promptly before the two limits return to their initial values."""
WORK_CPU_SECONDS_MIN = 0.1
"""Processor time that counts as work. A thread that only wakes up now and then uses less."""
POLLING_SLEEPS_MIN = 100
POLLING_CPU_SECONDS_MAX = 0.0002
"""A thread that waits for the GIL wakes up often. It sleeps at least `POLLING_SLEEPS_MIN` times per check, and runs this briefly."""


class Cause(StrEnum):
    """The reason why an executor counts as hung."""

    STOPPED = "its process is suspended"
    DEADLOCK = "it does no work"
    ENDLESS = "it seems to be in an endless loop"


@dataclass(frozen=True, slots=True)
class Stall:
    """A response that an executor has owed since the previous check."""

    key: Hashable
    """Identifies the response. Another key means that the executor has made progress."""
    is_suspect: Callable[[int], bool] = lambda _: True
    """Says whether the response may depend on the thread with the given native id."""
    is_total: bool = False
    """True if no Python code of the process seems to run. Threads that only wait for the GIL then do not count as working."""


class Watchdog:
    """Judges the stalls of one shard's executor. It outlives the executor's processes."""

    def __init__(self) -> None:
        self._patience = 1
        """Factor on both limits. It doubles with each replacement that may be a mistake, so that any finite work ends eventually."""
        self._prompt_seconds = 0.0
        self._begin(None)

    def _begin(self, key: Hashable) -> None:
        self._key = key
        self._threads: Mapping[int, Thread] | None = None
        self._stalled_seconds = 0.0
        self._idle_seconds = 0.0
        self._idle_cpu_seconds = 0.0
        self._cpu_seconds = 0.0
        self._is_stopped = False

    @property
    def problem(self) -> str | None:
        """The end of a sentence about the executor, if the current stall is worth reporting."""
        if self._idle_seconds >= REPORT_IDLE_SECONDS:
            return f"is hung: it has not responded for {self._stalled_seconds:.0f} s, and {self._idle_cause}"
        if self._stalled_seconds >= REPORT_SLOW_SECONDS:
            return f"has not responded for {self._stalled_seconds:.0f} s, but is working or waits for the disk"
        return None

    @property
    def _idle_cause(self) -> Cause:
        return Cause.STOPPED if self._is_stopped else Cause.DEADLOCK

    async def await_hang(self, process_id: int, find_stall: Callable[[], Stall | None], idle_seconds_max: float | None = None) -> Cause:
        """Call `find_stall` at regular intervals, and return once the process is hung. `idle_seconds_max` replaces the default limit."""
        try:
            while (cause := await self._inspect(process_id, find_stall(), idle_seconds_max)) is None:  # noqa: ASYNC110 (a hang has no event)
                await trio.sleep(CHECK_SECONDS)
            return cause
        finally:
            self._begin(None)

    async def report_only(self, process_id: int, find_stall: Callable[[], Stall | None]) -> None:
        """Keep `problem` up to date until cancelled, for an executor that cannot be replaced."""
        while True:
            await self._inspect(process_id, find_stall(), None)
            await trio.sleep(CHECK_SECONDS)

    async def _inspect(self, process_id: int, stall: Stall | None, idle_seconds_max: float | None) -> Cause | None:
        threads: Mapping[int, Thread] = {}
        if stall is not None:
            threads = await trio.to_thread.run_sync(read_threads, process_id, abandon_on_cancel=True)  # type: ignore[call-arg]
        return self.check(stall, threads, idle_seconds_max)

    def check(self, stall: Stall | None, threads: Mapping[int, Thread], idle_seconds_max: float | None = None) -> Cause | None:
        """Account for one interval. Return the cause if the executor has reached a limit."""
        if stall is None:
            self._begin(None)
            self._prompt_seconds += CHECK_SECONDS
            if self._prompt_seconds >= PATIENCE_RESET_SECONDS:
                self._patience = 1
            return None
        if stall.key != self._key:
            self._begin(stall.key)
        self._account(stall, threads)
        if self._cpu_seconds >= EXECUTOR_CPU_SECONDS_MAX * self._patience:
            return Cause.ENDLESS
        if self._idle_seconds >= (idle_seconds_max or EXECUTOR_IDLE_SECONDS_MAX) * (1 if self._is_stopped else self._patience):
            return self._idle_cause
        return None

    def on_replaced(self, cause: Cause) -> None:
        """Give the next process more time, unless this one was certainly not working."""
        self._prompt_seconds = 0.0
        if cause is not Cause.STOPPED:
            self._patience *= 2

    def _account(self, stall: Stall, threads: Mapping[int, Thread]) -> None:
        earlier = self._threads
        self._threads = threads
        if earlier is None:
            return
        suspects = [
            (earlier.get(number, Thread(State.ASLEEP, 0.0)), thread)
            for number, thread in threads.items()
            if number == WHOLE_PROCESS or stall.is_suspect(number)
        ]
        self._stalled_seconds += CHECK_SECONDS
        self._cpu_seconds += sum(_cpu_seconds(*pair) for pair in suspects)
        self._is_stopped = all(thread.state is State.STOPPED for thread in threads.values())
        active = [pair for pair in suspects if not (stall.is_total and _only_waits_for_gil(*pair))]
        self._idle_seconds += CHECK_SECONDS
        self._idle_cpu_seconds += sum(_cpu_seconds(*pair) for pair in active)
        is_busy = any(after.state in (State.RUNNABLE, State.DISK) for _, after in active)
        # Without any thread to look at, nothing is known.
        if is_busy or self._idle_cpu_seconds >= WORK_CPU_SECONDS_MIN or not suspects:
            self._idle_seconds = 0.0
            self._idle_cpu_seconds = 0.0


def _cpu_seconds(before: Thread, after: Thread) -> float:
    return max(0.0, after.cpu_seconds - before.cpu_seconds)


def _only_waits_for_gil(before: Thread, after: Thread) -> bool:
    sleeps = after.sleeps - before.sleeps
    return after.state is not State.DISK and sleeps >= POLLING_SLEEPS_MIN and _cpu_seconds(before, after) < sleeps * POLLING_CPU_SECONDS_MAX
