"""Predicts how many transactions would cross shards after contracts have moved.

A transaction stays on one shard only if all names of its route share that shard. If it sent a message, the same must hold for the route of
that message's delivery. Reports do not say which delivery belongs to which transaction, so the mean of the contract's deliveries is used.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from shard.placement.measure import ShardLoad
from shard.placement.names import address_of, name_of, shard_of
from shard.placement.routes import Route, arrival_of

HOPS_MAX = 8
"""Number of consecutive messages that a prediction follows. It also ends the cycles of contracts that call each other."""


def predict_crossing(loads: Mapping[int, ShardLoad], places: Mapping[bytes, int], everywhere: Collection[bytes] = ()) -> float:
    """Return the transactions per epoch that would need a message if each contract in `places` were on its shard there.

    `everywhere` holds the addresses of the contracts that exist on every shard.
    """
    routes = {shard: _routes_of_pairs(load) if load.routes is None else load.routes for shard, load in loads.items()}
    placement = _Placement(routes, places, everywhere)
    total = 0.0
    for shard, load in loads.items():
        crossing = 0.0
        joined = 0.0
        separated = 0.0
        for route in routes[shard]:
            if route.arrival:
                continue
            local = route.count * placement.local_share(shard, route, HOPS_MAX)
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
        self._deliveries: dict[tuple[int, bytes], list[Route]] = defaultdict(list)
        self._shares: dict[tuple[int, bytes, int], float] = {}
        for shard, reported in routes.items():
            for route in reported:
                if route.arrival and route.count:
                    self._deliveries[shard, route.arrival].append(route)

    def local_share(self, shard: int, route: Route, hops: int) -> float:
        """Return the share of a route's transactions that would need no message. The route was measured on `shard`."""
        members = route.members
        remote = [name for name in members if shard_of(name) != shard]
        # A message to a contract that every shard has, such as a token's transfer, is meant to reach another shard.
        if route.always_crosses or any(address_of(name) in self._everywhere for name in remote):
            return 0.0
        if len({self._places.get(name, shard_of(name)) for name in members if address_of(name) not in self._everywhere}) > 1:
            return 0.0
        share = 1.0
        for name in remote if hops else ():
            share *= self._delivered_share(shard, name, hops - 1)
        return share

    def _delivered_share(self, source: int, contract: bytes, hops: int) -> float:
        """Return the share of the calls from shard `source` to a contract that would need no further message."""
        key = source, contract, hops
        if key not in self._shares:
            shard = shard_of(contract)
            routes = self._deliveries.get((shard, arrival_of(source, contract)), [])
            local = sum(route.count * self.local_share(shard, route, hops) for route in routes)
            self._shares[key] = local / sum(route.count for route in routes) if routes else 1.0
        return self._shares[key]


def _routes_of_pairs(load: ShardLoad) -> Sequence[Route]:
    """Estimate the routes of a report that has none. A pair is in no more transactions than either of its contracts has calls."""
    uses = {name_of(load.shard, contract.address): contract.uses for contract in load.contracts}
    routes = []
    messages = 0
    for edge in load.edges:
        count = min(edge.calls, uses.get(edge.a, edge.calls), uses.get(edge.b, edge.calls))
        if shard_of(edge.a) == shard_of(edge.b) == load.shard:
            count += edge.changes
        else:
            messages += edge.calls
        routes.append(Route(b"", edge.a + edge.b, False, count))
    return [*routes, Route(b"", b"", True, max(0, load.totals.crossing - messages))]
