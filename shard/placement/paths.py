"""Counts the call paths of a shard's transactions, and samples its messages, so that `following` can tell who really calls whom.

A pair of contracts does not say on whose behalf a token calls a shop. A *path* does: it lists the contracts from the start of a transaction
to one callee. Which of them are on all shards is known only when advice is requested, so every path is counted.

A message splits a call into two paths, which different nodes may count. To join them, both shards sample their messages by the same rule,
which depends only on the channel and the nonce. Their samples therefore share most messages, however busy the shards are.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from heapq import nlargest, nsmallest
from typing import Generic, NamedTuple, TypeVar

import msgspec

from primitives.receipts import CALL_KINDS
from shard.placement.names import ADDRESS_BYTES, is_system_address
from shard.placement.record import BlockLoad, CallStep, Delivered, Run

PATHS_MAX = 4_096
"""Maximum number of call paths that a shard counts. Beyond it, the half with the fewest calls is dropped."""
PATHS_REPORTED = 512
"""Maximum number of call paths in a shard's load report."""
PATH_CONTRACTS_MAX = 6
"""Maximum number of contracts in a call path. A longer path keeps its last contracts."""
SAMPLE_MAX = 512
"""Maximum number of sent messages, and of delivered messages, in a shard's sample. Beyond it, the sample is halved."""
CALLED_MAX = 16
"""Maximum number of called contracts that the sample lists for one delivery."""
USERS = -1
"""The source of a path that starts with a user's transaction."""
UNKNOWN = -2
"""The source of a path that starts with a callback, or whose start was cut off."""
_COUNT_MIN = 0.01
"""A path is dropped once its count has decayed below this."""
_GOLDEN_RATIO = 0.6180339887

Message = TypeVar("Message")
_Indices = tuple[int, ...]
"""Contracts, as indices into `BlockLoad.addresses`."""


class CallPath(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The transactions, or the deliveries, that reach a contract through the same callers."""

    source: int
    """The shard whose message started the path, or else `USERS` or `UNKNOWN`."""
    addresses: bytes
    """The concatenated addresses of the callers, outermost first, and then of the callee."""
    count: float
    gas: float
    """Gas used by the callee's own code."""


class Departure(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A sampled cross-shard call that a shard has sent."""

    destination: int
    nonce: int
    source: int
    """The `CallPath.source` of the path to the sender."""
    addresses: bytes
    """The path to the contract that sent the message. Empty if a user sent it."""
    cause: int
    """If `source` is a shard, the nonce of its message."""


class Arrival(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A sampled cross-shard call that a shard has received."""

    source: int
    nonce: int
    addresses: bytes
    """The concatenated addresses of the receiver, and then of the contracts that its delivery called."""


class Paths(msgspec.Struct, frozen=True, array_like=True):
    """A shard's most frequent call paths per epoch, and its sample of recent messages."""

    counted: tuple[CallPath, ...] = ()
    departures: tuple[Departure, ...] = ()
    arrivals: tuple[Arrival, ...] = ()


def are_paths_well_formed(paths: Paths, shards: int, count_end: int) -> bool:
    """Return whether a peer's paths have valid sizes and ranges. Counts must be below `count_end`."""
    if len(paths.counted) > PATHS_REPORTED or max(len(paths.departures), len(paths.arrivals)) > SAMPLE_MAX:
        return False

    def has_addresses(addresses: bytes, least: int, most: int) -> bool:
        return len(addresses) % ADDRESS_BYTES == 0 and least <= len(addresses) // ADDRESS_BYTES <= most

    return (
        all(UNKNOWN <= one.source < shards and has_addresses(one.addresses, 1, PATH_CONTRACTS_MAX) for one in paths.counted)
        and all(0 <= one.count < count_end and 0 <= one.gas < count_end for one in paths.counted)
        and all(UNKNOWN <= one.source < shards and has_addresses(one.addresses, 0, PATH_CONTRACTS_MAX) for one in paths.departures)
        and all(0 <= one.source < shards and has_addresses(one.addresses, 1, 1 + CALLED_MAX) for one in paths.arrivals)
    )


class _Sample(Generic[Message]):
    """The messages with the lowest ranks. A rank starts below 1 and grows with age, so old messages leave as their counts decay."""

    def __init__(self) -> None:
        self.ranked: list[tuple[float, Message]] = []
        self.limit = 1.0
        """A message belongs to the sample if its rank is below this."""

    def add(self, rank: float, message: Message) -> None:
        if len(self.ranked) >= SAMPLE_MAX:
            self.ranked = nsmallest(SAMPLE_MAX // 2, self.ranked, key=lambda entry: entry[0])
            self.limit = self.ranked[-1][0]
        if rank < self.limit:
            self.ranked.append((rank, message))

    def decay(self, share: float) -> None:
        self.ranked = [(rank / share, message) for rank, message in self.ranked if rank < share]
        self.limit = min(1.0, self.limit / share)

    def messages(self) -> tuple[Message, ...]:
        return tuple([message for _, message in self.ranked[:SAMPLE_MAX]])


def _rank(source: int, destination: int, nonce: int) -> float:
    """Return a number between 0 and 1. Those of consecutive messages are spread evenly, whatever the rhythm of the traffic."""
    return (nonce + 1 + 33 * source + destination) * _GOLDEN_RATIO % 1


class _Count(NamedTuple):
    calls: float
    gas: float


class PathCounter:
    """A bounded table of one shard's call paths. One thread adds blocks, while others may call `report`."""

    def __init__(self, shard: int) -> None:
        self._shard = shard
        self._counts: dict[tuple[int, bytes], _Count] = {}
        self._departures = _Sample[Departure]()
        self._arrivals = _Sample[Arrival]()

    def add(self, block: BlockLoad) -> int:
        """Count a block's runs, and return the number of paths that were dropped for lack of space."""
        # Most runs of a block repeat a few call trees, so each tree is walked only once.
        trees = defaultdict[tuple[int, int, _Indices, _Indices], list[tuple[int, ...]]](list)
        received = Counter[tuple[int, int]]()
        received_gas = Counter[tuple[int, int]]()
        deployments = set(block.deployments)
        for index, run in enumerate(block.runs):
            if not (run.calls or run.sent or run.came) or index in deployments:
                continue
            source = _source_of(run, block.addresses)
            if run.calls:
                callers, callees, _, gas = zip(*run.calls, strict=True)
                trees[source, run.contract, callers, callees].append(gas)
            if run.sent:
                self._sample_departures(run, source, block.addresses)
            if run.came is not None and source >= 0:
                received[source, run.contract] += 1
                received_gas[source, run.contract] += run.gas
                self._sample_arrival(run, run.came, block.addresses)
        for (source, contract), count in received.items():
            self._count((source, block.addresses[contract]), count, received_gas[source, contract])
        for (source, contract, callers, callees), runs in trees.items():
            # The calls that Mover or Staking make do not depend on where a contract is.
            if not is_system_address(block.addresses[contract]):
                totals = [sum(column) for column in zip(*runs, strict=True)]
                calls = [(caller, called, len(runs), total) for caller, called, total in zip(callers, callees, totals, strict=True)]
                for path, total in _paths_of(contract, calls):
                    self._count(_cut(source, path, block.addresses), len(runs), total)
        return self._evict()

    def decay(self, share: float) -> None:
        """Multiply every count by `share`, and thin out the samples likewise."""
        counts = self._counts.items()
        self._counts = {key: _Count(calls * share, gas * share) for key, (calls, gas) in counts if calls * share >= _COUNT_MIN}
        self._departures.decay(share)
        self._arrivals.decay(share)

    def report(self, epochs: float) -> Paths:
        """Return the most frequent paths, with their counts divided by `epochs`, and the samples."""
        counts = dict(self._counts)
        frequent = nlargest(PATHS_REPORTED, counts, key=counts.__getitem__)
        counted = tuple([CallPath(*key, counts[key].calls / epochs, counts[key].gas / epochs) for key in frequent])
        return Paths(counted, self._departures.messages(), self._arrivals.messages())

    def _count(self, key: tuple[int, bytes], calls: int, gas: int) -> None:
        before = self._counts.get(key)
        self._counts[key] = _Count(calls, gas) if before is None else _Count(before.calls + calls, before.gas + gas)

    def _evict(self) -> int:
        counts = self._counts
        if len(counts) > PATHS_MAX:
            self._counts = {key: counts[key] for key in nlargest(PATHS_MAX // 2, counts, key=counts.__getitem__)}
        return len(counts) - len(self._counts)

    def _sample_departures(self, run: Run, source: int, addresses: Sequence[bytes]) -> None:
        for destination, nonce, kind, sender, _, _ in run.sent:
            if kind not in CALL_KINDS:
                continue
            rank = _rank(self._shard, destination, nonce)
            if rank < self._departures.limit:
                start, path = _cut(source, _path_to_sender(run, sender), addresses)
                self._departures.add(rank, Departure(destination, nonce, start, path, run.came[1] if run.came else 0))

    def _sample_arrival(self, run: Run, came: Delivered, addresses: Sequence[bytes]) -> None:
        source, nonce = came
        rank = _rank(source, self._shard, nonce)
        if rank < self._arrivals.limit:
            # Outer calls finish last.
            called = [addresses[step[1]] for step in run.calls[-CALLED_MAX:]]
            self._arrivals.add(rank, Arrival(source, nonce, addresses[run.contract] + b"".join(called)))


def _source_of(run: Run, addresses: Sequence[bytes]) -> int:
    if run.came is None:
        return USERS
    return UNKNOWN if is_system_address(addresses[run.sender]) else run.came[0]  # Inbox is the sender of callbacks.


def _cut(source: int, path: _Indices, addresses: Sequence[bytes]) -> tuple[int, bytes]:
    """Return the source and the concatenated addresses of a path, without the start of a path that is too long."""
    joined = b"".join([addresses[index] for index in path[-PATH_CONTRACTS_MAX:]])
    return UNKNOWN if len(path) > PATH_CONTRACTS_MAX else source, joined


def _paths_of(entry: int, calls: Sequence[CallStep]) -> Iterator[tuple[_Indices, int]]:
    """Yield the path and the gas of each pair of a run that started in the contract `entry`.

    A pair is listed when its first call ends. In reverse order, a call therefore usually follows the call that it is nested in.
    """
    known: dict[int, _Indices] = {entry: (entry,)}
    pending = [step for step in reversed(calls) if step[0] != step[1]]
    for _ in range(PATH_CONTRACTS_MAX):
        postponed = []
        for step in pending:
            caller, called, _, gas = step
            if caller not in known:
                postponed.append(step)
                continue
            path = (*known[caller], called)
            if called not in known[caller]:
                known[called] = path
            yield path, gas
        if len(postponed) in (0, len(pending)):
            return
        pending = postponed


def _path_to_sender(run: Run, sender: int) -> _Indices:
    """Return the path to the contract that sent a message. If it had several callers, the call with the most gas is taken to have sent."""
    if sender == run.sender:
        return ()
    paths = [(gas, path) for path, gas in _paths_of(run.contract, run.calls) if path[-1] == sender]
    return max(paths)[1] if paths else (sender,)
