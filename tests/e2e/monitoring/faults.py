"""The faults of the table. Each lasts for a `with` block, and then ends if it can."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from shardnet.cluster.generation.configs import update_configs
from shardnet.cluster.processes import stop_nodes
from tests.e2e.harness import NodeCluster, try_call, wait_for
from tests.e2e.joining.guest import Guest, joining
from tests.e2e.monitoring.rendering import Dashboard
from tests.e2e.prometheus import Prometheus

CULPRIT = 3
"""The node, and the validator, that most faults affect."""
UNDONE_BLOCKS = 25
"""Length of the history that a restore undoes. The restored network must still be shorter when the stale observer returns."""


@dataclass(frozen=True)
class Network:
    """Four nodes, the Prometheus that scrapes them, its dashboard, and a folder for further files."""

    cluster: NodeCluster
    prometheus: Prometheus
    dashboard: Dashboard
    folder: Path


def shift_clock(folder: Path, seconds: int) -> None:
    """Set how far the culprit's clock is ahead."""
    draft = folder / "shift.new"
    draft.write_text(str(seconds))
    draft.replace(folder / "shift")


def give_own_clock(cluster: NodeCluster, folder: Path) -> None:
    """Restart the culprit with a clock that `shift_clock` moves."""
    shift_clock(folder, 0)
    paths = [str(Path(__file__).parents[1] / "shifted_clock"), *filter(None, [os.environ.get("PYTHONPATH")])]
    _restart_culprit(cluster, PYTHONPATH=os.pathsep.join(paths), CLOCK_SHIFT_FILE=str(folder / "shift"))


@contextmanager
def partition(network: Network, groups: str) -> Iterator[None]:
    with network.cluster.background("chaos", "partition", groups, "--for", "10m", "--json") as chaos:
        assert chaos.next_event()["event"] == "began"
        yield


@contextmanager
def dead_node(network: Network) -> Iterator[None]:
    network.cluster.kill(2)
    try:
        yield
    finally:
        network.cluster.start(2)


@contextmanager
def wrong_clock(network: Network, seconds: int) -> Iterator[None]:
    shift_clock(network.folder, seconds)
    try:
        yield
    finally:
        shift_clock(network.folder, 0)


@contextmanager
def doubled_key(network: Network) -> Iterator[None]:
    """Run a second node with a copy of the culprit's validator key."""
    keys = shutil.copy(network.cluster.layout.node(CULPRIT) / "validator-keys.json", network.folder)
    with joining(network.cluster, network.folder / "copy", validator_keys=keys) as copy:
        _wait_for_height(copy, 0)
        network.prometheus.scrape(copy=copy.metrics_port)
        try:
            yield
        finally:
            network.prometheus.scrape()


@contextmanager
def double_votes(network: Network) -> Iterator[None]:
    cluster = network.cluster
    update_configs(cluster.layout, cluster.options, {CULPRIT: "double-voter"})
    _restart_culprit(cluster)
    try:
        yield
    finally:
        update_configs(cluster.layout, cluster.options, {})  # The persona ends at the next restart.


@contextmanager
def conflict(network: Network) -> Iterator[None]:
    """Restore all validators from a plain copy, then connect an observer that has the undone blocks."""
    cluster = network.cluster
    backup = network.folder / "backup"
    _stop(cluster)
    shutil.copytree(cluster.layout.folder, backup)
    cluster.start()
    with joining(cluster, network.folder / "observer") as observer:
        _wait_for_height(observer, cluster.wait_growth(0, UNDONE_BLOCKS)[0])
        observer.stop()
        _stop(cluster)
        shutil.rmtree(cluster.layout.folder)
        backup.rename(cluster.layout.folder)
        cluster.start()
        cluster.wait_ready()
        cluster.wait_growth(0, 3)
        observer.start()
        yield


def _wait_for_height(guest: Guest, height: int) -> None:
    with guest.client() as client:
        wait_for(f"block {height} at the guest", lambda: int(try_call(client, "eth_blockNumber") or "-1", 16) >= height)


def _stop(cluster: NodeCluster, *nodes: int) -> None:
    stop_nodes([cluster.processes.pop(node) for node in nodes or list(cluster.processes)])


def _restart_culprit(cluster: NodeCluster, **environment: str) -> None:
    _stop(cluster, CULPRIT)
    with pytest.MonkeyPatch.context() as patch:
        for name, value in environment.items():
            patch.setenv(name, value)
        cluster.start(CULPRIT)
    cluster.wait_ready(CULPRIT)
