"""Sends a burst of transfers to a network with small blocks, and measures throughput, waiting time and base fee.

A burst fills the blocks of every network, and still ends. So each transfer has a waiting time, and the base fee has a peak. A steady
demand above every network's capacity would raise all base fees alike.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Sequence
from contextlib import closing
from dataclasses import asdict, dataclass
from statistics import mean

from benchmarks.load.fleet import Fleet, make_lanes
from benchmarks.load.networks import fresh_shardnet
from benchmarks.load.run import STALL_TIMEOUT_SECONDS, default_pace, fund_from_faucet, index_places, loading
from benchmarks.load.watching import CALL_TIMEOUT_SECONDS, ObservedBlock, ShardObservations
from benchmarks.load.workload import Action, Kind, Workload
from benchmarks.statistics import percentile
from primitives.errors import UserError
from shardnet.client.format import counted
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options

BLOCK_TRANSFERS = 50
GAS_LIMIT = BLOCK_TRANSFERS * Action.TRANSFER.value
SENDERS = 20
"""Senders per shard. The transfers that fund them fit in one block."""
POLL_SECONDS = 0.2
CAPACITY_USED_MIN = 0.85
"""Fraction of its capacity that a network must mine to count as bound by gas. Even idle nodes slightly exceed the block time."""
START_BLOCKS_MAX = 2
"""Block times within which every shard must start to mine the burst. A later start inflates the waiting time."""
REMEDY = "close other programs, raise --block-time or lower --nodes"


@dataclass(frozen=True, slots=True)
class Demand:
    """The settings that all networks of the demand benchmark share."""

    transactions: int
    """Number of transfers, divided evenly among the shards."""
    nodes: int
    block_seconds: float


@dataclass(frozen=True, slots=True)
class Served:
    """The results of one network under the burst."""

    shards: int
    transfers_per_second: float
    capacity_per_second: float
    """The throughput if every block is full and on time."""
    full_block_share: float
    start_blocks: float
    """Block times from the start of the burst until every shard has mined a part of it."""
    wait_mean_seconds: float
    """Mean time from the start of the burst until a transfer is in a block."""
    wait_p95_seconds: float
    base_fee_factor: float
    """A shard's highest base fee divided by its base fee at the start of the burst, averaged over the shards."""
    processors_used: float
    """CPU seconds per second of all nodes together."""

    @property
    def warning(self) -> str | None:
        """The cause and the remedy if the gas limit did not bound this network, else None."""
        used = self.transfers_per_second / self.capacity_per_second
        if self.full_block_share < CAPACITY_USED_MIN:
            cause = f"only {self.full_block_share:.0%} of the blocks were full"
        elif used < CAPACITY_USED_MIN:
            cause = f"late blocks reduced throughput to {used:.0%} of what the gas limit allows"
        elif self.start_blocks > START_BLOCKS_MAX:
            cause = f"the first transfers waited {self.start_blocks:.1f} block times"
        else:
            return None
        return f"with {counted(self.shards, 'shards')}, {cause}: {REMEDY}"

    def as_json(self) -> dict[str, object]:
        return {name: round(value, 3) for name, value in asdict(self).items()} | {"is_bound_by_gas": self.warning is None}


def serve(demand: Demand, shards: int) -> Served:
    """Start a network, send the burst, and return the results once all of it is mined. Raise `UserError` if mining stalls."""
    block_time_ms = round(demand.block_seconds * 1000)
    options = Options(
        nodes=demand.nodes,
        shards=shards,
        committees="everyone",
        gas_limit=GAS_LIMIT,
        block_time_ms=block_time_ms,
        idle_block_time_ms=max(block_time_ms, Options().idle_block_time_ms),
    )
    workload = Workload(
        kind=Kind.TRANSFER,
        transactions=demand.transactions,
        shards=shards,
        senders=SENDERS,
        cross_percent=0,
        chain_id=options.chain_id_base,
        seed=secrets.token_bytes(16),
    )
    with closing(Fleet(workload, make_lanes(shards, 1), BLOCK_TRANSFERS)) as fleet, fresh_shardnet(options) as target:
        places = index_places(fleet.hashes(lambda _: None))
        fund_from_faucet(fleet, target)
        cpu_before = target.cpu_seconds() or 0.0
        with loading(fleet, target, places, default_pace(fleet), POLL_SECONDS, is_funded=True) as seen:
            started = time.monotonic()
            mined = _wait_until_mined(seen, demand.transactions)
        if mined < demand.transactions:
            raise UserError(f"the network stalled after {mined:,} of {demand.transactions:,} transfers: {REMEDY}")
        processors = ((target.cpu_seconds() or 0.0) - cpu_before) / (time.monotonic() - started)
        return summarize(demand, seen, [_base_fees(shard) for shard in seen], started, processors)


def summarize(
    demand: Demand, shards: Sequence[ShardObservations], base_fees: Sequence[Sequence[int]], started: float, processors: float
) -> Served:
    """Return the results of a burst that began at `started`. `base_fees` has each shard's base fees during the burst.

    Throughput and fullness leave out a shard's first and last block, which can be partly filled on any machine.
    """
    bursts = [_burst_blocks(shard) for shard in shards]
    waits = [block.at - started for blocks in bursts for block in blocks for _ in block.ours]
    rates = [sum(len(block.ours) for block in blocks[1:-1]) / max(blocks[-2].at - blocks[0].at, POLL_SECONDS) for blocks in bursts]
    return Served(
        shards=len(shards),
        transfers_per_second=sum(rates),
        capacity_per_second=len(shards) * BLOCK_TRANSFERS / demand.block_seconds,
        full_block_share=mean(float(block.gas_used == GAS_LIMIT) for blocks in bursts for block in blocks[1:-1]),
        start_blocks=(max(blocks[0].at for blocks in bursts) - started) / demand.block_seconds,
        wait_mean_seconds=mean(waits),
        wait_p95_seconds=percentile(waits, 0.95),
        base_fee_factor=mean(max(fees) / fees[0] for fees in base_fees),
        processors_used=processors,
    )


def _burst_blocks(shard: ShardObservations) -> list[ObservedBlock]:
    """Return a shard's blocks from the first to the last that has transfers of the burst."""
    loaded = [place for place, block in enumerate(shard.blocks) if block.ours]
    return shard.blocks[loaded[0] : loaded[-1] + 1]


def _base_fees(shard: ShardObservations) -> list[int]:
    with closing(Client(shard.url, CALL_TIMEOUT_SECONDS)) as client:
        blocks = client.batch([("eth_getBlockByNumber", (hex(block.number), False)) for block in _burst_blocks(shard)])
    return [int(block["baseFeePerGas"], 16) for block in blocks]


def _wait_until_mined(shards: Sequence[ShardObservations], transactions: int) -> int:
    """Wait until all transfers are mined or mining stalls. Return the number mined."""
    started = time.monotonic()
    while True:
        loaded = [block for shard in shards for block in shard.blocks if block.ours]
        mined = sum(len(block.ours) for block in loaded)
        if mined >= transactions or time.monotonic() > max((block.at for block in loaded), default=started) + STALL_TIMEOUT_SECONDS:
            return mined
        time.sleep(POLL_SECONDS)
