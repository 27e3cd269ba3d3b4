"""Computes the results of a load run from the sent transactions and the observed blocks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, fields

from benchmarks.load.receipts import Receipts
from benchmarks.load.sending import Sent
from benchmarks.load.tenths import Stretch, Tenth, Tenths
from benchmarks.load.watching import ObservedBlock, Position, ShardObservations
from benchmarks.load.workload import Workload
from benchmarks.statistics import percentile


@dataclass(frozen=True, slots=True)
class Outcome:
    """The results of a load run. Latencies are measured from sending, and are None if there are no samples."""

    mined_per_second: float
    """Successful transactions per second, from the first one sent to the last one mined."""
    steady_per_second: float
    """Successful transactions per second without the last block, which is only partly filled. Comparisons use this rate.

    If the tenths were sent apart, it covers the eight tenths between them.
    """
    transactions: int
    mined_transactions: int
    """Number of transactions that were mined and succeeded."""
    failed_transactions: int
    """Number of transactions that were mined but reverted."""
    refused_transactions: int
    """Number of transactions that the network rejected or that could not be sent."""
    lost_transactions: int
    """Number of transactions that were accepted but still unmined when progress stopped."""
    seconds_to_last_mined: float
    latest_p50_seconds: float | None
    latest_p95_seconds: float | None
    finalized_p50_seconds: float | None
    finalized_p95_seconds: float | None
    crossing_transactions: int
    """Number of cross-shard transactions that were mined on their source shard."""
    credited_transactions: int
    credited_p50_seconds: float | None
    credited_p95_seconds: float | None
    blocks: int
    """Number of blocks that contain transactions of the run."""
    steady_blocks: int
    """Number of these blocks in the part of the run that `steady_per_second` covers, with its last block."""
    fullest_block_transactions: int
    client_cpu_us_per_transaction: float
    """CPU microseconds that this client spent sending and watching, per mined transaction."""
    network_cpu_us_per_transaction: float | None
    """CPU microseconds that all processes of the network used, per mined transaction. None if the benchmark did not start it."""
    refusal: str | None
    """The error message of the first rejected transaction, if any."""
    ran_natively: bool | None = None
    """True if the fast engine left no message to py-evm. None if the network does not tell, or the benchmark did not start it."""
    peak_memory_mb: float | None = None
    """The most memory that the network's processes used together, without mapped files. None if the benchmark did not start it."""
    tenths: Tenths | None = None
    """The first and the last tenth, or None unless both were sent apart and mined."""

    def as_json(self) -> dict[str, object]:
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        values["tenths"] = None if self.tenths is None else self.tenths.as_json()
        return {name: round(value, 3) if isinstance(value, float) else value for name, value in values.items()}


def summarize(
    workload: Workload,
    batch_size: int,
    places: Mapping[str, Position],
    sent: Sequence[Sent],
    shards: Sequence[ShardObservations],
    receipts: Receipts,
    cpu_seconds: float,
    network_cpu_seconds: float | None = None,
    stretches: Sequence[Stretch] = (),
) -> Outcome:
    """Compute the throughput, latencies and transaction counts of a load run. `stretches` has an entry per part that was mined."""

    def sent_at(name: str) -> float:
        place = places[name]
        return sent[place.lane].batches_at[place.index // batch_size]

    loaded = [block for shard in shards for block in shard.blocks if block.ours]
    mined = sum(len(block.ours) for block in loaded)
    latest = [block.at - sent_at(name) for block in loaded for name in block.ours if name not in receipts.failed]
    finalized = [
        at - sent_at(name)
        for shard in shards
        for block, at in shard.finalized_blocks()
        for name in block.ours
        if name not in receipts.failed
    ]
    others = {name: block.at for shard in shards for block in shard.blocks for name in block.others}
    credited = [others[delivery] - sent_at(name) for delivery, name in receipts.deliveries.items() if delivery in others]
    started = min((at for lane in sent for at in lane.batches_at[:1]), default=0.0)
    seconds = max((block.at for block in loaded), default=started) - started
    refusals = [lane.refusal for lane in sent if lane.refusal is not None]
    mined_per_second = len(latest) / seconds if latest else 0.0
    tenths = None
    steady = shards
    steady_from = started
    if len(stretches) == 3:
        first, middle, last = stretches
        tenths = _tenths(shards, receipts, first, last)
        steady = [ShardObservations(shard.url, list(_blocks_of(middle, shard))) for shard in shards]
        steady_from = middle.started
    return Outcome(
        mined_per_second=mined_per_second,
        steady_per_second=_steady_rate(steady, receipts, steady_from) or mined_per_second,
        transactions=workload.transactions,
        mined_transactions=len(latest),
        failed_transactions=len(receipts.failed),
        refused_transactions=sum(lane.refused for lane in sent),
        lost_transactions=sum(lane.accepted for lane in sent) - mined,
        seconds_to_last_mined=seconds,
        latest_p50_seconds=_percentile(latest, 0.5),
        latest_p95_seconds=_percentile(latest, 0.95),
        finalized_p50_seconds=_percentile(finalized, 0.5),
        finalized_p95_seconds=_percentile(finalized, 0.95),
        crossing_transactions=len(receipts.deliveries),
        credited_transactions=len(credited),
        credited_p50_seconds=_percentile(credited, 0.5),
        credited_p95_seconds=_percentile(credited, 0.95),
        blocks=len(loaded),
        steady_blocks=sum(bool(block.ours) for shard in steady for block in shard.blocks),
        fullest_block_transactions=max((len(block.ours) for block in loaded), default=0),
        client_cpu_us_per_transaction=cpu_seconds / max(1, mined) * 1e6,
        network_cpu_us_per_transaction=None if network_cpu_seconds is None else network_cpu_seconds / max(1, mined) * 1e6,
        refusal=refusals[0] if refusals else None,
        tenths=tenths,
    )


def _blocks_of(stretch: Stretch, shard: ShardObservations) -> Iterator[ObservedBlock]:
    """Yield a shard's blocks that hold transactions of one part of the run."""
    return (block for block in shard.blocks if block.ours and stretch.started < block.at <= stretch.ended)


def _tenths(shards: Sequence[ShardObservations], receipts: Receipts, first: Stretch, last: Stretch) -> Tenths | None:
    """Return the figures of the first and the last tenth, or None if one has no successful transaction."""
    found = []
    for stretch in (first, last):
        blocks = [block for shard in shards for block in _blocks_of(stretch, shard)]
        succeeded = sum(name not in receipts.failed for block in blocks for name in block.ours)
        if not succeeded:
            return None
        mined = sum(len(block.ours) for block in blocks)
        per_second = succeeded / (max(block.at for block in blocks) - stretch.started)
        cpu = None if stretch.network_cpu_seconds is None else stretch.network_cpu_seconds / mined * 1e6
        found.append(Tenth(succeeded, len(blocks), per_second, cpu))
    return Tenths(*found)


def _steady_rate(shards: Sequence[ShardObservations], receipts: Receipts, started: float) -> float | None:
    """Return the successful transactions per second while every shard had work, or None if a shard had only one block by then.

    A network waits a whole block time for its last block, however few transactions are left. A rate that includes this block jumps when
    the load spills into one more. The first block needs no such care: it holds as much as the network could do since `started`.
    """
    loaded = [[block for block in shard.blocks if block.ours] for shard in shards]
    ended = min((blocks[-1].at for blocks in loaded if blocks), default=started)
    rate = 0.0
    for blocks in loaded:
        full = [block for block in blocks if block.at < ended]
        if not full:
            return None
        rate += sum(name not in receipts.failed for block in full for name in block.ours) / (full[-1].at - started)
    return rate


def _percentile(values: Sequence[float], share: float) -> float | None:
    return percentile(values, share) if values else None
