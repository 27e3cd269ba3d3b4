"""Clock and task interfaces for state sync, shard rotation and pruning. The simulator replaces them, so it can run the same code."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any, NamedTuple

import trio

Work = Callable[[], Awaitable[Any]]


class Tasks(NamedTuple):
    """A group of concurrent tasks."""

    start: Callable[[Work], None]
    next_result: Work
    """Waits for the result of the next task that finishes."""


class Runtime:
    """The default runtime, which provides time and concurrent tasks through trio."""

    extends_requests = True
    """Whether progress extends a request beyond its timeout. It does not on simulated links without a bandwidth."""

    def now(self) -> float:
        """Return the monotonic time in seconds."""
        return trio.current_time()

    async def sleep(self, seconds: float) -> None:
        await trio.sleep(seconds)

    def lock(self) -> AbstractAsyncContextManager[object]:
        return trio.Lock()

    def tasks(self) -> AbstractAsyncContextManager[Tasks]:
        """Return a context manager for a new task group. Tasks that are still running when the context exits are cancelled."""
        return _nursery()

    def race(self) -> AbstractAsyncContextManager[Tasks]:
        """Return a task group like `tasks`. In the simulator its tasks start at once, so one alone behaves like a plain `await`."""
        return _nursery()


class WithoutPauses(Runtime):
    """A runtime whose `sleep` returns at once. It is used to prune a stopped node, where there is no other work to yield to."""

    def now(self) -> float:
        return 0.0

    async def sleep(self, seconds: float) -> None:
        """Return at once."""


@asynccontextmanager
async def _nursery() -> AsyncIterator[Tasks]:
    send, receive = trio.open_memory_channel[object](0)

    async def run(work: Work) -> None:
        await send.send(await work())

    async with trio.open_nursery() as nursery:
        yield Tasks(lambda work: nursery.start_soon(run, work), receive.receive)
        nursery.cancel_scope.cancel()


TRIO = Runtime()
