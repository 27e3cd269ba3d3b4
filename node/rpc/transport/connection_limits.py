"""Connection admission for the JSON-RPC and metrics servers, so that one client cannot lock out the others."""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import trio

from node.rpc.rate_limits import Clients, ConnectionQuota, Rates
from p2p.ip_addresses import group_of, ip_or_none


class ConnectionCounter:
    """Counts open connections per client address. Loopback clients are not counted, because all local programs share that address."""

    def __init__(self) -> None:
        self._held: Counter[str] = Counter()

    @contextmanager
    def hold(self, client: str | None, most: int) -> Iterator[bool]:
        """Count a connection against its client's limit during the `with` block. Yield whether the connection is allowed."""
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
    """Number of connections, out of the server's total, that only clients on a loopback address may open."""
    rates: Rates
    labels: tuple[str, str, str]
    """Metric labels for the three reasons to reject a connection: the server is full, the client has too many, or it exceeds its rate."""
    charges_when_full: bool
    """True if a client's rate limit is also charged for connection attempts that fail because the server is full."""


class ConnectionLimiter:
    """Admits new connections or closes them at once. Queueing the excess ones would use up file descriptors that the node needs."""

    def __init__(self, limits: ConnectionLimits, limit_hit: Callable[[str], None], unlimited_clients: Iterable[str] = ()) -> None:
        """`unlimited_clients` lists the networks, in CIDR notation, whose clients have no rate limits."""
        self._limits = limits
        self._unlimited = [ipaddress.ip_network(network) for network in unlimited_clients]
        self._limit_hit = limit_hit
        self._counter = ConnectionCounter()
        self._clients = Clients(limits.rates)
        self._open = 0

    async def serve(
        self, handle: Callable[[trio.SocketStream, ConnectionQuota | None], Awaitable[None]], stream: trio.SocketStream
    ) -> None:
        """Pass a new connection to `handle`, unless it exceeds a connection limit. Always close it afterwards."""
        limits = self._limits
        client = client_of(stream)
        quota = None
        total_label, client_label, rate_label = limits.labels
        is_full = self._open >= limits.total - (0 if client is None else limits.reserved)
        with ExitStack() as stack:
            stack.callback(stream.socket.close)
            if not stack.enter_context(self._counter.hold(client, limits.per_client)):
                return self._limit_hit(client_label)
            if client is not None and (limits.charges_when_full or not is_full):
                quota = self._clients.enter(client, trio.current_time(), is_unlimited=self._is_unlimited(stream))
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

    def _is_unlimited(self, stream: trio.SocketStream) -> bool:
        address = ip_or_none(_host_of(stream)) if self._unlimited else None
        return address is not None and any(address in network for network in self._unlimited)

    def _leave(self, client: str) -> None:
        if not self._clients.leave(client, trio.current_time()):
            self._limit_hit("clients_remembered_max")


def client_of(stream: trio.SocketStream) -> str | None:
    """Return the client that a connection belongs to: its IPv4 address or IPv6 /64. Return None for a loopback address."""
    address = ip_or_none(_host_of(stream))
    if address is None:
        return ""  # already disconnected, but it may have sent a request: all such count as one non-local client
    return None if address.is_loopback else group_of(str(address))


def _host_of(stream: trio.SocketStream) -> str:
    try:
        return str(stream.socket.getpeername()[0])
    except OSError:
        return ""
