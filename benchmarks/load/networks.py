"""Starts fresh networks for a load run, each in a temporary folder and on free ports."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from benchmarks.cluster import COMMAND, BenchmarkNetwork, running_cluster
from benchmarks.load.anvil import running_anvil
from benchmarks.load.target import Target
from shardnet.cluster.layout import Options


@contextmanager
def fresh_shardnet(options: Options, command: tuple[str, ...] = COMMAND) -> Iterator[Target]:
    """Run a fresh shardnet network for the duration of the `with` block. Raise `UserError` if it does not start."""
    with running_cluster(options, command) as cluster:
        yield target_of(cluster)


def target_of(cluster: BenchmarkNetwork) -> Target:
    """Return the endpoints of a running local network as a load target."""
    urls = tuple(tuple(cluster.url(node, shard) for node in range(cluster.nodes)) for shard in range(cluster.shards))
    return Target(
        "shardnet",
        urls,
        cluster.options.chain_id_base,
        is_shardnet=True,
        process_ids=cluster.process_ids,
        ran_natively=cluster.ran_natively,
    )


@contextmanager
def fresh_anvil(options: Options, program: str) -> Iterator[Target]:
    """Run a fresh anvil with the given block time, gas limit and chain id for the duration of the `with` block."""
    with (
        tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder,
        running_anvil(program, options.chain_id_base, options.block_time_ms / 1000, options.gas_limit, Path(folder)) as target,
    ):
        yield target
