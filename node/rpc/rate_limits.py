"""Rate limits for non-local clients: one token bucket per connection and one per client (docs/reference/json-rpc.md#rates).

A request is admitted if both buckets hold at least one token. This check happens before the body is read. The request is then charged
its actual cost, which may overdraw the buckets, so even a very large request can be served. The next one must wait for the refill.
A client is an IP address, or a /64 of IPv6. This module does no I/O: time is an argument, in monotonic seconds.

Rejections use HTTP 429, because libraries and wallets retry on that status. A rejected request costs no tokens, or a client slightly over
its rate would never recover. Rejecting still takes server time, so a client with too many rejected requests is disconnected.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from dataclasses import dataclass

from node.rpc.limits import (
    CLIENT_CALLS_RATE,
    CLIENT_REFUSALS_RATE,
    CLIENTS_REMEMBERED_MAX,
    CONNECTION_CALLS_RATE,
    CONNECTION_REFUSALS_RATE,
    OVERDRAFT_BURSTS_MAX,
)
from p2p.limits import Rate

UNLIMITED_HINT = ", or add your address to the node's unlimited_clients setting"
"""The end of a rate limit's error message, on a server that has this setting."""


class TokenBucket:
    """A token bucket that starts full and may be overdrawn."""

    __slots__ = ("_at_seconds", "_left", "rate")

    def __init__(self, rate: Rate, now_seconds: float) -> None:
        self.rate = rate
        self._left = float(rate.burst)
        self._at_seconds = now_seconds

    def left(self, now_seconds: float) -> float:
        """Return the tokens in the bucket: at most the burst size, and negative if it is overdrawn."""
        if now_seconds > self._at_seconds:
            self._left = min(self.rate.burst, self._left + (now_seconds - self._at_seconds) * self.rate.per_second)
            self._at_seconds = now_seconds
        return self._left

    def spend(self, cost: float, now_seconds: float) -> None:
        """Take `cost` tokens from the bucket. The bucket may be overdrawn, up to a fixed limit."""
        self._left = max(self._floor, self.left(now_seconds) - cost)

    def seconds_until(self, wanted: float, now_seconds: float) -> float:
        """Return the seconds until the bucket holds `wanted` tokens, if none are spent meanwhile."""
        return max(0.0, (wanted - self.left(now_seconds)) / self.rate.per_second)

    def is_exhausted(self, now_seconds: float) -> bool:
        """Return whether the token bucket is overdrawn to its limit."""
        return self.left(now_seconds) <= self._floor

    @property
    def _floor(self) -> float:
        return -OVERDRAFT_BURSTS_MAX * self.rate.burst


@dataclass(frozen=True, slots=True)
class Overrun:
    """Describes the rate limit that rejected a request."""

    limit: str
    """The name of the exceeded rate limit, used as a metric label."""
    scope: str
    rate: Rate
    seconds: float
    """Seconds until the next call is allowed."""
    hint: str = ""


@dataclass(slots=True, eq=False, weakref_slot=True)
class ClientUsage:
    """Counts the server resources that are in use now, either by one client or by all clients together."""

    name: str = ""
    """The client's IP address or IPv6 /64. Filters record it as their owner, because they outlive the connection that created them."""
    requests: int = 0
    body_bytes: int = 0
    """Number of bytes received so far of request bodies that have not fully arrived."""
    held_bytes: int = 0
    """Bytes of large requests that are being handled."""
    response_bytes: int = 0
    """Bytes of responses that are being sent."""
    subscriptions: int = 0
    executions: int = 0
    """Number of expensive calls that are running or queued, such as simulated calls, traces and Otterscan searches."""


@dataclass(frozen=True, slots=True)
class Rates:
    """The rate limits that a server applies to non-local clients."""

    connection_calls: Rate
    client_calls: Rate
    connection_refusals: Rate
    client_refusals: Rate
    hint: str = ""
    """Text to append to a rejection's message, which says how to lift the limits."""


def rpc_rates(hint: str = "") -> Rates:
    """Return the rate limits of the JSON-RPC server."""
    return Rates(CONNECTION_CALLS_RATE, CLIENT_CALLS_RATE, CONNECTION_REFUSALS_RATE, CLIENT_REFUSALS_RATE, hint)


class Client:
    """The token buckets and resource usage that all connections of one client share."""

    __slots__ = ("calls", "connections", "rates", "refusals", "usage")

    def __init__(self, name: str, rates: Rates, now_seconds: float) -> None:
        self.rates = rates
        self.calls = TokenBucket(rates.client_calls, now_seconds)
        self.refusals = TokenBucket(rates.client_refusals, now_seconds)
        self.connections = 0
        self.usage = ClientUsage(name)

    def full_at_seconds(self, now_seconds: float) -> float:
        """Return the time at which the client's buckets will be full again."""
        return now_seconds + max(each.seconds_until(each.rate.burst, now_seconds) for each in (self.calls, self.refusals))


class ConnectionQuota:
    """The rate limits of one connection: its own token buckets together with its client's."""

    def __init__(self, client: Client, now_seconds: float) -> None:
        self.usage = client.usage
        """Resources in use by all connections of this client."""
        self._hint = client.rates.hint
        own = TokenBucket(client.rates.connection_calls, now_seconds)
        self._calls = (("connection_calls_rate", "connection", own), ("client_calls_rate", "address", client.calls))
        refusals = TokenBucket(client.rates.connection_refusals, now_seconds)
        self._refusals = (("connection_refusals_rate", refusals), ("client_refusals_rate", client.refusals))
        self.flood_limit: str | None = None
        """If set, the client is flooding the server and the connection must be closed. The value names the exceeded limit."""

    def take(self, cost: float, now_seconds: float, paid: float = 0) -> Overrun | None:
        """Charge `cost` tokens, one per call, for a request. If a token bucket is empty, charge nothing and return an `Overrun`.

        A large request is charged in several steps; `paid` is the sum of its earlier steps. Those do not count against it here, or
        a request that empties the bucket by itself could never succeed. A request's total is capped at the burst size plus 1.
        """
        burst = self._calls[0][2].rate.burst
        extra = min(max(0.0, paid - 1), burst)
        for limit, scope, bucket in self._calls:
            if bucket.left(now_seconds) + extra < 1:
                return Overrun(limit, scope, bucket.rate, bucket.seconds_until(1, now_seconds), self._hint)
        cost = min(cost, burst - extra)
        for _, _, bucket in self._calls:
            bucket.spend(cost, now_seconds)
        return None

    def spend(self, cost: float, now_seconds: float) -> bool:
        """Charge the client for `cost` calls, even if that exceeds its rate limit. Return False if it should be disconnected."""
        is_far = False
        for _, _, bucket in self._calls:
            bucket.spend(cost, now_seconds)
            is_far |= bucket.is_exhausted(now_seconds)
        if is_far:
            self.flood_limit = "overdraft_bursts_max"
        return not is_far

    def count_refusal(self, now_seconds: float, count: float = 1) -> None:
        """Count rejected requests against this client. After too many, mark it as flooding, so that its connection is closed."""
        for limit, bucket in self._refusals:
            if bucket.left(now_seconds) < 1:
                self.flood_limit = limit
            bucket.spend(count, now_seconds)


class UnlimitedQuota(ConnectionQuota):
    """The quota of a client in `unlimited_clients`. It spends no tokens, but its usage counts like that of any remote client."""

    def take(self, cost: float, now_seconds: float, paid: float = 0) -> Overrun | None:
        return None

    def spend(self, cost: float, now_seconds: float) -> bool:
        return True

    def count_refusal(self, now_seconds: float, count: float = 1) -> None:
        pass


class Clients:
    """Holds each client's rate limit state. A client that disconnects is remembered until its token buckets are full again."""

    def __init__(self, rates: Rates | None = None) -> None:
        self._rates = rates or rpc_rates()
        self._connected: dict[str, Client] = {}
        self._disconnected: dict[str, tuple[float, Client]] = {}
        self._by_fullness: list[tuple[float, str]] = []
        """Sorted list of (refill time, name) for disconnected clients. The refill time is when the client's buckets are full again."""

    def __len__(self) -> int:
        return len(self._connected) + len(self._disconnected)

    def enter(self, name: str, now_seconds: float, *, is_unlimited: bool = False) -> ConnectionQuota | None:
        """Register a new connection and return its quota, or None if the client is flooding. Connecting counts as one call."""
        client = self._connected.get(name) or self._restore(name) or Client(name, self._rates, now_seconds)
        self._connected[name] = client
        client.connections += 1
        if is_unlimited:
            return UnlimitedQuota(client, now_seconds)
        client.calls.spend(1, now_seconds)
        if client.refusals.left(now_seconds) < 1 or client.calls.is_exhausted(now_seconds):
            return None
        return ConnectionQuota(client, now_seconds)

    def leave(self, name: str, now_seconds: float) -> bool:
        """Unregister a client's connection. Call this even if `enter` rejected the connection.

        A client's token buckets are cached after its last connection closes. Return False if this evicted an entry from a full cache.
        """
        client = self._connected[name]
        client.connections -= 1
        if client.connections:
            return True
        del self._connected[name]
        full_at = client.full_at_seconds(now_seconds)
        self._disconnected[name] = (full_at, client)
        insort(self._by_fullness, (full_at, name))  # the time cannot change while the client is disconnected
        self._evict(bisect_left(self._by_fullness, (now_seconds, chr(0x10FFFF))))
        has_room = len(self._disconnected) <= CLIENTS_REMEMBERED_MAX
        if not has_room:
            self._evict(1)
        return has_room

    def _restore(self, name: str) -> Client | None:
        full_at, client = self._disconnected.pop(name, (0.0, None))
        if client is not None:
            del self._by_fullness[bisect_left(self._by_fullness, (full_at, name))]
        return client

    def _evict(self, count: int) -> None:
        for _, name in self._by_fullness[:count]:
            del self._disconnected[name]
        del self._by_fullness[:count]
