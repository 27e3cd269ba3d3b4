"""Follows transactions through their deliveries, to find out which had their whole effect, and when."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from statistics import fmean

from benchmarks.load.receipts import Receipts
from benchmarks.load.watching import ShardObservations
from benchmarks.network.loads import Kind
from benchmarks.statistics import percentile

Block = tuple[int, int]
"""A shard and a block number."""
TimeOf = Callable[[Block], float]


def follow(hashes: Iterable[str], kind: Kind, shards: Sequence[ShardObservations], receipts: Receipts) -> dict[str, list[Block]]:
    """Return the blocks of each transaction and of its deliveries. Omit a transaction if any of these steps is missing or has failed."""
    blocks = {
        name: (shard, block.number) for shard, seen in enumerate(shards) for block in seen.blocks for name in (*block.ours, *block.others)
    }
    delivery_of = {cause: delivery for delivery, cause in receipts.deliveries.items()}
    paths = {}
    for name in hashes:
        steps = [name]
        for _ in range(kind.value):
            steps.append(delivery_of.get(steps[-1], ""))
        if all(step in blocks and step not in receipts.failed for step in steps):
            paths[name] = [blocks[step] for step in steps]
    return paths


def latency_figures(
    kind: Kind, paths: Mapping[str, Sequence[Block]], sent_at: Mapping[str, float], latest: TimeOf, finalized: TimeOf
) -> dict[str, float]:
    """Return the number of samples, the mean and the 95th percentile of each interval. All intervals start with sending."""
    samples = defaultdict[str, list[float]](list)
    for name, path in paths.items():
        match kind:
            case Kind.LOCAL:
                ends = {"latest": latest(path[0]), "finalized": finalized(path[0])}
            case Kind.CROSS:
                ends = {"latest": latest(path[0]), "finalized": finalized(path[0]), "credit": latest(path[-1])}
            case Kind.CALLBACK:
                ends = {"callback": latest(path[-1])}
        for interval, at in ends.items():
            samples[interval].append(at - sent_at[name])
    figures: dict[str, float] = {}
    for interval, seconds in samples.items():
        figures[f"{interval}_samples"] = len(seconds)
        figures[f"{interval}_mean_seconds"] = fmean(seconds)
        figures[f"{interval}_p95_seconds"] = percentile(seconds, 0.95)
    return figures
