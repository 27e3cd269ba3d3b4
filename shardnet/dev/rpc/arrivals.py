"""Starts requests on different connections in their order of arrival.

Test suites send transactions with `Promise.all`, and expect the nonces to follow the order of the calls. trio wakes the tasks of several
readable sockets in random order. So those sockets are sorted by the time at which the kernel received their data.
"""

from __future__ import annotations

import os
import select
import socket
import struct
import sys
from contextlib import suppress

import trio

_SO_TIMESTAMPNS = 35
"""Linux's socket option for receive times. Other systems have none for TCP."""
_TIMESPEC = struct.Struct("ll")


class ArrivalOrder:
    """The connections of one event loop that wait for a request. A request that arrives alone is not delayed."""

    def __init__(self) -> None:
        self._waiting: set[int] = set()
        self._poll = select.poll()
        self._turns: dict[int, trio.Event] = {}
        """The readable sockets' descriptors, oldest data first. Each event is set once its socket is the first."""

    async def wait_readable(self, descriptor: int) -> None:
        """Wait until a socket is readable, and all waiting sockets with older data have had their turn."""
        self._waiting.add(descriptor)
        self._poll.register(descriptor, select.POLLIN)
        try:
            await trio.lowlevel.wait_readable(descriptor)
            if len(self._waiting) > 1 and descriptor not in self._turns:
                self._queue_readable()
            if descriptor in self._turns and descriptor != next(iter(self._turns)):
                await self._turns[descriptor].wait()
        finally:
            self._waiting.remove(descriptor)
            self._poll.unregister(descriptor)
            if self._turns.pop(descriptor, None) is not None and self._turns:
                next(iter(self._turns.values())).set()

    def _queue_readable(self) -> None:
        readable = [descriptor for descriptor, _ in self._poll.poll(0) if descriptor not in self._turns]
        if len(readable) > 1:
            readable.sort(key=_received_at)
        if len(readable) > 1 or self._turns:
            self._turns.update((descriptor, trio.Event()) for descriptor in readable)


_ORDER = trio.lowlevel.RunVar[ArrivalOrder]("arrival_order")


def arrival_order() -> ArrivalOrder:
    """Return the `ArrivalOrder` of the running event loop."""
    try:
        return _ORDER.get()
    except LookupError:
        _ORDER.set(ArrivalOrder())
        return _ORDER.get()


def record_receive_times(sock: trio.socket.SocketType) -> None:
    """Make the kernel note when the socket's data arrives, if it can."""
    if sys.platform == "linux":
        with suppress(OSError):
            sock.setsockopt(socket.SOL_SOCKET, _SO_TIMESTAMPNS, 1)


def _received_at(descriptor: int) -> tuple[int, ...]:
    """Return when a socket's unread data arrived, as (seconds, nanoseconds). If that is unknown, return (), which sorts first."""
    # trio's own `recvmsg` would yield to other tasks.
    with suppress(OSError, struct.error), socket.socket(fileno=os.dup(descriptor)) as plain:
        for _, _, stamp in plain.recvmsg(1, socket.CMSG_SPACE(_TIMESPEC.size), socket.MSG_PEEK | socket.MSG_DONTWAIT)[1]:
            return _TIMESPEC.unpack(stamp)
    return ()
