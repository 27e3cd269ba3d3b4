"""Throughput by the number of shards and by the share of transfers that cross them, and what limits it.

Each transfer counts once: a local one when it is in a block, one to another shard when it is credited there.
"""

from __future__ import annotations

import os
import secrets
import tempfile
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

import click
import coincurve

from benchmarks.cluster import BLOCK_SECONDS, CHAIN_ID_BASE, Cluster, wait_until
from benchmarks.limits import Filling, Moment, bottleneck, costs_between, uses
from benchmarks.load.fleet import Fleet, make_lanes
from benchmarks.load.funding import fund
from benchmarks.load.networks import target_of
from benchmarks.load.receipts import read_receipts
from benchmarks.load.run import index_places, sending
from benchmarks.load.sending import Pace
from benchmarks.load.watching import Seen, SeenBlock
from benchmarks.load.workload import Action, Kind, Workload
from benchmarks.statistics import Figure, percentile
from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import UserError
from primitives.parameters import Parameters

SHARDS = (1, 2, 4)
UNIFORM = "uniform"
SHARES = ("0", "10", "50", UNIFORM)
"""Percent of the transfers that go to another shard. Uniform: as many to each shard, the own one included."""
SECONDS = 20.0
RAMP_SECONDS = 5.0
"""Before counting begins. By then credits arrive steadily."""
SENDERS, BATCH, PACED_BATCH = 100, 50, 5
WAITING_MAX = 3_000
"""Transactions of a shard that are sent and in no block yet."""
SIGNED_PER_SECOND = 1_500
"""Transfers signed for each shard and second. The default gas limit has room for 1,428 of them."""
SETTLE_SECONDS = 20.0
"""After the last paced transfer, until all credits have to be there."""
DRAIN_SECONDS_MAX = 240.0
"""For the transfers that still waited when a measurement ended."""
CAPACITY_PERCENT_LEAST, PACED_PERCENT = 40, 70


def cells(shards: Iterable[int], shares: Iterable[str]) -> list[tuple[int, str]]:
    """The combinations that are measured. Nothing can cross on one shard."""
    return [(number, share) for number in shards for share in shares if number > 1 or share == "0"]


def percent_of(share: str, shards: int) -> int:
    """Percent of the transfers that cross."""
    return 100 * (shards - 1) // shards if share == UNIFORM else int(share)


def fillings(shards: Sequence[Seen], crossing: Collection[str], begin: float, end: float) -> list[Filling]:
    """What the blocks hold that were seen between two moments."""
    return [_filling(block, crossing) for seen in shards for block in seen.blocks if begin <= block.at < end]


def _filling(block: SeenBlock, crossing: Collection[str]) -> Filling:
    sent = sum(name in crossing for name in block.ours)
    return Filling(block.gas_used, len(block.ours) - sent, sent, len(block.others))


def crossing_times(shards: Sequence[Seen], deliveries: Mapping[str, str]) -> list[float]:
    """Seconds from the block that includes a transfer to another shard to the block that credits it, for those that arrived."""
    included = {name: block.at for seen in shards for block in seen.blocks for name in block.ours}
    credited = {name: block.at for seen in shards for block in seen.blocks for name in block.others}
    return [credited[delivery] - included[name] for delivery, name in deliveries.items() if delivery in credited]


@contextmanager
def _loading(cluster: Cluster, share: str, count: int, batch: int, pace: Pace) -> Iterator[tuple[Fleet, list[Seen], set[str]]]:
    """Sends `count` transfers on each shard. Gives what is seen of the shards, and the hashes of the transfers that cross."""
    percent = percent_of(share, cluster.shards)
    workload = Workload(Kind.TRANSFER, count * cluster.shards, cluster.shards, SENDERS, percent, CHAIN_ID_BASE, secrets.token_bytes(16))
    with Fleet.signing(workload, make_lanes(cluster.shards, 1), batch) as fleet:
        hashes = fleet.hashes(lambda _: None)
        crossing = {
            name
            for shard, names in enumerate(hashes)
            for name, planned in zip(names, workload.planned(shard), strict=True) if planned.action is Action.CROSSING
        }  # fmt: skip
        target = target_of(cluster)
        fund(workload, target, coincurve.PrivateKey(bytes.fromhex(FAUCET_ACCOUNT.key[2:])))
        with sending(fleet, target, index_places(hashes), pace) as watches:
            yield fleet, [watch.seen for watch in watches], crossing
            for watch in watches:
                if watch.error is not None:
                    raise watch.error


def _throughput(cluster: Cluster, share: str, seconds: float) -> tuple[float, str]:
    """Transfers per second, and what limits them in words."""
    count = int((seconds + RAMP_SECONDS) * SIGNED_PER_SECOND)
    with _loading(cluster, share, count, BATCH, Pace(WAITING_MAX)) as (fleet, shards, crossing):
        time.sleep(RAMP_SECONDS)
        before = Moment.now(cluster)
        time.sleep(seconds)
        after = Moment.now(cluster)
        fleet.stop()
    inside = fillings(shards, crossing, before.at, after.at)
    costs, parameters = costs_between(before, after, cluster.shards), Parameters(shard_count=cluster.shards)
    name, used = bottleneck(uses(inside, costs, parameters, os.cpu_count() or 1))
    rate = sum(filling.local + filling.credited for filling in inside) / costs.seconds
    return rate, f"{name} {used * 100:.0f} %; views lost: {costs.views_lost * 100:.0f} %"


def _drain(cluster: Cluster) -> None:
    """Waits until every pool is empty and nothing is in flight."""
    rpc = cluster.rpc(0)

    def is_empty() -> bool:
        entries = rpc.call("shard_getNetwork")["shards"]
        return not rpc.call("shard_getSupply")["inFlight"] and all(int(entry["pool"]["pending"], 16) == 0 for entry in entries)

    wait_until(is_empty, DRAIN_SECONDS_MAX)


def _paced(cluster: Cluster, rate: float, seconds: float) -> list[Figure]:
    """Times of crossings while `rate` transfers per second are sent, half of them to another shard."""
    count = int(rate * seconds / cluster.shards)
    with _loading(cluster, "50", count, PACED_BATCH, Pace(WAITING_MAX, rate / cluster.shards)) as (fleet, shards, crossing):
        end = time.monotonic() + seconds + SETTLE_SECONDS
        while sum(len(block.others) for seen in shards for block in seen.blocks) < len(crossing) and time.monotonic() < end:
            time.sleep(0.2)
        fleet.stop()
        times = [taken / BLOCK_SECONDS for taken in crossing_times(shards, read_receipts(shards).deliveries)]
    if not times:
        raise UserError(f"no transfer reached another shard within {seconds + SETTLE_SECONDS:g} s: stop other work, or raise --seconds")
    told = f"inclusion to credit at {PACED_PERCENT} % of that, {rate:.0f}/s ({len(times)} of {len(crossing)} arrived)"
    return [
        Figure("cross-shard", f"{told}, p50", percentile(times, 0.5), "block times", 3.0),
        Figure("cross-shard", f"{told}, p95", percentile(times, 0.95), "block times", 5.0),
    ]


def measure_matrix(shards: Sequence[int], shares: Sequence[str], seconds: float) -> list[Figure]:
    """Measures every combination, with a network for each number of shards. On two shards it also compares half crossing with none."""
    figures, rates = [], {}
    for number in dict.fromkeys(shards):
        with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
            cluster = Cluster.make(Path(folder), number)
            with cluster.running():
                for _, share in cells([number], shares):
                    rate, limit = _throughput(cluster, share, seconds)
                    rates[number, share] = rate
                    crossing = "any shard" if share == UNIFORM else f"{share} % crossing"
                    figures.append(Figure("cross-shard", f"{number} shards, {crossing}; most used: {limit}", rate, "1/s"))
                    click.echo(f"  {figures[-1].name}: {rate:.1f}/s", err=True)
                    _drain(cluster)
                if number == 2 and rates.get((2, "50")):
                    figures += _paced(cluster, rates[2, "50"] * PACED_PERCENT / 100, seconds)
    if rates.get((2, "0")) and (2, "50") in rates:
        ratio = rates[2, "50"] / rates[2, "0"] * 100
        figures.append(Figure("cross-shard", "2 shards: half crossing, of local alone", ratio, "%", CAPACITY_PERCENT_LEAST, at_least=True))
    return figures
