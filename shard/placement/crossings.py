"""Predicts how many transactions would cross shards after contracts have moved.

A transaction stays on one shard only if all names of its route share that shard. If it sent a message, the same must hold for the route of
that message's delivery. Reports do not say which delivery belongs to which transaction, so the mean of the contract's deliveries is used.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from shard.placement.measure import ShardLoad
from shard.placement.names import address_of, shard_of
from shard.placement.routes import Route, arrival_of

HOPS_MAX = 8
"""Number of consecutive messages that a prediction follows. It also ends the cycles of contracts that call each other."""

_Receivers = list[bytes] | None
"""The contracts to which a route sent messages, if the placement makes all those calls local. None if the route crosses."""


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
        self._deliveries: dict[tuple[int, bytes], list[tuple[float, _Receivers]]] = defaultdict(list)
        self._shares: dict[tuple[int, int], dict[bytes, float]] = defaultdict(dict)
        """The results of `_delivered_share`, by source shard and hops, and then by contract."""
        for shard, reported in routes.items():
            for route in reported:
                if route.arrival and route.count:
                    self._deliveries[shard, route.arrival].append((route.count, self._receivers(shard, route)))

    def local_share(self, shard: int, route: Route) -> float:
        """Return the share of a route's transactions that would need no message. The route was measured on `shard`."""
        return self._share(shard, self._receivers(shard, route), HOPS_MAX)

    def _receivers(self, shard: int, route: Route) -> _Receivers:
        members = route.members
        remote = [name for name in members if shard_of(name) != shard]
        # A message to a contract that every shard has, such as a token's transfer, is meant to reach another shard.
        if route.always_crosses or any(address_of(name) in self._everywhere for name in remote):
            return None
        places = {self._places.get(name, shard_of(name)) for name in members if address_of(name) not in self._everywhere}
        return remote if len(places) <= 1 else None

    def _share(self, shard: int, receivers: _Receivers, hops: int) -> float:
        if receivers is None:
            return 0.0
        known = self._shares[shard, hops - 1]
        share = 1.0
        for name in receivers if hops else ():
            if name not in known:
                known[name] = self._delivered_share(shard, name, hops - 1)
            share *= known[name]
        return share

    def _delivered_share(self, source: int, contract: bytes, hops: int) -> float:
        """Return the share of the calls from shard `source` to a contract that would need no further message."""
        shard = shard_of(contract)
        routes = self._deliveries.get((shard, arrival_of(source, contract)))
        if not routes:
            return 1.0
        return sum(count * self._share(shard, receivers, hops) for count, receivers in routes) / sum(count for count, _ in routes)
