"""Starts the networks of the scaling benchmark and measures each node's CPU time."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial

import psutil

from benchmarks.cluster import CHAIN_ID_BASE, BenchmarkNetwork, temporary_cluster
from benchmarks.load.request import GAS_LIMIT
from benchmarks.load.target import Target
from node.executors.process_table import family_of
from primitives.errors import UserError
from shardnet.client.api.network import get_network
from shardnet.client.rpc import Client
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.processes import find_nodes

EPOCH_LENGTH = 1_000
"""Beacon blocks per epoch, chosen so that committees do not change during a measurement."""
NODE_BYTES = 110_000_000
"""Estimated memory of a node's main process."""
EXECUTOR_BYTES = 50_000_000
"""Estimated memory of each shard executor that a node runs."""


@dataclass(frozen=True, slots=True)
class Setup:
    """The size and committee mode of a network to measure."""

    nodes: int
    shards: int
    committees: str
    """How shard committees are chosen: `sampled` or `everyone`."""

    @property
    def memory_bytes(self) -> int:
        """The minimum memory that the network's processes need."""
        seats = self.nodes if self.committees == "sampled" else self.nodes * self.shards
        return self.nodes * NODE_BYTES + seats * EXECUTOR_BYTES

    def __str__(self) -> str:
        return f"{self.nodes} nodes, {self.shards} shard{'' if self.shards == 1 else 's'}, {self.committees}"


@dataclass(frozen=True, slots=True)
class RunningNetwork:
    """A running network of the scaling benchmark."""

    setup: Setup
    cluster: BenchmarkNetwork
    target: Target

    def processes(self, node: int) -> list[int]:
        """Return the process ids of a node and of its shard executors."""
        process = find_nodes(Layout(self.cluster.folder), self.cluster.options).get(node)
        if process is None:
            raise UserError(f"node {node} exited during the measurement, perhaps from overload: double --block-time or --share")
        return [process, *(child.pid for child in family_of(process)[1:])]

    def groups(self) -> list[partial[list[int]]]:
        """Return one function per node that lists its processes, for `Shares.apply`."""
        return [partial(self.processes, node) for node in range(self.setup.nodes)]

    def processor_seconds(self) -> list[float]:
        """Return the CPU seconds that each node, with its executors, has used since it started."""
        found = []
        for node in range(self.setup.nodes):
            times = [psutil.Process(process).cpu_times() for process in self.processes(node)]
            found.append(sum(each.user + each.system for each in times))
        return found


def fits_in_memory(setups: Sequence[Setup]) -> bool:
    """Return whether the networks fit in the available memory all at once."""
    return bool(sum(setup.memory_bytes for setup in setups) <= psutil.virtual_memory().available)


def require_memory(setups: Sequence[Setup]) -> None:
    """Raise `UserError` if the largest network does not fit in the available memory."""
    free = psutil.virtual_memory().available
    largest = max(setups, key=lambda setup: setup.memory_bytes)
    if largest.memory_bytes > free:
        raise UserError(
            f"the largest network ({largest}) needs {largest.memory_bytes / 1e9:.1f} GB of memory, but only {free / 1e9:.1f} GB are free: "
            "close other programs, or choose a smaller --up-to"
        )


@contextmanager
def running(setup: Setup, block_seconds: float, delta_ms: int, rules: int, messages_per_block: int | None) -> Iterator[RunningNetwork]:
    """Run a fresh network for the duration of the `with` block. Each node runs only the shards on which it has a seat."""
    block_time_ms = round(block_seconds * 1000)
    options = Options(
        nodes=setup.nodes,
        shards=setup.shards,
        committees=setup.committees,
        epoch_length=EPOCH_LENGTH,
        block_time_ms=block_time_ms,
        idle_block_time_ms=block_time_ms,  # Idle chains then pay for as many blocks as loaded ones.
        gas_limit=GAS_LIMIT,
        rules=rules,
        messages_per_block=messages_per_block,
    )
    with temporary_cluster(options) as cluster:
        # Throttled nodes need a longer delay than `up --network-delay` accepts.
        write_network(cluster.folder, replace(cluster.options, network_delay_ms=delta_ms), has_spare=False)
        cluster.up()
        yield RunningNetwork(setup, cluster, _target(cluster))


def _target(cluster: BenchmarkNetwork) -> Target:
    """Return a load target that sends only to the nodes that run each shard. Other nodes would merely forward."""
    hosts: list[list[str]] = [[] for _ in range(cluster.shards)]
    for node in range(cluster.nodes):
        client = Client(cluster.url(node, 0))
        for shard, entry in enumerate(get_network(client).shards):
            if entry.hosted:
                hosts[shard].append(cluster.url(node, shard))
        client.close()
    return Target("shardnet", tuple(map(tuple, hosts)), CHAIN_ID_BASE, is_shardnet=True)


def cores() -> int:
    """Return the number of CPUs that this process may use."""
    if sys.platform == "linux":
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1
