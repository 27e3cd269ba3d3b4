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

    def __init__(self, now_ms: Callable[[], int], later: Callable[[int, Callable[[], None]], None]) -> None:
        """Create a runtime on the simulator's clock. `later` schedules a callback, and must drop it if the node crashes first."""
        self._now_ms = now_ms
        self._later = later

    def now(self) -> float:
        return self._now_ms() / 1000

    async def sleep(self, seconds: float) -> None:
        await Wait(lambda resume: self._later(round(seconds * 1000), lambda: resume(None)))

    def lock(self) -> AbstractAsyncContextManager[object]:
        return nullcontext()  # requests to simulated executors never wait

    def tasks(self) -> AbstractAsyncContextManager[Tasks]:
        return _Group(self)

    def spawn(self, work: Work, is_cancelled: Callable[[], bool] = lambda: False) -> None:
        """Run `work` as a background task, until it returns or `is_cancelled()` is true."""

        def step(coroutine: Coroutine[Wait, Any, Any], value: Any) -> None:
            if is_cancelled():
                coroutine.close()
                return
            try:
                wait = coroutine.send(value)
            except StopIteration:
                return
            wait.arm(lambda result: step(coroutine, result))

        self._later(0, lambda: step(cast(Coroutine[Wait, Any, Any], work()), None))


class _Group:
    """A group of simulated tasks, as a context manager."""

    def __init__(self, runtime: SimulatedRuntime) -> None:
        self._runtime = runtime
        self._is_closed = False
        self._results: deque[Any] = deque()
        self._waiting: list[Resume] = []

    async def __aenter__(self) -> Tasks:
        return Tasks(self._start, self._next_result)

    async def __aexit__(self, *error: object) -> None:
        self._is_closed = True

    def _start(self, work: Work) -> None:
        async def run() -> None:
            result = await work()
            if self._waiting:
                self._waiting.pop()(result)
            else:
                self._results.append(result)

        self._runtime.spawn(run, lambda: self._is_closed)

    async def _next_result(self) -> Any:
        return self._results.popleft() if self._results else await Wait(self._waiting.append)
