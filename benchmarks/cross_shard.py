"""Measures throughput and its bottleneck by number of shards and by percentage of cross-shard transfers.

Each transfer counts once: a local one when it is mined, and a cross-shard one when it is credited at its destination.
"""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace

import click

from benchmarks.cluster import BLOCK_SECONDS, CHAIN_ID_BASE, BenchmarkNetwork, running_cluster, wait_until
from benchmarks.limits import BlockContents, UsageReading, bottleneck, costs_between, outbox_warning, uses
from benchmarks.load.fleet import Fleet, make_lanes
from benchmarks.load.networks import target_of
from benchmarks.load.receipts import read_receipts
from benchmarks.load.run import index_places, loading
from benchmarks.load.sending import Pace
from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.load.workload import Action, Kind, Workload
from benchmarks.statistics import Figure, percentile
from primitives.errors import UserError
from primitives.genesis import parse_genesis
from primitives.settings.message_limit import SendingLimit
from shardnet.client.api.accounts import get_supply
from shardnet.client.api.network import get_network
from shardnet.cluster.layout import Layout, Options

SHARDS = (1, 2, 4)
UNIFORM = "uniform"
SHARES = ("0", "10", "50", UNIFORM)
"""Percentages of cross-shard transfers to measure. `uniform` sends equally to all shards, including the sender's own."""
SECONDS = 20.0
RAMP_SECONDS = 5.0
"""Warm-up time before counting starts, long enough for credits to arrive steadily."""
SENDERS = 100
BATCH = 50
PACED_BATCH = 5
PENDING_MAX = 3_000
"""Maximum number of sent but unmined transactions per shard."""
RATE_MAX = PENDING_MAX / BLOCK_SECONDS
"""Transfers per shard and second that the client can offer. That many are signed in advance."""
SETTLE_SECONDS = 20.0
"""Time allowed after the last rate-limited transfer for all credits to arrive."""
DRAIN_TIMEOUT_SECONDS = 240.0
"""Time allowed after a measurement for the remaining transfers to complete."""
CAPACITY_PERCENT_MIN = 40
PACED_PERCENT = 70


def cells(shards: Iterable[int], shares: Iterable[str]) -> list[tuple[int, str]]:
    """Return the (shard count, cross-shard percentage) pairs to measure. With one shard, only the percentage "0" is included."""
    return [(number, share) for number in shards for share in shares if number > 1 or share == "0"]


def percent_of(share: str, shards: int) -> int:
    """Return the percentage of transfers that go to another shard. `share` is that percentage, or "uniform" for equal traffic to all."""
    return 100 * (shards - 1) // shards if share == UNIFORM else int(share)


def block_contents(shards: Sequence[ShardObservations], crossing: Collection[str], begin: float, end: float) -> list[BlockContents]:
    """Summarize each block seen between the times `begin` and `end`. `crossing` holds the hashes of the cross-shard transfers."""
    return [_contents_of(block, crossing) for seen in shards for block in seen.blocks if begin <= block.at < end]


def _contents_of(block: ObservedBlock, crossing: Collection[str]) -> BlockContents:
    sent = sum(name in crossing for name in block.ours)
    return BlockContents(block.gas_used, len(block.ours) - sent, sent, len(block.others))


def crossing_times(shards: Sequence[ShardObservations], deliveries: Mapping[str, str]) -> list[float]:
    """Return the seconds from inclusion to credit for each cross-shard transfer that has arrived."""
    included = {name: block.at for seen in shards for block in seen.blocks for name in block.ours}
    credited = {name: block.at for seen in shards for block in seen.blocks for name in block.others}
    return [credited[delivery] - included[name] for delivery, name in deliveries.items() if delivery in credited]


@contextmanager
def _loading(
    cluster: BenchmarkNetwork, share: str, count: int, batch: int, pace: Pace
) -> Iterator[tuple[list[ShardObservations], set[str]]]:
    """Send `count` transfers on each shard. Yield each shard's observed blocks, and the hashes of the cross-shard transfers."""
    percent = percent_of(share, cluster.shards)
    workload = Workload(
        kind=Kind.TRANSFER,
        transactions=count * cluster.shards,
        shards=cluster.shards,
        senders=SENDERS,
        cross_percent=percent,
        chain_id=CHAIN_ID_BASE,
        seed=secrets.token_bytes(16),
    )
    with closing(Fleet(workload, make_lanes(cluster.shards, 1), batch)) as fleet:
        hashes = fleet.hashes(lambda _: None)
        crossing = {
            name
            for shard, names in enumerate(hashes)
            for name, planned in zip(names, workload.planned(shard), strict=True)
            if planned.action is Action.CROSSING
        }
        with loading(fleet, target_of(cluster), index_places(hashes), pace) as shards:
            yield shards, crossing


def _throughput(cluster: BenchmarkNetwork, share: str, seconds: float) -> tuple[float, str]:
    """Return the transfers per second under full load, and a description of the bottleneck."""
    count = int((seconds + RAMP_SECONDS) * RATE_MAX)
    with _loading(cluster, share, count, BATCH, Pace(PENDING_MAX)) as (shards, crossing):
        time.sleep(RAMP_SECONDS)
        before = UsageReading.now(cluster)
        time.sleep(seconds)
        after = UsageReading.now(cluster)
    inside = block_contents(shards, crossing, before.at, after.at)
    costs = costs_between(before, after, cluster.shards)
    parameters = parse_genesis(Layout(cluster.folder).genesis.read_text()).parameters
    rate = sum(contents.local + contents.credited for contents in inside) / costs.seconds
    name, used = bottleneck(uses(inside, costs, parameters, os.cpu_count() or 1) | {"client": rate / cluster.shards / RATE_MAX})
    limit = SendingLimit.chosen(cluster.options.rules, cluster.options.messages_per_block)
    if warning := outbox_warning(max((contents.sent for contents in inside), default=0), limit):
        click.echo(f"warning: {warning}", err=True)
    return rate, f"{name} {used * 100:.0f} %; views lost: {costs.views_lost * 100:.0f} %"


def _drain(cluster: BenchmarkNetwork) -> None:
    """Wait until all transaction pools are empty and no message is in flight."""
    rpc = cluster.rpc(0)

    def is_empty() -> bool:
        pending = sum(shard.pool.pending for shard in get_network(rpc).shards if shard.pool is not None)
        return not get_supply(rpc).in_flight and pending == 0

    wait_until(is_empty, DRAIN_TIMEOUT_SECONDS)


def _paced(cluster: BenchmarkNetwork, rate: float, seconds: float) -> list[Figure]:
    """Measure cross-shard latency while sending `rate` transfers per second, half of them to another shard."""
    count = int(rate * seconds / cluster.shards)
    with _loading(cluster, "50", count, PACED_BATCH, Pace(PENDING_MAX, rate / cluster.shards)) as (shards, crossing):
        end = time.monotonic() + seconds + SETTLE_SECONDS
        while sum(len(block.others) for seen in shards for block in seen.blocks) < len(crossing) and time.monotonic() < end:
            time.sleep(0.2)
    times = [taken / BLOCK_SECONDS for taken in crossing_times(shards, read_receipts(shards).deliveries)]
    if not times:
        raise UserError(f"no transfer reached another shard within {seconds + SETTLE_SECONDS:g} s: stop other work, or raise --seconds")
    label = f"inclusion to credit at {PACED_PERCENT} % of that, {rate:.0f}/s ({len(times)} of {len(crossing)} arrived)"
    return [
        Figure("cross-shard", f"{label}, p50", percentile(times, 0.5), "block times", 3.0),
        Figure("cross-shard", f"{label}, p95", percentile(times, 0.95), "block times", 5.0),
    ]


def measure_matrix(shards: Sequence[int], shares: Sequence[str], seconds: float, options: Options) -> list[Figure]:
    """Measure throughput for every shard count and share. On two shards, also compare 50 % cross-shard traffic with none."""
    figures = []
    rates = {}
    for number in dict.fromkeys(shards):
        with running_cluster(replace(options, shards=number)) as cluster:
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
        figures.append(Figure("cross-shard", "2 shards: half crossing, of local alone", ratio, "%", CAPACITY_PERCENT_MIN, at_least=True))
    return figures
