"""Clients that go while their request is being answered: what nobody waits for is not worked on any further.

While a request is being answered, or a WebSocket connection is busy, the server does not read from the connection. So it would not notice
its end, and asks the operating system instead.
"""

from __future__ import annotations

import select
from collections.abc import Collection
from typing import Protocol

import trio

from node.backend.interface import RpcObserver
from node.rpc.limits import DISCONNECT_CHECK_SECONDS


class Watched(Protocol):
    """A connection."""

    @property
    def socket(self) -> trio.socket.SocketType:
        """The client's."""
        ...

    @property
    def is_working(self) -> bool:
        """Whether there is a request whose answer has not begun."""
        ...

    def abort(self) -> None:
        """Ends the connection and all that is done for it."""
        ...


async def abort_disconnected(connections: Collection[Watched], observe: RpcObserver) -> None:
    """Looks at the connections every `GONE_SECONDS_MAX`, and aborts those whose client is gone at two looks in a row, until cancelled."""
    disconnected: set[Watched] = set()
    while True:
        await trio.sleep(DISCONNECT_CHECK_SECONDS)
        previous, disconnected = disconnected, _disconnected(connections)
        for connection in disconnected & previous:
            observe.limit_hit("gone_seconds_max")
            connection.abort()


def _disconnected(connections: Collection[Watched]) -> set[Watched]:
    working = {connection.socket.fileno(): connection for connection in connections if connection.is_working}
    working.pop(-1, None)
    poll = select.poll()
    for descriptor in working:
        poll.register(descriptor, select.POLLRDHUP)
    return {working[descriptor] for descriptor, _ in poll.poll(0)}
