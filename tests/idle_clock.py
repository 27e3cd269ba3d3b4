"""A mock clock for tests that run both ends of real sockets in one event loop.

Trio's autojump clock does not suit them, because it would skip a timeout while the kernel still delivers data.
"""

import inspect
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import pytest
import trio

PASS_SECONDS = 0.0001
"""Time that one pass of the event loop counts for. Without it, a task that never blocks would stop all timers."""


class IdleClock(trio.abc.Clock, trio.abc.Instrument):
    """A clock that follows real time only while the event loop is idle, so a slow or stalled machine expires no timeout.

    Waiting for a thread or another process counts as idle. A test that does so still needs long timeouts.
    """

    def __init__(self) -> None:
        self._now = 0.0
        self._wait_started = 0.0
        self._is_woken = False

    def jump(self, seconds: float) -> None:
        """Advance the clock at once, as if the event loop had stalled for `seconds`."""
        self._now += seconds

    def start_clock(self) -> None:
        pass

    def current_time(self) -> float:
        return self._now

    def deadline_to_sleep_time(self, deadline: float) -> float:
        return deadline - self._now

    def before_io_wait(self, timeout: float) -> None:
        self._wait_started = time.monotonic()
        self._is_woken = False

    def task_scheduled(self, task: trio.lowlevel.Task) -> None:
        self._is_woken = True

    def after_io_wait(self, timeout: float) -> None:
        self._now += PASS_SECONDS
        if not self._is_woken:
            self._now += min(timeout, time.monotonic() - self._wait_started)


def stall(seconds: float) -> None:
    """Advance the running test's `IdleClock`, as if the event loop had stalled for `seconds`."""
    clock = trio.lowlevel.current_clock()
    assert isinstance(clock, IdleClock)
    clock.jump(seconds)


def run_on_idle_clock(
    test: Callable[[], Awaitable[Any]], clock: trio.abc.Clock | None = None, instruments: Sequence[trio.abc.Instrument] = ()
) -> Any:
    """Run `test` like `trio.run`, and return its result. Use a new `IdleClock` unless the test has its own clock."""
    if clock is not None:
        return trio.run(test, clock=clock, instruments=instruments)
    idle_clock = IdleClock()
    return trio.run(test, clock=idle_clock, instruments=[*instruments, idle_clock])


def use_idle_clock(item: pytest.Item) -> None:
    """Make an async test run on an `IdleClock`. Call this from the hook `pytest_itemcollected`."""
    if isinstance(item, pytest.Function) and inspect.iscoroutinefunction(item.obj):
        item.add_marker(pytest.mark.trio(run=run_on_idle_clock))
