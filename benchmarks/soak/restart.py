"""Times restarts of two copies of a network, an early and a late one."""

from __future__ import annotations

import time
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median

from benchmarks.cluster import BenchmarkNetwork
from benchmarks.soak.memory import NAME
from benchmarks.soak.network import Network, running
from benchmarks.statistics import Figure
from primitives.errors import UserError

GROWTH_MAX = 1.5
POLL_SECONDS = 0.02
TIMEOUT_SECONDS = 600.0


@dataclass(frozen=True, slots=True)
class Restart:
    """The cost of one restart of all nodes."""

    wall_seconds: float
    cpu_seconds: float


def wait_for_new_blocks(network: Network) -> None:
    """Wait until every node is ready and has seen every chain grow. Raise `UserError` on timeout."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    first: dict[int, tuple[int, ...]] = {}
    waiting = set(range(network.cluster.nodes))
    while waiting:
        if time.monotonic() > deadline:
            raise UserError(f"node {min(waiting)} is not ready or is stalled after {TIMEOUT_SECONDS:g} s: see {network.cluster.folder}")
        time.sleep(POLL_SECONDS)
        for node in sorted(waiting):
            if (status := network.status(node)) is not None:
                before = first.setdefault(node, status.heights)
                if status.is_ready and all(height > old for height, old in zip(status.heights, before, strict=True)):
                    waiting.remove(node)


def time_restart(cluster: BenchmarkNetwork) -> Restart:
    """Start a stopped network, and return the wall and CPU time until every chain has a new block."""
    began = time.monotonic()
    with running(cluster) as network:
        wait_for_new_blocks(network)
        return Restart(time.monotonic() - began, network.cpu_seconds())


def compare_restarts(cluster: BenchmarkNetwork, early: Path, late: Path, rounds: int) -> list[Figure]:
    """Compare the restart times of two copies of the network's folder, taken early and late in the run. `cluster` must be stopped.

    The first restart of each copy is reported but cannot fail the benchmark: it replays LevelDB's logs, whose size varies by chance.
    """
    copies = replace(cluster, folder=early), replace(cluster, folder=late)
    after_crash, *pairs = ([time_restart(copy) for copy in copies] for _ in range(rounds + 1))
    figures = []
    for measure, field in (("wall time", "wall_seconds"), ("processor time", "cpu_seconds")):
        at_tenth, at_end = (median(getattr(pair[place], field) for pair in pairs) for place in (0, 1))
        ratios = [getattr(later, field) / getattr(earlier, field) for earlier, later in pairs]
        figures += [
            Figure(NAME, f"restart after a crash at a tenth, {measure}", getattr(after_crash[0], field), "s"),
            Figure(NAME, f"restart after a crash at the end, {measure}", getattr(after_crash[1], field), "s"),
            Figure(NAME, f"restart at a tenth, {measure}", at_tenth, "s"),
            Figure(NAME, f"restart at the end, {measure}", at_end, "s"),
            Figure.of_pairs(NAME, f"restart at the end / at a tenth, {measure}", ratios, "", GROWTH_MAX),
        ]
    return figures
