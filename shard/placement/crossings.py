"""Predicts how many transactions would cross shards after contracts have moved.

A transaction stays on one shard only if all names of its route share that shard. If it sent a message, the same must hold for the route of
that message's delivery. Reports do not say which delivery belongs to which transaction, so the mean of the contract's deliveries is used.
A contract that is on all shards runs wherever its caller does, so only the contracts behind it decide.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from shard.placement.measure import ShardLoad
from shard.placement.names import address_of, shard_of
from shard.placement.routes import Route, arrival_of

HOPS_MAX = 8
"""Number of consecutive messages that a prediction follows. It also ends the cycles of contracts that call each other."""


class _Needs(NamedTuple):
    """The conditions under which a route needs no message, for one placement of contracts."""

    shard: int
    """The shard on which the route was measured."""
    crosses: bool
    """Whether the route needs a message in any case."""
    home: int | None
    """The shard of the route's contracts and users, or None if it has only contracts that are on all shards."""
    receivers: list[bytes]
    """The contracts to which the route sent messages. Their deliveries must be able to run on the same shard."""


def predict_crossing(loads: Mapping[int, ShardLoad], places: Mapping[bytes, int], everywhere: Collection[bytes] = ()) -> float:
    """Return the transactions per epoch that would need a message if each contract in `places` were on its shard there.

    `everywhere` holds the addresses of the contracts that exist on every shard.
    """
    routes = {shard: load.routes for shard, load in loads.items()}
    placement = _Placement(routes, places, everywhere)
    total = 0.0
    for shard, load in loads.items():
        crossing = 0.0
        joined = 0.0
        separated = 0.0
        for route in routes[shard]:
            if route.arrival:
                continue
            local = route.count * placement.local_share(shard, route)
            if route.always_crosses or any(shard_of(name) != shard for name in route.members):
                crossing += route.count
                joined += local
            else:
                separated += route.count - local
        # The totals are exact, whereas the routes may be a sample.
        remaining = load.totals.crossing * (1 - joined / crossing if crossing else 1)
        total += min(remaining + separated, load.totals.transactions)
    return total


class _Placement:
    """Evaluates routes under one placement of contracts."""

    def __init__(self, routes: Mapping[int, Sequence[Route]], places: Mapping[bytes, int], everywhere: Collection[bytes]) -> None:
        self._places = places
        self._everywhere = everywhere
        self._deliveries: dict[bytes, list[tuple[float, _Needs]]] = defaultdict(list)
        """The routes of deliveries with their counts, by `Route.arrival`."""
        self._shares: dict[tuple[bytes, int | None, bool, int], float] = {}
        """The results of `_delivered_share`, by its arguments."""
        for shard, reported in routes.items():
            for route in reported:
                if route.arrival and route.count and shard_of(route.arrival[1:]) == shard:
                    self._deliveries[route.arrival].append((route.count, self._needs(shard, route)))

    def local_share(self, shard: int, route: Route) -> float:
        """Return the share of a route's transactions that would need no message. The route was measured on `shard`."""
        needs = self._needs(shard, route)
        # Users have no reason to leave their shard for a contract that is on all shards.
        is_staying = route.entry in self._everywhere or needs.home is None
        return self._share(needs, shard if is_staying else None, None, HOPS_MAX)

    def _needs(self, shard: int, route: Route) -> _Needs:
        members = route.members
        places = {self._places.get(name, shard_of(name)) for name in members if address_of(name) not in self._everywhere}
        receivers = [name for name in members if shard_of(name) != shard]
        return _Needs(shard, route.always_crosses or len(places) > 1, min(places, default=None), receivers)

    def _share(self, needs: _Needs, home: int | None, source: int | None, hops: int) -> float:
        """Return the share of a route's runs that would need no message.

        `home` is the shard on which they must run, if their caller decides that. For deliveries, `source` is the shard that sent them.
        """
        if home is None:
            home = needs.home
        if needs.crosses or needs.home not in (None, home):
            return 0.0
        share = 1.0
        for name in needs.receivers if hops else ():
            is_reply = shard_of(name) == source and needs.home is not None
            key = arrival_of(needs.shard, name), home, is_reply, hops - 1
            if key not in self._shares:
                self._shares[key] = self._delivered_share(*key)
            share *= self._shares[key]
        return share

    def _delivered_share(self, arrival: bytes, home: int | None, is_reply: bool, hops: int) -> float:
        """Return the share of the calls with this `Route.arrival` that could run on shard `home`, with no further message."""
        is_shared = address_of(arrival[1:]) in self._everywhere
        # A message that reaches only contracts on all shards, such as a token's transfer, is meant to cross, unless it is a reply.
        routes = self._deliveries.get(arrival)
        if not routes:
            return 0.0 if is_shared and not is_reply else 1.0
        local = 0.0
        for count, needs in routes:
            if is_reply or needs.home is not None or needs.receivers:
                local += count * self._share(needs, home, arrival[0], hops)
        return local / sum(count for count, _ in routes)
