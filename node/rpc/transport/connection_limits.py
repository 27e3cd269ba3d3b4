"""What one client may hold of the connections of a port that serves many: one must not keep all others out."""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import trio

from node.rpc.rate_limits import Clients, ConnectionQuota, Rates

_IPV6_SITE_BITS = 64
"""Of an IPv6 address, that name whose it is: whoever has one has all that begin with the same."""


class ConnectionCounter:
    """Counts the open connections of each client. One of this machine is no stranger, and not counted: its programs share an address."""

    def __init__(self) -> None:
        self._held: Counter[str] = Counter()

    @contextmanager
    def hold(self, client: str | None, most: int) -> Iterator[bool]:
        """Holds one more connection of a client; whether that had fewer than `most` before. Otherwise it is to be closed."""
        if client is None:
            yield True
        elif self._held[client] >= most:
            yield False
        else:
            self._held[client] += 1
            try:
                yield True
            finally:
                self._held[client] -= 1
                if not self._held[client]:
                    del self._held[client]


@dataclass(frozen=True, slots=True)
class ConnectionLimits:
    """Limits on the connections of one server."""

    total: int
    per_client: int
    reserved: int
    """Number of connections, out of `total`, that only local clients may open."""
    rates: Rates
    labels: tuple[str, str, str]
    """Metric labels for a connection that is rejected by `total`, by `per_client` and by `rates`."""
    charges_when_full: bool
    """True if a connection that finds the server full still counts against its client's rate."""


class ConnectionLimiter:
    """Admits or closes new connections. Excess connections never wait: they would hold file descriptors that the node needs."""

    def __init__(self, limits: ConnectionLimits, limit_hit: Callable[[str], None]) -> None:
        self._limits, self._limit_hit = limits, limit_hit
        self._counter, self._clients, self._open = ConnectionCounter(), Clients(limits.rates), 0

    async def serve(
        self, handle: Callable[[trio.SocketStream, ConnectionQuota | None], Awaitable[None]], stream: trio.SocketStream
    ) -> None:
        """Run `handle` if the connection is within the limits, then close the connection. Local clients get None as their quota."""
        limits, client, quota = self._limits, client_of(stream), None
        total_label, client_label, rate_label = limits.labels
        is_full = self._open >= limits.total - (0 if client is None else limits.reserved)
        with ExitStack() as stack:
            stack.callback(stream.socket.close)
            if not stack.enter_context(self._counter.hold(client, limits.per_client)):
                return self._limit_hit(client_label)
            if client is not None and (limits.charges_when_full or not is_full):
                quota = self._clients.enter(client, trio.current_time())
                stack.callback(self._leave, client)
                if quota is None:
                    return self._limit_hit(rate_label)
            if is_full:
                return self._limit_hit(total_label)
            self._open += 1
            try:
                return await handle(stream, quota)
            finally:
                self._open -= 1

    def _leave(self, client: str) -> None:
        if not self._clients.leave(client, trio.current_time()):
            self._limit_hit("clients_remembered_max")


def client_of(stream: trio.SocketStream) -> str | None:
    """Whose a connection is: its address, the /64 of that where it is IPv6; None for this machine's own."""
    host = _host_of(stream)
    try:
        address = ipaddress.ip_address(host.partition("%")[0])
    except ValueError:
        return host  # who is gone already, and may have sent something before, is no friend: all such are one
    address = getattr(address, "ipv4_mapped", None) or address
    if address.is_loopback:
        return None
    return str(ipaddress.ip_network((address, _IPV6_SITE_BITS), strict=False)) if address.version == 6 else str(address)


def _host_of(stream: trio.SocketStream) -> str:
    try:
        return str(stream.socket.getpeername()[0])
    except OSError:
        return ""
