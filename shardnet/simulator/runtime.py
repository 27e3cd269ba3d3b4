"""Runs the daemon's coroutines on simulated time, in place of trio."""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Coroutine, Generator
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Any, cast

from node.driver.runtime import Runtime, Tasks, Work

# Without a handler, Python would print the warnings of all simulated nodes.
logging.getLogger("shardnet.node").addHandler(logging.NullHandler())

Resume = Callable[[Any], None]
"""A function that continues a waiting coroutine with a result."""


class Wait:
    """An awaitable that suspends a task. The scheduler calls `arm(resume)`, and the task continues when `resume(result)` is called."""

    def __init__(self, arm: Callable[[Resume], object]) -> None:
        self.arm = arm

    def __await__(self) -> Generator[Wait, Any, Any]:
        return (yield self)


class SimulatedRuntime(Runtime):
    """The clock and tasks of one simulated node, or of a simulation's script."""

    def __init__(
        self, now_ms: Callable[[], int], later: Callable[[int, Callable[[], None]], None], *, extends_requests: bool = False
    ) -> None:
        """Create a runtime on the simulator's clock. `later` schedules a callback, and must drop it if the node crashes first."""
        self._now_ms = now_ms
        self._later = later
        self.extends_requests = extends_requests

    def now(self) -> float:
        return self._now_ms() / 1000

    async def sleep(self, seconds: float) -> None:
        await Wait(lambda resume: self._later(round(seconds * 1000), lambda: resume(None)))

    def lock(self) -> AbstractAsyncContextManager[object]:
        return nullcontext()  # requests to simulated executors never wait

    def tasks(self) -> AbstractAsyncContextManager[Tasks]:
        return _Group(lambda start: self._later(0, start))

    def race(self) -> AbstractAsyncContextManager[Tasks]:
        return _Group(lambda start: start())

    def spawn(self, work: Work) -> None:
        """Run `work` as a background task."""
        self._later(0, _Task(work, lambda task, result: None).step)


class _Task:
    """A coroutine that the simulator's callbacks drive."""

    def __init__(self, work: Work, on_result: Callable[[_Task, Any], None]) -> None:
        self._work = work
        self._on_result = on_result
        self._coroutine: Coroutine[Wait, Any, Any] | None = None
        self._is_cancelled = False

    def step(self, value: Any = None) -> None:
        """Start the task, or resume it with `value`, unless it is cancelled."""
        if self._is_cancelled:
            return
        self._coroutine = self._coroutine or cast(Coroutine[Wait, Any, Any], self._work())
        try:
            wait = self._coroutine.send(value)
        except StopIteration as stop:
            result = stop.value
        else:
            wait.arm(self.step)
            return
        self._on_result(self, result)

    def cancel(self) -> None:
        """Close the coroutine, so that its cleanup runs now."""
        self._is_cancelled = True
        if self._coroutine is not None:
            self._coroutine.close()


class _Group:
    """A group of simulated tasks, as a context manager."""

    def __init__(self, schedule: Callable[[Callable[[], None]], None]) -> None:
        self._schedule = schedule
        self._tasks: list[_Task] = []
        self._results: deque[Any] = deque()
        self._waiting: list[Resume] = []

    async def __aenter__(self) -> Tasks:
        return Tasks(self._start, self._next_result)

    async def __aexit__(self, *error: object) -> None:
        while self._tasks:
            self._tasks.pop().cancel()

    def _start(self, work: Work) -> None:
        task = _Task(work, self._on_result)
        self._tasks.append(task)
        self._schedule(task.step)

    def _on_result(self, task: _Task, result: Any) -> None:
        self._tasks.remove(task)
        if self._waiting:
            self._waiting.pop()(result)
        else:
            self._results.append(result)

    async def _next_result(self) -> Any:
        return self._results.popleft() if self._results else await Wait(self._waiting.append)
