"""The networks that are compared, and what each of their nodes uses."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import psutil

from benchmarks.cluster import CHAIN_ID_BASE, Cluster
from benchmarks.load.target import Target
from primitives.errors import UserError
from shardnet.client.rpc import Client
from shardnet.cluster.files import write_network
from shardnet.cluster.layout import Layout, Options, require_options
from shardnet.cluster.processes import find_nodes

EPOCH_LENGTH = 1_000
"""Beacon blocks. The committees of a measurement are those of its first minute."""
NODE_BYTES, EXECUTOR_BYTES = 110_000_000, 50_000_000
"""Memory of a node's own process and of each shard that it runs."""


@dataclass(frozen=True, slots=True)
class Setup:
    """A network to measure."""

    nodes: int
    shards: int
    committees: str
    """`sampled` or `everyone`."""

    @property
    def memory_bytes(self) -> int:
        """What its processes need at least."""
        seats = self.nodes if self.committees == "sampled" else self.nodes * self.shards
        return self.nodes * NODE_BYTES + seats * EXECUTOR_BYTES

    def __str__(self) -> str:
        return f"{self.nodes} nodes, {self.shards} shard{'' if self.shards == 1 else 's'}, {self.committees}"


@dataclass(frozen=True, slots=True)
class Running:
    """A network that runs."""

    setup: Setup
    layout: Layout
    options: Options
    target: Target

    def processes(self, node: int) -> list[int]:
        """Ids of a node's processes: its own, and one for each shard that it runs."""
        process = find_nodes(self.layout, self.options).get(node)
        if process is None:
            raise UserError(f"node {node} has ended while it was measured: run the benchmark again with --block-time or --share doubled")
        found = psutil.Process(process)
        return [process, *(child.pid for child in found.children(recursive=True))]

    def groups(self) -> list[partial[list[int]]]:
        """The processes of each node, as `Shares.apply` wants them."""
        return [partial(self.processes, node) for node in range(self.setup.nodes)]

    def processor_seconds(self) -> list[float]:
        """Processor time of each node since it started."""
        found = []
        for node in range(self.setup.nodes):
            times = [psutil.Process(process).cpu_times() for process in self.processes(node)]
            found.append(sum(each.user + each.system for each in times))
        return found


def require_memory(setups: Sequence[Setup]) -> None:
    """Refuses networks that this machine has no room for.

    Raises:
        UserError: names the free memory.
    """
    free, largest = psutil.virtual_memory().available, max(setups, key=lambda setup: setup.memory_bytes)
    if largest.memory_bytes > free:
        raise UserError(
            f"{largest} needs {largest.memory_bytes / 1e9:.1f} GB of memory, and {free / 1e9:.1f} GB are free: "
            "end other programs, or choose a smaller --up-to"
        )


@contextmanager
def running(setup: Setup, block_seconds: float, delta_ms: int) -> Iterator[Running]:
    """A fresh network, in which each node runs only the shards of its own seats. It ends with the block."""
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        cluster = Cluster.make(Path(folder), setup.shards, setup.nodes)
        block_time_ms = round(block_seconds * 1000)
        options = Options(
            nodes=setup.nodes, shards=setup.shards, committees=setup.committees, epoch_length=EPOCH_LENGTH, chain_id_base=CHAIN_ID_BASE,
            block_time_ms=block_time_ms, idle_block_time_ms=max(block_time_ms, Options().idle_block_time_ms),
            rpc_port=cluster.base, p2p_port=cluster.p2p_port, metrics_port=cluster.metrics_port,
        )  # fmt: skip
        write_network(cluster.folder, options, delta_ms=delta_ms, has_spare=False)
        with cluster.running():
            layout = Layout(cluster.folder)
            yield Running(setup, layout, require_options(layout), _target(cluster))


def _target(cluster: Cluster) -> Target:
    """The nodes that run each shard. Others would only pass its transactions on."""
    hosts: list[list[str]] = [[] for _ in range(cluster.shards)]
    for node in range(cluster.nodes):
        client = Client(cluster.url(node, 0))
        for shard, entry in enumerate(client.call("shard_getNetwork")["shards"]):
            if entry["hosted"]:
                hosts[shard].append(cluster.url(node, shard))
        client.close()
    return Target("shardnet", tuple(map(tuple, hosts)), CHAIN_ID_BASE, is_shardnet=True)


def cores() -> int:
    """Processors that this process may use."""
    return len(os.sched_getaffinity(0))
