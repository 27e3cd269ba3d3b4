"""Starts fresh networks for a load run, each in a temporary folder and on free ports."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from benchmarks.cluster import CHAIN_ID_BASE, Cluster
from benchmarks.load.anvil import running_anvil
from benchmarks.load.target import Target


@dataclass(frozen=True, slots=True)
class Settings:
    """The parameters of a fresh benchmark network."""

    nodes: int
    shards: int
    block_seconds: float
    gas_limit: int
    chain_id: int


@contextmanager
def fresh_shardnet(settings: Settings) -> Iterator[Target]:
    """Run a fresh shardnet network for the duration of the `with` block. Raise `UserError` if it does not start."""
    options = {"--block-time": settings.block_seconds, "--gas-limit": settings.gas_limit, "--chain-id-base": settings.chain_id}
    words = tuple(str(word) for option in options.items() for word in option)
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        cluster = Cluster.make(Path(folder), settings.shards, settings.nodes, words)
        with cluster.running():
            yield target_of(cluster, settings.chain_id)


def target_of(cluster: Cluster, chain_id: int = CHAIN_ID_BASE) -> Target:
    """Return the endpoints of a running local network as a load target."""
    urls = tuple(tuple(cluster.url(node, shard) for node in range(cluster.nodes)) for shard in range(cluster.shards))
    return Target("shardnet", urls, chain_id, is_shardnet=True)


@contextmanager
def fresh_anvil(settings: Settings, program: str) -> Iterator[Target]:
    """Run a fresh anvil with the given block time, gas limit and chain id for the duration of the `with` block."""
    with (
        tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder,
        running_anvil(program, settings.chain_id, settings.block_seconds, settings.gas_limit, Path(folder)) as target,
    ):
        yield target
