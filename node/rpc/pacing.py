"""Limits each client's concurrent slow calls, so that a burst from one client cannot fill the queue that all clients share."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TypeVar
from weakref import WeakKeyDictionary

import trio

from node.rpc.limits import CLIENT_NEW_CALLS_MAX, NEW_CALL_SECONDS
from node.rpc.rate_limits import ClientUsage

Result = TypeVar("Result")


class CallPacer:
    """Limits how many calls a client runs at once, and queues the rest. The limit ignores calls older than `NEW_CALL_SECONDS`."""

    def __init__(self) -> None:
        self._new: dict[object, float] = {}
        """The recently started calls, oldest first, each with the time at which it stops counting toward the limit."""
        self._line = trio.StrictFIFOLock()
        self._first_in_line = trio.lowlevel.ParkingLot()

    async def run(self, call: Callable[[], Awaitable[Result]], on_wait: Callable[[], None]) -> Result:
        """Run one RPC call and return its result. If the client is at its limit of concurrent calls, call `on_wait` and wait for a turn."""
        token = object()
        async with self._line:
            if len(self._new) >= CLIENT_NEW_CALLS_MAX:
                on_wait()
                oldest = next(iter(self._new))
                with trio.move_on_at(self._new[oldest]):
                    await self._first_in_line.park()
                if len(self._new) >= CLIENT_NEW_CALLS_MAX:
                    del self._new[oldest]
            self._new[token] = trio.current_time() + NEW_CALL_SECONDS
        try:
            return await call()
        finally:
            if self._new.pop(token, None) is not None:
                self._first_in_line.unpark()


_PACERS: WeakKeyDictionary[ClientUsage, CallPacer] = WeakKeyDictionary()


def pacer_of(client: ClientUsage) -> CallPacer:
    """Return a client's `CallPacer`, which is kept for as long as the server tracks that client."""
    if client not in _PACERS:
        _PACERS[client] = CallPacer()
    return _PACERS[client]
