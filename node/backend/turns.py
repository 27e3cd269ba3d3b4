"""Lets expensive JSON-RPC calls take turns on the event loop, and charges their clients for the work.

A checkpoint alone does not protect the loop. Trio runs every ready task in each round, so a hundred calls that each yield after 5 ms make
rounds of half a second, and consensus needs several rounds for each step. Calls that use `take_turn` run one slice at a time instead.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TypeVar
from weakref import WeakKeyDictionary

import trio

Result = TypeVar("Result")
CHARGE: ContextVar[Callable[[int], None] | None] = ContextVar("charge", default=None)
"""Counts further calls against the current client's rate limit. None if it has no limit."""
CLIENT: ContextVar[object | None] = ContextVar("client", default=None)
"""Identifies the client whose request is being handled. None for local clients and for peers."""


@dataclass(slots=True)
class _Queues:
    """The calls that wait for a turn. Each client has one place in the shared queue, however many calls it makes."""

    shared: trio.StrictFIFOLock = field(default_factory=trio.StrictFIFOLock)
    local: trio.StrictFIFOLock = field(default_factory=trio.StrictFIFOLock)
    by_client: WeakKeyDictionary[object, trio.StrictFIFOLock] = field(default_factory=WeakKeyDictionary)
    thread: trio.CapacityLimiter = field(default_factory=lambda: trio.CapacityLimiter(1))


_QUEUES = trio.lowlevel.RunVar[_Queues]("turns")


def _queues() -> _Queues:
    try:
        return _QUEUES.get()
    except LookupError:
        _QUEUES.set(_Queues())
        return _QUEUES.get()


def charge(calls: int) -> None:
    """Count work against the current client's rate limit, in ordinary calls. Raise `RateLimitError` if the client is over its limit."""
    if calls > 0 and (count := CHARGE.get()) is not None:
        count(calls)


async def take_turn(calls: int = 0) -> None:
    """Charge `calls`, and wait until the current call may run its next slice of work, which should take a few milliseconds."""
    charge(calls)
    queues = _queues()
    client = CLIENT.get()
    own = queues.local if client is None else queues.by_client.setdefault(client, trio.StrictFIFOLock())
    # Acquiring a lock is a checkpoint, so the next call gets its turn in a later round of the loop.
    async with own, queues.shared:
        pass


async def run_in_thread(work: Callable[[], Result]) -> Result:
    """Run Python code that cannot be sliced in a thread, and return its result. One runs at a time, because each competes for the GIL."""
    return await trio.to_thread.run_sync(work, limiter=_queues().thread)
