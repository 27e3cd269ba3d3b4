"""Measures a second node: one that was away, one that joins from a checkpoint, and one that replays the beacon chain."""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path

from benchmarks.age.costs import Cost, Meter
from benchmarks.age.usage import Usage
from benchmarks.cluster import BenchmarkNetwork
from node.executors.process_table import family_of
from primitives.api.network import Network
from primitives.errors import UserError
from shardnet.client.api.reading import parse
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Layout
from shardnet.cluster.processes import last_lines, stop_nodes

POLL_SECONDS = 0.1
TIMEOUT_SECONDS = 600.0


class _Observer:
    """A running node without validators."""

    def __init__(self, process: subprocess.Popen[bytes], client: Client, output: Path) -> None:
        self._process = process
        self._client = client
        self._output = output

    def wait_for(self, height: int, *, is_ready: bool = False) -> int:
        """Wait until the beacon chain has `height` blocks, and return its height. Raise `UserError` if the node exits or stalls."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while self._process.poll() is None and time.monotonic() < deadline:
            time.sleep(POLL_SECONDS)
            try:
                result = self._client.call("shard_getNetwork")
            except UserError:
                continue
            network = parse("shard_getNetwork", result, Network)
            reached = int(network.beacon.head.number)
            if reached >= height and (network.ready or not is_ready):
                return reached
        raise UserError(f"the second node has not reached block {height:,}: {' '.join(last_lines(self._output, 1))}")

    def usage(self) -> Usage:
        """Return the processor time of the node and its executors so far."""
        return Usage.of([process.pid for process in family_of(self._process.pid)])


@contextmanager
def _observing(cluster: BenchmarkNetwork, folder: Path, settings: Mapping[str, str]) -> Iterator[_Observer]:
    layout = Layout(cluster.folder)
    ports = BenchmarkNetwork.make(folder, cluster.options).options
    folder.mkdir(exist_ok=True)
    # A process whose command line names the network's folder would count as part of the network.
    options = {
        "genesis": shutil.copy(layout.genesis, folder),
        "peer": layout.peer_address(cluster.options, 0),
        "data-dir": folder,
        "rpc-port": ports.rpc_port,
        "p2p-port": ports.p2p_port,
        "metrics-port": ports.metrics_port,
    }
    command = [*cluster.command, "node", *(f"--{name}={value}" for name, value in options.items())]
    path = folder / "node.out"
    with path.open("wb") as output, closing(Client(ports.url(0), TIMEOUT_SECONDS)) as client:
        process = subprocess.Popen(command, stdout=output, stderr=output, env=os.environ | settings, start_new_session=True)
        try:
            yield _Observer(process, client, path)
        finally:
            stop_nodes([process])


def catch_up(cluster: BenchmarkNetwork, folder: Path, height: int, settings: Mapping[str, str]) -> Cost:
    """Start an observer in `folder` with the variables `settings`. Return the cost until it is ready at the beacon height `height`."""
    meter = Meter(cluster)
    with _observing(cluster, folder, settings) as observer:
        observer.wait_for(height, is_ready=True)
        return _cost(meter, observer, Usage.of(()))


def replay(cluster: BenchmarkNetwork, folder: Path, height: int, blocks: int) -> Cost:
    """Start a new observer, and let it replay the beacon chain up to `height`. Return the cost per `blocks` blocks, without its start."""
    with _observing(cluster, folder, {}) as observer:
        first = observer.wait_for(0)
        before = observer.usage()
        meter = Meter(cluster)
        last = observer.wait_for(max(height, first + 1))
        return scaled(_cost(meter, observer, before), blocks / (last - first))


def _cost(meter: Meter, observer: _Observer, before: Usage) -> Cost:
    own_seconds, compaction_seconds = observer.usage().since(before)
    cost = meter.read()
    return replace(cost, own_seconds=own_seconds, compaction_seconds=cost.compaction_seconds + compaction_seconds)


def scaled(cost: Cost, factor: float) -> Cost:
    """Return the times of `factor` times as much work."""
    return Cost(factor * cost.wall_seconds, factor * cost.own_seconds, factor * cost.node_seconds, factor * cost.compaction_seconds)
