"""What is measured on each network: transfers per second with limited nodes, and processor time at a given load."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from statistics import mean

import coincurve

from benchmarks.cluster import CHAIN_ID_BASE
from benchmarks.load.fleet import Fleet, make_lanes
from benchmarks.load.funding import fund
from benchmarks.load.run import POOL_SHARE, index_places, sending
from benchmarks.load.sending import Pace
from benchmarks.load.watching import Seen, Watch
from benchmarks.load.workload import Kind, Workload
from benchmarks.scaling.network import Running, Setup
from benchmarks.scaling.shares import Shares
from primitives.dev_accounts import FAUCET_ACCOUNT

SENDERS, CONNECTIONS, BATCH = 100, 4, 25
LOOK_SECONDS = 0.5
"""Between two questions for new blocks. Asking more often would use up the share of the node that answers."""
FULL_RAMP_BLOCKS, EQUAL_RAMP_BLOCKS = 5, 2
"""Block times before counting begins, at full and at equal load. By then a block holds what it can."""
FULL_LENGTH_FACTOR = 4
"""The full load is counted so many times as long. Overloaded nodes need up to three block times for a block, and its size varies widely."""
RATE_MAX = 6_000
"""Transfers per second that a shard takes at most, if its nodes have a whole processor each. More are not signed."""
WAITING_BLOCKS = 1.5
"""Block times for which transfers may wait, at the highest rate that is expected."""


@dataclass(frozen=True, slots=True)
class Plan:
    """How each network is measured."""

    share: float
    """Of one processor, for each node."""
    block_seconds: float
    seconds: float
    """Length of the measurement at the equal load."""
    equal_rate: float
    """Transfers per second of all shards together while processor time is compared."""


@dataclass(frozen=True, slots=True)
class Result:
    """The figures of one network. None where something was not measured."""

    setup: Setup
    per_second: float | None
    """Transfers in blocks, of all shards."""
    used_share: float | None
    """Of one processor, by the average node meanwhile."""
    node_seconds: float
    """Processor time of the average node at the equal load."""
    mined_at_equal_load: float
    """Transfers per second in blocks at the equal load: less than was sent means that the nodes could not keep up."""

    def __str__(self) -> str:
        equal = f"{self.node_seconds:.2f} s of processor time per node at {self.mined_at_equal_load:.0f} transfers per second"
        if self.per_second is None:
            return equal
        return f"{equal}; {self.per_second:,.0f} per second at full load, with {self.used_share:.1%} of a processor per node"


def rate_of(shards: Sequence[Seen], begin: float, end: float) -> float:
    """Transfers per second in the blocks of all shards. Counts whole block times between two moments, shard by shard."""
    rate = 0.0
    for seen in shards:
        blocks = [block for block in seen.blocks if begin <= block.at < end]
        if len(blocks) > 1 and blocks[-1].at > blocks[0].at:
            rate += sum(len(block.ours) for block in blocks[1:]) / (blocks[-1].at - blocks[0].at)
    return rate


def measure(network: Running, shares: Shares | None, plan: Plan) -> Result:
    """Measures one network; without `shares` only its processor time at the equal load."""
    # The equal load comes first. The full load leaves transfers in the pools, whose processor time would count for it.
    lanes = CONNECTIONS * network.setup.shards
    mined, equal = _load(network, plan, EQUAL_RAMP_BLOCKS, plan.equal_rate, Pace(POOL_SHARE // CONNECTIONS, plan.equal_rate / lanes))
    per_second = used = None
    if shares is not None:
        shares.apply(network.groups())
        rate_max = RATE_MAX * plan.share
        waiting = min(POOL_SHARE, int(rate_max * plan.block_seconds * WAITING_BLOCKS))
        full = replace(plan, seconds=FULL_LENGTH_FACTOR * plan.seconds)
        per_second, seconds = _load(network, full, FULL_RAMP_BLOCKS, rate_max * network.setup.shards, Pace(waiting // CONNECTIONS))
        used = seconds / full.seconds
        shares.lift()
    return Result(network.setup, per_second, used, equal, mined)


def _load(network: Running, plan: Plan, ramp_blocks: int, per_second: float, pace: Pace) -> tuple[float, float]:
    """Sends so many transfers per second at most. Returns those in blocks, and the processor time of the average node."""
    ramp_seconds = ramp_blocks * plan.block_seconds
    with _sending(network, int(per_second * (ramp_seconds + plan.seconds)), pace) as watches:
        time.sleep(ramp_seconds)
        begin, before = time.monotonic(), network.processor_seconds()
        time.sleep(plan.seconds)
        end, after = time.monotonic(), network.processor_seconds()
        for watch in watches:
            if watch.error is not None:
                raise watch.error
        mined = rate_of([watch.seen for watch in watches], begin, end)
    return mined, mean(last - first for first, last in zip(before, after, strict=True)) * plan.seconds / (end - begin)


@contextmanager
def _sending(network: Running, count: int, pace: Pace) -> Iterator[list[Watch]]:
    shards = network.setup.shards
    workload = Workload(Kind.TRANSFER, count, shards, SENDERS, 0, CHAIN_ID_BASE, secrets.token_bytes(16))
    batch = BATCH if pace.per_second is None else max(1, min(BATCH, int(pace.per_second)))
    with Fleet.signing(workload, make_lanes(shards, CONNECTIONS), batch) as fleet:
        places = index_places(fleet.hashes(lambda _: None))
        fund(workload, network.target, coincurve.PrivateKey(bytes.fromhex(FAUCET_ACCOUNT.key[2:])))
        with sending(fleet, network.target, places, pace, LOOK_SECONDS) as watches:
            yield watches
            fleet.stop()
