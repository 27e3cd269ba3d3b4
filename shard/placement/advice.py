"""Suggests contract moves: groups related contracts, then greedily moves groups while the saving exceeds the cost.

This method did best in experiments on synthetic load (docs/guide/placement.md).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from shard.placement.crossings import predict_crossing
from shard.placement.figures import gas_of
from shard.placement.following import FollowedCalls, follow_calls
from shard.placement.measure import ShardLoad
from shard.placement.names import address_of, is_users_name, name_of, shard_of, users_of
from shard.placement.prices import Limits

HORIZON = 8
"""A contract move is suggested only if, within this many epochs, it saves twice the gas that the move itself costs."""
OVERLOAD = 3
"""Penalty for each unit of gas by which a shard is overloaded, used to score placements of contracts."""
SHARE_MAX = 1.1
"""A shard may use this many times the average shard's gas before it counts as overloaded."""
ROOM = 0.5
"""Fraction of the block gas limit below which a shard never counts as overloaded."""
SLOT_GAS = 24_200
"""Estimated gas cost of moving one storage slot of a contract to another shard."""
SLOTS_MIN = 40
"""Base number of slots in the estimate of a contract's storage size."""
USES_PER_SLOT = 3
"""The estimate of a contract's storage size grows by one slot for every this many calls per epoch."""
MOVES_MAX = 8
"""Maximum number of contract moves suggested at once."""
GROUP_MAX = 8
"""Maximum number of contracts in one move."""
GROUPS_MAX = 256
"""Maximum number of contract groups that the placement search considers. It keeps those with the costliest cross-shard traffic."""
EDGE_COUNT_MIN = 5
"""Minimum number of interactions per epoch for two contracts to count as related. Fewer are treated as coincidence."""
EDGES_MAX = 2_048
"""Maximum number of contract pairs that the placement search considers."""
ALONE_MAX = 64
"""Maximum number of busy contracts that the placement search tries to move one by one."""

Places = dict[bytes, int]


class State(NamedTuple):
    """The load that one placement of contracts on shards causes: gas used and cross-shard transactions, per epoch."""

    transactions: int
    crossing: int
    """Number of transactions per epoch that need a cross-shard message."""
    gas: tuple[int, ...]
    """Gas used per epoch, by shard."""


class Move(NamedTuple):
    """A suggestion to move a group of related contracts to another shard."""

    contracts: tuple[bytes, ...]
    """The contracts to move. Each is encoded as one byte for its current shard, followed by its address."""
    target: int
    cost: int
    """One-time cost of the move, in gas."""
    saving: int
    """Gas that the move saves per epoch."""
    before: State
    after: State

    @property
    def epochs(self) -> int:
        """Number of epochs until the gas saved by the move equals its cost."""
        return max(1, -(-self.cost // self.saving))


@dataclass(slots=True)
class Graph:
    """The network's contracts as a graph, whose edges are weighted by the cost of placing two contracts on different shards."""

    shards: int
    reports: Mapping[int, ShardLoad]
    everywhere: Collection[bytes]
    """The addresses of the contracts that exist on every shard."""
    followed: list[FollowedCalls]
    """The calls that pass through those contracts."""
    gas: dict[bytes, int] = field(default_factory=dict)
    """Gas used per epoch, by contract."""
    slots: dict[bytes, int] = field(default_factory=dict)
    near: dict[bytes, dict[bytes, float]] = field(default_factory=lambda: defaultdict(dict))
    """`near[a][b]` is the extra gas per epoch that contracts a and b cost if they are on different shards."""
    loads: list[int] = field(default_factory=list)
    """Total gas per epoch, by shard."""
    transactions: int = 0
    room: float = 0
    """Minimum overload threshold, in gas per epoch. A shard that uses less is not overloaded, even if it is far above the average."""

    def join(self, a: bytes, b: bytes, price: float) -> None:
        """Add a cost to the graph's edge between two contracts."""
        for one, other in ((a, b), (b, a)):
            self.near[one][other] = self.near[one].get(other, 0) + price


def graph_of(loads: Mapping[int, ShardLoad], shards: int, limits: Limits, everywhere: Collection[bytes] = ()) -> Graph:
    """Merge the shards' load reports into one graph of contracts. A contract on every shard is replaced by the calls through it."""
    graph = Graph(shards, loads, everywhere, follow_calls(loads, everywhere))
    graph.loads = [round(gas_of(loads[shard].totals)) if shard in loads else 0 for shard in range(shards)]
    graph.transactions = round(sum(load.totals.transactions for load in loads.values()))
    graph.room = ROOM * limits.gas * max((load.totals.blocks for load in loads.values()), default=0)
    people: list[tuple[float, bytes, bytes]] = []
    for shard, load in loads.items():
        for contract in load.contracts:
            if contract.address in everywhere:
                continue
            name = name_of(shard, contract.address)
            graph.gas[name] = contract.gas
            graph.slots[name] = SLOTS_MIN + contract.uses // USES_PER_SLOT
            if contract.people:
                people.append((contract.people * limits.switch_gas, users_of(shard), name))
    edges = [
        (limits.price_of_calls(edge.calls, edge.gas) + edge.changes * limits.switch_gas, edge.a, edge.b)
        for load in loads.values()
        for edge in load.edges
        if edge.calls + edge.changes >= EDGE_COUNT_MIN and address_of(edge.a) not in everywhere and address_of(edge.b) not in everywhere
    ]
    edges += [(limits.price_of_calls(one.calls, one.gas), one.caller, one.callee) for one in graph.followed if one.calls >= EDGE_COUNT_MIN]
    for price, a, b in sorted(edges, reverse=True)[:EDGES_MAX] + sorted(people, reverse=True)[:EDGES_MAX]:
        graph.join(a, b, price)
        for name in (a, b):
            if not is_users_name(name):
                graph.gas.setdefault(name, 0)
                graph.slots.setdefault(name, SLOTS_MIN)
    return graph


def bundles(graph: Graph, limit: float) -> list[list[bytes]]:
    """Group contracts that interact heavily, so that they can share a shard. Merge groups only up to a total of `limit` gas per epoch."""
    strength = {name: sum(near.values()) for name, near in graph.near.items()}
    root = {name: name for name in graph.gas}
    weight = dict(graph.gas)
    size = dict.fromkeys(graph.gas, 1)

    def find(name: bytes) -> bytes:
        while root[name] != name:
            root[name] = root[root[name]]
            name = root[name]
        return name

    edges = [(price, a, b) for a, near in graph.near.items() for b, price in near.items() if a < b and a in root and b in root]
    for price, a, b in sorted(edges, key=lambda edge: (-edge[0], edge[1:])):
        top = find(a)
        other = find(b)
        if top == other or 4 * price < min(strength[a], strength[b]):
            continue
        if weight[top] + weight[other] <= limit and size[top] + size[other] <= GROUP_MAX:
            root[other] = top
            weight[top] += weight[other]
            size[top] += size[other]
    found: dict[bytes, list[bytes]] = defaultdict(list)
    for name in sorted(root):
        found[find(name)].append(name)
    return [group for group in found.values() if any(name in graph.near for name in group)]


class _Search:
    """A greedy search for a better placement of contracts on shards. Each step moves the contracts that save the most."""

    def __init__(self, graph: Graph) -> None:
        self._graph = graph
        self._loads = list(graph.loads)
        self._mean = sum(graph.loads) / graph.shards
        self._now: Places = {name: shard_of(name) for name in (*graph.gas, *graph.near)}
        alone = sorted(graph.gas, key=lambda name: (-graph.gas[name], name))[:ALONE_MAX]
        groups = sorted(bundles(graph, max(self._mean, graph.room) / 2), key=self._cut_cost, reverse=True)[:GROUPS_MAX]
        self._groups = groups + [[name] for name in alone]

    def _cut_cost(self, group: list[bytes]) -> float:
        """Return the gas per epoch that a group of contracts spends on interacting with contracts and users on other shards."""
        near = self._graph.near
        now = self._now
        return sum(price for name in group for other, price in near.get(name, {}).items() if now[other] != now[name])

    def _over(self, load: float) -> float:
        return OVERLOAD * max(0.0, load - max(SHARE_MAX * self._mean, self._graph.room))

    def moves(self) -> list[Move]:
        found: list[Move] = []
        while len(found) < MOVES_MAX:
            best: tuple[float, list[bytes], int, int, float] | None = None
            for group in self._groups:
                for target in self._targets(group):
                    leaving = [name for name in group if self._now[name] != target]
                    if not leaving:
                        continue
                    cost = sum(self._graph.slots[name] for name in leaving) * SLOT_GAS
                    gain = self._gain(leaving, target)
                    value = gain * HORIZON - 2 * cost
                    if value > 0 and (best is None or value > best[0]):
                        best = value, leaving, target, cost, gain
            if best is None:
                break
            found.append(self._apply(found[-1].after if found else self._state(), *best[1:]))
        return found

    def _targets(self, group: list[bytes]) -> set[int]:
        """Return the shards to consider for a group of contracts: where most of its gas is used, its main partner, and the least loaded."""
        pull = [0.0] * self._graph.shards
        own = [0] * self._graph.shards
        inside = set(group)
        for name in group:
            own[self._now[name]] += 1 + self._graph.gas[name]
            for other, price in self._graph.near.get(name, {}).items():
                if other not in inside:
                    pull[self._now[other]] += price
        shards = range(self._graph.shards)
        return {max(shards, key=pull.__getitem__), max(shards, key=own.__getitem__), min(shards, key=self._loads.__getitem__)}

    def _gain(self, leaving: list[bytes], target: int) -> float:
        """Return the gas per epoch that would be saved by moving the given contracts to shard `target`."""
        gain = 0.0
        coming = 0
        inside = set(leaving)
        left = dict.fromkeys(range(self._graph.shards), 0)
        for name in leaving:
            home = self._now[name]
            gas = self._graph.gas[name]
            coming += gas
            left[home] += gas
            for other, price in self._graph.near.get(name, {}).items():
                there = self._now[other]
                if other in inside:
                    gain += price / 2 if there != home else 0
                elif there == target:
                    gain += price
                elif there == home:
                    gain -= price
        gain += self._over(self._loads[target]) - self._over(self._loads[target] + coming)
        return gain + sum(self._over(self._loads[home]) - self._over(self._loads[home] - gas) for home, gas in left.items() if gas)

    def _apply(self, before: State, leaving: list[bytes], target: int, cost: int, gain: float) -> Move:
        # List first the contract that is the main reason for the move.
        leaving = sorted(leaving, key=lambda name: -self._cut_cost([name]))
        for name in leaving:
            self._loads[self._now[name]] -= self._graph.gas[name]
            self._loads[target] += self._graph.gas[name]
            self._now[name] = target
        return Move(tuple(leaving), target, cost, max(1, round(gain)), before, self._state())

    def _state(self) -> State:
        crossing = round(predict_crossing(self._graph.reports, self._now, self._graph.everywhere))
        return State(self._graph.transactions, crossing, tuple([max(0, load) for load in self._loads]))


def advise(graph: Graph) -> list[Move]:
    """Return the contract moves that would save gas, best first. Each move's figures assume that the earlier moves were made."""
    return _Search(graph).moves() if graph.shards > 1 else []
