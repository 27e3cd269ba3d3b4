"""Measures pruning on one node: the size of its folder, the gaps between blocks, and its throughput."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from statistics import geometric_mean, median

from benchmarks.cluster import CHAIN_ID_BASE, running_cluster
from benchmarks.load.fleet import Fleet, make_lanes
from benchmarks.load.networks import target_of
from benchmarks.load.run import default_pace, index_places, loading
from benchmarks.load.watching import ObservedBlock, Position
from benchmarks.load.workload import Kind, Workload
from benchmarks.statistics import Figure
from primitives.errors import UserError
from shardnet.cluster.layout import Options

NAME = "pruning"
BLOCK_SECONDS = 0.25
KEEP_SECONDS = 16
OPTIONS = Options(nodes=1, shards=1, block_time_ms=round(1000 * BLOCK_SECONDS), epoch_length=32, gas_limit=1_000_000_000)
STEADY_PER_SECOND = 1000
FULL_LOAD_PERIODS = 3.0
WARM_UP_PERIODS = 1.5
"""Throughput counts from this many retention periods on. By then, every round of pruning removes full blocks."""
TRANSACTIONS = 300_000
SENDERS = 1000
CONNECTIONS = 4
BATCH = 25
PAIRS = 6
"""Pairs of runs under full load. On a shared machine, two equal runs can differ by a third."""
SAMPLE_SECONDS = 0.2


def _folder_bytes(folder: Path) -> int:
    size = 0
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError):  # LevelDB has just replaced it
            size += path.stat().st_size
    return size


def _load(
    fleet: Fleet, places: Mapping[str, Position], periods: float, per_second: float | None, *, prunes: bool
) -> tuple[list[ObservedBlock], list[tuple[float, int]]]:
    """Load a fresh node for `periods` times `KEEP_SECONDS`. Return its blocks after warm-up, and (elapsed periods, disk bytes) samples."""
    with (
        running_cluster(replace(OPTIONS, keep=f"{KEEP_SECONDS}s") if prunes else OPTIONS) as cluster,
        loading(fleet, target_of(cluster), places, default_pace(fleet, per_second)) as (seen,),
    ):
        began = time.monotonic()
        sizes = list[tuple[float, int]]()
        while (passed := (time.monotonic() - began) / KEEP_SECONDS) < periods:
            sizes.append((passed, _folder_bytes(cluster.folder)))
            time.sleep(SAMPLE_SECONDS)
    blocks = [block for block in seen.blocks if block.ours and WARM_UP_PERIODS <= (block.at - began) / KEEP_SECONDS <= periods]
    if len(blocks) < 2:
        raise UserError(f"{NAME}: too few blocks to measure after the warm-up, because the node stalled or ran out of transactions")
    return blocks, sizes


def _per_second(blocks: Sequence[ObservedBlock]) -> float:
    return sum(len(block.ours) for block in blocks[1:]) / (blocks[-1].at - blocks[0].at)


def _longest_gap(blocks: Sequence[ObservedBlock]) -> float:
    return max(later.at - earlier.at for earlier, later in pairwise(blocks)) / BLOCK_SECONDS


def _size_after(sizes: Sequence[tuple[float, int]], periods: int) -> float:
    """Return the disk usage after `periods` times `KEEP_SECONDS`. It is the median of the last half period, as pruning makes it vary."""
    return median(size for passed, size in sizes if periods - 0.5 <= passed <= periods)


def measure_pruning() -> list[Figure]:
    """Measure disk usage and block gaps under steady load with pruning. Then compare full-load throughput with and without pruning."""
    workload = Workload(
        kind=Kind.TRANSFER,
        transactions=TRANSACTIONS,
        shards=1,
        senders=SENDERS,
        cross_percent=0,
        chain_id=CHAIN_ID_BASE,
        seed=b"",
        pool=None,
    )
    with closing(Fleet(workload, make_lanes(1, CONNECTIONS), BATCH)) as fleet:
        places = index_places(fleet.hashes(lambda signed: None))
        steady, sizes = _load(fleet, places, 6, STEADY_PER_SECOND, prunes=True)
        full: dict[bool, list[list[ObservedBlock]]] = {True: [], False: []}
        for pair in range(PAIRS):
            for prunes in (pair % 2 == 0, pair % 2 != 0):
                full[prunes].append(_load(fleet, places, FULL_LOAD_PERIODS, None, prunes=prunes)[0])
    whole = geometric_mean(map(_per_second, full[False]))
    ratios = [_per_second(one) / _per_second(other) for one, other in zip(full[True], full[False], strict=True)]
    return [
        Figure(NAME, "folder after two retention periods", _size_after(sizes, 2) / 1e6, "MB"),
        Figure(NAME, "folder after six periods / after two", _size_after(sizes, 6) / _size_after(sizes, 2), "times", 1.25),
        Figure(NAME, "steady load: transfers mined", _per_second(steady), "per second"),
        Figure(NAME, "steady load: longest gap between blocks", _longest_gap(steady), "block times", 3),
        Figure(NAME, "full load: longest gap with keep", max(map(_longest_gap, full[True])), "block times", 3),
        Figure(NAME, "full load: longest gap without keep", max(map(_longest_gap, full[False])), "block times"),
        Figure(NAME, "full load: transfers mined without keep", whole, "per second"),
        Figure.of_pairs(NAME, "full load: throughput with keep / without", ratios, "times", 0.9, at_least=True),
    ]
