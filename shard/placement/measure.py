"""Measures, over one shard's final blocks, the shard's load and how much its contracts interact.

All counts decay by 30 % at each new beacon epoch, and are reported as averages per epoch.
"""

from __future__ import annotations

from collections import deque
from heapq import nlargest

import msgspec

from primitives.receipts import CALL_KINDS
from shard.placement.names import ADDRESS_BYTES, NAME_BYTES, address_of, is_system_address, name_of, shard_of, users_of
from shard.placement.paths import PathCounter, Paths, are_paths_well_formed
from shard.placement.prices import Limits
from shard.placement.record import BlockLoad, Run
from shard.placement.routes import ROUTE_NAMES_MAX, ROUTES_MAX, Route, RouteCounter

KEEP_TENTHS = 7
"""Decay factor of the load statistics, in tenths: at each new epoch, every count is multiplied by 0.7."""
EDGES_MAX = 49_152
"""Maximum number of contract pairs that the load statistics track."""
CONTRACTS_MAX = 16_384
"""Maximum number of contracts that the load statistics track."""
USERS_MAX = 32_768
"""Maximum number of users that the load statistics track. Pairs, contracts and users together take at most 16 MB."""
SHARE_LEFT = 0.75
"""When a table of load statistics is full, only this fraction of its entries is kept: those with the most gas."""
MESSAGES_REMEMBERED = 64
"""To measure latency, a shard keeps the timestamps of this many recent cross-shard messages in each direction."""
COUNT_END = 2**63
CONTRACTS_REPORTED = 512
"""Maximum number of contracts that a shard's load report lists."""
EDGES_REPORTED = 512
"""Maximum number of pairs of interacting contracts that a shard's load report lists."""

_FIELD = 40
_MASK = (1 << _FIELD) - 1
_USE = 1 << _FIELD
_USE_BY_USER = 1 << _FIELD | 1


def _packed(gas: int, first: int, second: int) -> int:
    """Pack a gas total and two counters into one integer, which takes a third of the memory of three integers."""
    return gas << 2 * _FIELD | first << _FIELD | second


def _person(name: bytes) -> int:
    """Return a compact dictionary key for a user: the first 8 bytes of the address, as an integer."""
    return int.from_bytes(name[1:9], "big")


def _unpacked(value: int) -> tuple[int, int, int]:
    return value >> 2 * _FIELD, value >> _FIELD & _MASK, value & _MASK


class ContractLoad(msgspec.Struct, frozen=True, array_like=True):
    """One contract's load per epoch."""

    address: bytes
    gas: int
    uses: int
    """Number of calls to the contract from any caller."""
    people: int
    """Number of transactions that users on the same shard sent directly to the contract."""


class Edge(msgspec.Struct, frozen=True, array_like=True):
    """The traffic between two contracts, or between a contract and the users of one shard."""

    a: bytes
    """One end of the edge: a shard byte followed by an address. `b` has the same format."""
    b: bytes
    calls: int
    gas: int
    """Gas used by the calls between the two contracts. For a cross-shard call, its gas limit is counted instead."""
    changes: int
    """Number of times that a user switched between the two contracts, by calling them in consecutive transactions."""


class Totals(msgspec.Struct, array_like=True):
    """Gas and transaction counts, summed over a shard's blocks."""

    blocks: float = 0
    users_gas: float = 0
    credits_gas: float = 0
    calls_gas: float = 0
    counted: float = 0
    """The gas limits of incoming cross-shard calls. Blocks reserve that much, unless their rules count actual usage."""
    transactions: float = 0
    crossing: float = 0
    split: float = 0


class ShardLoad(msgspec.Struct, frozen=True, array_like=True):
    """A shard's load report. Counts are averages per epoch, or the totals so far during the first epoch."""

    shard: int
    height: int
    """Height of the newest block that this load report includes."""
    epochs: float
    """Number of epochs covered by the report's averages. Older epochs have less weight, so the number can be fractional."""
    totals: Totals
    contracts: tuple[ContractLoad, ...]
    """The contracts that used the most gas."""
    edges: tuple[Edge, ...]
    """The most strongly connected contract pairs, ranked by the gas that it would cost to put them on different shards."""
    sent: tuple[tuple[int, int, int], ...]
    """Recently sent cross-shard messages, as (destination shard, nonce, block time in Unix seconds)."""
    came: tuple[tuple[int, int, int], ...]
    """Recently delivered cross-shard messages, as (source shard, nonce, block time in Unix seconds)."""
    first: int = 0
    """Height of the first block that this load report includes, or 0 if it includes none."""
    routes: tuple[Route, ...] = ()
    """The number of transactions that use each set of contracts."""
    paths: Paths = Paths()
    """The chains of calls that lead to each contract. Empty in the report of a peer with release 0.10.0 or older."""


def is_well_formed(load: ShardLoad, shard: int, shards: int) -> bool:
    """Return whether a peer's load report for `shard` has valid sizes and ranges. This does not prove that its figures are true."""
    routes = load.routes
    # The sizes come first, because the other checks visit every entry, on the event loop.
    if len(load.contracts) > CONTRACTS_REPORTED or len(load.edges) > EDGES_REPORTED or len(routes) > ROUTES_MAX:
        return False
    if max(len(load.sent), len(load.came)) > MESSAGES_REMEMBERED:
        return False
    names = [name for edge in load.edges for name in (edge.a, edge.b)]
    counts = [load.height, load.first, load.epochs, *msgspec.structs.astuple(load.totals)]
    counts += [count for one in load.contracts for count in (one.gas, one.uses, one.people)]
    counts += [count for one in load.edges for count in (one.calls, one.gas, one.changes)]
    counts += [route.count for route in routes]
    return (
        load.shard == shard
        and all(len(route.arrival) in (0, 1 + NAME_BYTES) and len(route.entry) in (0, ADDRESS_BYTES) for route in routes)
        and all(len(route.names) % NAME_BYTES == 0 and len(route.names) <= ROUTE_NAMES_MAX * NAME_BYTES for route in routes)
        and all(len(name) == NAME_BYTES and shard_of(name) < shards for name in names)
        and all(len(one.address) == NAME_BYTES - 1 for one in load.contracts)
        and all(0 <= count < COUNT_END for count in counts)
        and are_paths_well_formed(load.paths, shards, COUNT_END)
    )


class LoadMeter:
    """Accumulates one shard's load from its final blocks. One thread adds blocks, while others may call `load`."""

    def __init__(self, shard: int, limits: Limits, epoch_length: int) -> None:
        self.shard = shard
        self.limits = limits
        """The limits of the newest block, whose prices rank the pairs of a report."""
        self._epoch_length = epoch_length
        self.totals = Totals()
        self.height = 0
        self.first = 0
        self._epoch: int | None = None
        self._epochs_before = 0.0
        """Number of finished epochs measured so far. Older ones weigh less."""
        self._epoch_part = 0.0
        """Elapsed fraction of the current epoch."""
        self._contracts: dict[bytes, int] = {}
        """Three counters per contract address, packed into one integer: gas used, all calls, and calls directly from users."""
        self._edges: dict[bytes, int] = {}
        """Three counters per contract pair, packed into one integer: gas, calls, and users' switches from one contract to the other."""
        self._last: dict[int, bytes] = {}
        """The contract that each user called last, keyed by a prefix of the user's address."""
        self._routes = RouteCounter(shard)
        self._paths = PathCounter(shard)
        self._sent: deque[tuple[int, int, int]] = deque(maxlen=MESSAGES_REMEMBERED)
        self._came: deque[tuple[int, int, int]] = deque(maxlen=MESSAGES_REMEMBERED)
        self.dropped = 0
        """Number of contracts, contract pairs, routes, call paths and users evicted from the load statistics for lack of space."""

    def see(self, height: int, block: BlockLoad) -> None:
        """Add a finalized block to the load statistics."""
        epoch, place = divmod(block.beacon_height, self._epoch_length)
        if self._epoch is None:
            self._epoch = epoch
        elif epoch > self._epoch:
            self._decay(epoch - self._epoch)
            self._epoch = epoch
        self._epoch_part = (place + 1) / self._epoch_length
        self.height = height
        totals = self.totals
        gas = block.gas
        self.first = self.first or height
        totals.blocks += 1
        totals.users_gas += gas.users
        totals.credits_gas += gas.credits
        totals.calls_gas += gas.calls
        totals.counted += block.counted
        totals.transactions += block.transactions
        totals.crossing += block.crossing
        totals.split += block.split
        if block.runs:
            self._add_runs(block)
        self._evict()

    def _add_runs(self, block: BlockLoad) -> None:
        """Add a block's calls to the load statistics. For speed, calls to the same contract are summed before they are added."""
        prefix = name_of(self.shard, b"")
        names = [prefix + address for address in block.addresses]
        uses = dict[int, int]()
        pairs = dict[tuple[int, int], int]()
        last = self._last
        previous = list[bytes | None]()
        deployments = set(block.deployments)
        for index, run in enumerate(block.runs):
            for caller, called, count, gas in run.calls:
                pair = caller, called
                pairs[pair] = pairs.get(pair, 0) + ((gas << _FIELD | count) << _FIELD)
            contract = run.contract
            is_users = run.came is None
            previous.append(last.get(_person(names[run.sender])) if is_users else None)
            uses[contract] = uses.get(contract, 0) + (run.gas << 2 * _FIELD | (_USE_BY_USER if is_users else _USE))
            if run.came is not None:
                self._came.append((*run.came, block.timestamp))
            if run.sent:
                self._add_messages(run, names, block.timestamp)
            if is_users and index not in deployments and (run.sent or previous[-1] != names[contract]):
                self._change(names[run.sender], names[contract])
        for (_, called), value in pairs.items():
            uses[called] = uses.get(called, 0) + value
        for place, value in uses.items():
            address = block.addresses[place]
            if not is_system_address(address):
                self._contracts[address] = self._contracts.get(address, 0) + value
        for (a, b), value in pairs.items():
            self._join(names[a], names[b], value)
        self.dropped += self._routes.add(block, names, previous)
        self.dropped += self._paths.add(block)

    def _add_messages(self, run: Run, names: list[bytes], timestamp: int) -> None:
        for destination, nonce, kind, sender, to, gas_limit in run.sent:
            self._sent.append((destination, nonce, timestamp))
            if kind not in CALL_KINDS or destination == self.shard:
                continue
            there = name_of(destination, address_of(names[to]))
            is_persons = run.came is None and sender == run.sender
            self._join(users_of(self.shard) if is_persons else names[sender], there, _packed(gas_limit, 1, 0))
            if is_persons:
                self._change(names[sender], there)

    def _join(self, a: bytes, b: bytes, value: int) -> None:
        if a != b:
            pair = a + b if a < b else b + a
            self._edges[pair] = self._edges.get(pair, 0) + value

    def _change(self, person: bytes, contract: bytes) -> None:
        if is_system_address(address_of(contract)):
            return
        before = self._last.pop(_person(person), None)
        if before is not None:
            self._join(before, contract, 1)
        self._last[_person(person)] = contract

    def _decay(self, epochs: int) -> None:
        share = (KEEP_TENTHS / 10) ** min(epochs, 64)
        self._epochs_before = (self._epochs_before + 1) * share
        self._routes.decay(share)
        self._paths.decay(share)
        for field in Totals.__struct_fields__:
            setattr(self.totals, field, getattr(self.totals, field) * share)
        for table in (self._contracts, self._edges):
            for key, value in list(table.items()):
                left = [round(count * share) for count in _unpacked(value)]
                if any(left):
                    table[key] = _packed(*left)
                else:
                    del table[key]

    def _evict(self) -> None:
        for table, most in ((self._contracts, CONTRACTS_MAX), (self._edges, EDGES_MAX)):
            if len(table) > most:
                kept = nlargest(int(most * SHARE_LEFT), table, key=table.__getitem__)
                self.dropped += len(table) - len(kept)
                left = {key: table[key] for key in kept}
                table.clear()
                table.update(left)
        while len(self._last) > USERS_MAX:
            del self._last[next(iter(self._last))]
            self.dropped += 1

    def load(self) -> ShardLoad:
        """Return the shard's load report, with all counts averaged per epoch."""
        # Copy the tables in one step, because another thread updates them.
        contracts = dict(self._contracts)
        edges = dict(self._edges)
        epochs = max(1.0, self._epochs_before + self._epoch_part)
        busiest = nlargest(CONTRACTS_REPORTED, contracts, key=contracts.__getitem__)
        costliest = nlargest(EDGES_REPORTED, edges, key=lambda pair: self._price(edges[pair]))
        return ShardLoad(
            shard=self.shard,
            height=self.height,
            epochs=epochs,
            totals=Totals(*[getattr(self.totals, field) / epochs for field in Totals.__struct_fields__]),
            contracts=tuple([ContractLoad(address, *_mean(contracts[address], epochs)) for address in busiest]),
            edges=tuple([_edge(pair, _mean(edges[pair], epochs)) for pair in costliest]),
            sent=tuple(self._sent),
            came=tuple(self._came),
            first=self.first,
            routes=self._routes.report(epochs),
            paths=self._paths.report(epochs),
        )

    def _price(self, value: int) -> float:
        gas, calls, changes = _unpacked(value)
        return self.limits.price_of_calls(calls, gas) + changes * self.limits.switch_gas


def _mean(value: int, epochs: float) -> tuple[int, int, int]:
    gas, first, second = _unpacked(value)
    return round(gas / epochs), round(first / epochs), round(second / epochs)


def _edge(pair: bytes, counts: tuple[int, int, int]) -> Edge:
    gas, calls, changes = counts
    return Edge(pair[:NAME_BYTES], pair[NAME_BYTES:], calls, gas, changes)
