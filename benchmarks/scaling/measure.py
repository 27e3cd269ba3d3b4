"""Measures networks: CPU time at a fixed load and without load, and throughput with CPU-limited nodes."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from itertools import pairwise
from statistics import mean

from benchmarks.cluster import CHAIN_ID_BASE
from benchmarks.load.fleet import Fleet, make_lanes
from benchmarks.load.run import POOL_SHARE, fund_from_faucet, index_places, loading
from benchmarks.load.sending import Pace
from benchmarks.load.watching import ShardObservations
from benchmarks.load.workload import Kind, Workload
from benchmarks.scaling.network import RunningNetwork, Setup
from benchmarks.scaling.shares import Shares
from primitives.rules import NEWEST

SENDERS = 100
CONNECTIONS = 4
BATCH = 25
WATCH_POLL_SECONDS = 0.5
"""Interval between polls for new blocks. Polling more often would use up the CPU share of the polled node."""
FULL_RAMP_BLOCKS = 3
"""Warm-up at full load before counting starts, in block times. By then block sizes are steady."""
EQUAL_RAMP_BLOCKS = 2
"""Warm-up at the comparison load before counting starts, in block times. By then block sizes are steady."""
FULL_LENGTH_FACTOR = 4
"""Factor by which the full-load measurement is longer. Saturated nodes need up to two block times per block."""
SETTLE_BLOCKS = 1
"""Time from the last funding transfer until the chains are idle, in block times."""
IDLE_BLOCKS = 4
"""Duration of the measurement without load, in block times."""

_Load = AbstractContextManager[list[ShardObservations]]
"""A signed and funded load, which is sent during a `with` block."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The settings used to measure every network of the scaling benchmark."""

    share: float
    """Fraction of one CPU that each node gets."""
    block_seconds: float
    seconds: float
    """Duration of the CPU time measurement at the comparison load."""
    equal_rate: float
    """The comparison load: total transfers per second sent to every network while CPU time is measured."""
    backlog: int
    """Pending transfers per shard at full load. This bounds the size of blocks, which makes them regular and frequent."""
    cross_percent: int = 0
    """Percentage of the transfers that go to another shard."""
    rules: int = NEWEST
    """The protocol version of the networks."""
    messages_per_block: int | None = None

    def cross_percent_of(self, shards: int) -> int:
        """Return the percentage of transfers that cross in a network with this number of shards."""
        return self.cross_percent if shards > 1 else 0


@dataclass(frozen=True, slots=True)
class Result:
    """The scaling measurements of one network. A field is None if it was not measured."""

    setup: Setup
    per_second: float | None
    """Transfers completed per second on all shards at full load."""
    used_share: float | None
    """Fraction of one CPU that the average node used at full load."""
    node_seconds: float
    """CPU seconds of the average node at the comparison load."""
    mined_at_equal_load: float
    """Transfers mined per second at the comparison load. A value below the sending rate means that the nodes fell behind."""
    halves: tuple[float, ...] = ()
    """`per_second` in the first and in the second half of the measurement. They show how steady it is."""
    idle_share: float | None = None
    """Fraction of one CPU that the average node used for empty blocks, at the same block time and CPU limit."""
    longest_gap_seconds: float | None = None
    """The longest time without a block on any shard at full load."""

    def __str__(self) -> str:
        equal = f"{self.node_seconds:.2f} s of processor time per node at {self.mined_at_equal_load:.0f} transfers per second"
        if self.per_second is None:
            return equal
        full = f"{self.per_second:,.0f} per second at full load (halves: {' and '.join(f'{rate:,.0f}' for rate in self.halves)})"
        return f"{equal}; {full}, with {self.used_share:.1%} of a processor per node"


@dataclass(frozen=True, slots=True)
class _Window:
    """The observations of one network under load, and the period of the measurement on the monotonic clock."""

    shards: Sequence[ShardObservations]
    begin: float
    end: float
    used_share: float


def rate_of(shards: Sequence[ShardObservations], begin: float, end: float, cross_percent: int = 0) -> float:
    """Return the transfers completed per second on all shards, counting only whole block intervals between `begin` and `end`.

    The `cross_percent` that cross count when they are credited. So a reverted or undelivered transfer adds nothing.
    """
    rate = 0.0
    for seen in shards:
        blocks = [block for block in seen.blocks if begin <= block.at < end]
        if len(blocks) > 1 and blocks[-1].at > blocks[0].at:
            local = sum(len(block.ours) for block in blocks[1:]) * (1 - cross_percent / 100)
            credited = sum(len(block.others) for block in blocks[1:]) if cross_percent else 0
            rate += (local + credited) / (blocks[-1].at - blocks[0].at)
    return rate


def longest_gap(shards: Sequence[ShardObservations], begin: float, end: float) -> float:
    """Return the most seconds that a shard had no block. This includes a stall at `begin` or `end`, which `rate_of` leaves out."""
    times = [[begin, *(block.at for block in seen.blocks if begin <= block.at < end), end] for seen in shards]
    return max(later - earlier for each in times for earlier, later in pairwise(each))


def measure(networks: Sequence[RunningNetwork], shares: Shares | None, plan: Plan) -> list[Result]:
    """Measure the networks' CPU time at `plan.equal_rate`. If `shares` is given, then limit each node's CPU and measure peak throughput."""
    # Measure CPU time first: the full load leaves transfers in the pools, which would inflate it.
    lane_rates = [plan.equal_rate / CONNECTIONS / network.setup.shards for network in networks]
    paces = [(plan.equal_rate, Pace(POOL_SHARE // CONNECTIONS, rate)) for rate in lane_rates]
    with _prepared(networks, plan, EQUAL_RAMP_BLOCKS, paces) as loads:
        equal = _load(networks, plan, EQUAL_RAMP_BLOCKS, loads)
    results = [
        Result(network.setup, None, None, window.used_share * plan.seconds, rate_of(window.shards, window.begin, window.end))
        for network, window in zip(networks, equal, strict=True)
    ]
    if shares is None:
        return results
    longer = replace(plan, seconds=FULL_LENGTH_FACTOR * plan.seconds)
    paces = [(plan.backlog / plan.block_seconds * each.setup.shards, Pace(plan.backlog // CONNECTIONS)) for each in networks]
    with _prepared(networks, longer, FULL_RAMP_BLOCKS, paces) as loads:
        time.sleep(SETTLE_BLOCKS * plan.block_seconds)
        try:
            shares.apply([group for network in networks for group in network.groups()])
            idle = _used_shares(networks, IDLE_BLOCKS * plan.block_seconds)
            full = _load(networks, longer, FULL_RAMP_BLOCKS, loads)
        finally:
            shares.lift()  # Limited nodes are slow to stop.
    return [_with_full_load(*each, plan) for each in zip(results, full, idle, strict=True)]


def _with_full_load(result: Result, window: _Window, idle_share: float, plan: Plan) -> Result:
    cross_percent = plan.cross_percent_of(result.setup.shards)
    middle = (window.begin + window.end) / 2
    return replace(
        result,
        per_second=rate_of(window.shards, window.begin, window.end, cross_percent),
        used_share=window.used_share,
        halves=tuple(rate_of(window.shards, *half, cross_percent) for half in ((window.begin, middle), (middle, window.end))),
        idle_share=idle_share,
        longest_gap_seconds=longest_gap(window.shards, window.begin, window.end),
    )


def _used_shares(networks: Sequence[RunningNetwork], seconds: float) -> list[float]:
    """Return the fraction of one CPU that each network's average node uses in the next `seconds`."""
    begin = time.monotonic()
    before = [mean(network.processor_seconds()) for network in networks]
    time.sleep(max(0.0, begin + seconds - time.monotonic()))
    elapsed = time.monotonic() - begin
    return [(mean(network.processor_seconds()) - first) / elapsed for network, first in zip(networks, before, strict=True)]


@contextmanager
def _prepared(
    networks: Sequence[RunningNetwork], plan: Plan, ramp_blocks: int, paces: Sequence[tuple[float, Pace]]
) -> Iterator[list[_Load]]:
    """Sign and fund a load for each network, and yield the loads. `paces` has each one's (maximum rate, `Pace`)."""
    ramp_seconds = ramp_blocks * plan.block_seconds
    with ExitStack() as stack:
        fleets = []
        for network, (per_second, pace) in zip(networks, paces, strict=True):
            count = int(per_second * (ramp_seconds + plan.seconds + plan.block_seconds))
            shards = network.setup.shards
            workload = Workload(
                kind=Kind.TRANSFER,
                transactions=count,
                shards=shards,
                senders=SENDERS,
                cross_percent=plan.cross_percent_of(shards),
                chain_id=CHAIN_ID_BASE,
                seed=secrets.token_bytes(16),
            )
            batch = BATCH if pace.per_second is None else max(1, min(BATCH, int(pace.per_second)))
            fleet = stack.enter_context(closing(Fleet(workload, make_lanes(shards, CONNECTIONS), batch)))
            fleets.append((fleet, network.target, index_places(fleet.hashes(lambda _: None)), pace))
            fund_from_faucet(fleet, network.target)
        yield [loading(*each, WATCH_POLL_SECONDS, is_funded=True) for each in fleets]


def _load(networks: Sequence[RunningNetwork], plan: Plan, ramp_blocks: int, loads: Sequence[_Load]) -> list[_Window]:
    """Send the loads to all networks at once, and return each network's observations. Counting starts after `ramp_blocks` blocks."""
    with ExitStack() as stack:
        seen = [stack.enter_context(load) for load in loads]
        time.sleep(ramp_blocks * plan.block_seconds)
        begin = time.monotonic()
        used = _used_shares(networks, plan.seconds)
        end = time.monotonic()
    return [_Window(observed, begin, end, share) for observed, share in zip(seen, used, strict=True)]
