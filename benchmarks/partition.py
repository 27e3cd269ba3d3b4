"""Measures how fast real nodes recover from a 30 s partition into two halves. Uses network namespaces, so it needs root."""

from __future__ import annotations

import tempfile
import threading
from pathlib import Path
from typing import TYPE_CHECKING

from benchmarks.statistics import Figure
from primitives.errors import UserError

if TYPE_CHECKING:
    from tests.network.harness import NetworkCluster
    from tests.network.namespaces import Bridged

NODES = 4
PARTITION_SECONDS = 30.0
ROUNDS = 3
HEAL_SECONDS_MAX = 5.0
"""Target time from the end of a partition to the next final block of each chain."""


def measure_partition() -> list[Figure]:
    """Measure each chain's worst time, over several partitions, until every node has a new final block."""
    try:
        from tests.network.harness import OPTIONS, NetworkCluster, ready
        from tests.network.namespaces import Bridged
    except ModuleNotFoundError as error:
        raise UserError("cannot import the test harness: run `make bench ARGS=partition` in a clone of the repository") from error
    fabric = Bridged(NODES)
    longest: list[float] = []
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        cluster = NetworkCluster(Path(folder) / "network", OPTIONS, fabric)
        with ready(cluster):
            for _ in range(ROUNDS):
                taken = _part_and_heal(cluster, fabric)
                longest = [max(pair) for pair in zip(longest or taken, taken, strict=True)]
                cluster.require_agreement()
    fabric.close()
    names = [f"shard {shard}" for shard in range(len(longest) - 1)] + ["beacon"]
    return [
        Figure("partition", f"{name}: next final block after {PARTITION_SECONDS:g} s of 2/2", seconds, "s", HEAL_SECONDS_MAX)
        for name, seconds in zip(names, longest, strict=True)
    ]


def _part_and_heal(cluster: NetworkCluster, fabric: Bridged) -> list[float]:
    """Partition the network and heal it. Return each chain's seconds until every node has a new final block."""
    fabric.part(range(NODES // 2), range(NODES // 2, NODES))
    threading.Event().wait(PARTITION_SECONDS)
    before = {node: cluster.heights(node) for node in range(NODES)}
    fabric.heal()
    return cluster.wait_resumed(before)
