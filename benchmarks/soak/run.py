"""Runs the soak: loads the network until every chain is long enough, then audits it and times its restarts."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from benchmarks.cluster import COMMAND
from benchmarks.soak.load import Load, Subscriptions
from benchmarks.soak.memory import NAME, Memory
from benchmarks.soak.network import Network, Status, create, running
from benchmarks.soak.restart import compare_restarts, wait_for_new_blocks
from benchmarks.statistics import Figure
from primitives.errors import UserError
from shardnet.cluster.layout import Options

STEP_BLOCKS = 20
"""The load is sent, and memory is sampled, once per this many blocks."""
POLL_SECONDS = 0.1
PROGRESS_LINES = 100
STALL_SECONDS = 900.0
"""The run fails if the shortest chain does not grow for this long."""
AUDIT_TRIES_MAX = 5


@dataclass(frozen=True, slots=True)
class Plan:
    """The length and load of a run."""

    blocks: int
    """Number of blocks that every chain must reach."""
    load: float
    """Transactions per block and shard."""
    restarts: int
    """Number of timed restarts of each copy."""


class Soak:
    """The part of a run in which the chains grow."""

    def __init__(self, network: Network, plan: Plan, report: Callable[[str], None]) -> None:
        self._network = network
        self._plan = plan
        self._report = report
        self.load = Load(network.cluster.shards)
        self.memory = Memory()
        self.blocks = 0
        self.committee_changes = 0
        self._steps = 0
        self._longest = 0
        self._status: Status | None = None
        self._began = time.monotonic()

    def run_until(self, blocks: int) -> None:
        """Keep sending load and sampling memory until every chain has `blocks` blocks."""
        network = self._network
        plan = self._plan
        while self.blocks < blocks:
            before = self.blocks
            self._wait_for(min(blocks, before + STEP_BLOCKS))
            if count := int(plan.load * self.blocks) - int(plan.load * before):
                self.load.step(network.clients[self._steps % len(network.clients)], count)
                self._steps += 1
            for node in range(network.cluster.nodes):
                self.memory.sample(node, self.blocks, network.processes(node))
            if self.blocks * PROGRESS_LINES // plan.blocks > before * PROGRESS_LINES // plan.blocks:
                self._report(
                    f"{self.blocks:,} blocks (longest chain {self._longest:,}) after {time.monotonic() - self._began:,.0f} s, "
                    f"{network.cpu_seconds():,.0f} processor seconds, "
                    f"{self.committee_changes:,} committee changes, {self.load.failures:,} failed requests; {self.memory.newest()}"
                )

    def _wait_for(self, blocks: int) -> None:
        grown_at = time.monotonic()
        while self.blocks < blocks:
            time.sleep(POLL_SECONDS)
            if (status := self._network.status(0)) is not None:
                before = self._status or status
                self._status = status
                self.committee_changes += sum(old != new for old, new in zip(before.committees, status.committees, strict=True))
                self._longest = max(status.heights)
                if min(status.heights) > self.blocks:
                    self.blocks = min(status.heights)
                    grown_at = time.monotonic()
            if time.monotonic() - grown_at > STALL_SECONDS:
                raise UserError(f"a chain has stalled at block {self.blocks:,}: see the logs in {self._network.cluster.folder}")


def _audit(network: Network) -> bool:
    """Return whether the network passes `shardnet audit`. Retry if the audit gives no result, for example because the node is busy."""
    for _ in range(AUDIT_TRIES_MAX):
        ended = subprocess.run([*COMMAND, "audit", "--json", "--rpc", network.cluster.url(0, 0)], capture_output=True, check=False)
        if b'"terms"' in ended.stdout:
            return ended.returncode == 0
    return False


def _executor_restarts(network: Network) -> float:
    metrics = [network.cluster.metrics(node) for node in range(network.cluster.nodes)]
    return sum(value for values in metrics for (name, _), value in values.items() if name == "shardnet_executor_restarts_total")


def run(folder: Path, options: Options, plan: Plan, report: Callable[[str], None]) -> list[Figure]:
    """Run a soak in the empty `folder`, pass progress lines to `report`, and return the figures."""
    cluster = create(folder, options)
    early = folder / "at-a-tenth"
    late = folder / "at-the-end"
    subscriptions = Subscriptions(cluster)
    with running(cluster) as network:
        wait_for_new_blocks(network)
        soak = Soak(network, plan, report)
        with subscriptions.running():
            soak.run_until(plan.blocks // 10)
            network.copy_to(early)
            soak.run_until(plan.blocks)
        network.copy_to(late)
        figures = soak.memory.figures(plan.blocks)
        for figure in figures:  # An hour's result must not depend on the steps that follow.
            report(f"{figure.name}: {figure.value:.3f} {figure.unit}")
        # These show that the run was what it claims to be. A crashed executor would start again with little memory.
        offered = plan.load * plan.blocks * options.shards
        figures += [
            Figure(NAME, "blocks of the shortest chain", soak.blocks, "", plan.blocks, at_least=True),
            Figure(NAME, "transactions in blocks", soak.load.count_mined(network.clients[0]), "", offered // 2, at_least=True),
            Figure(NAME, "notifications", subscriptions.notifications, "", 1, at_least=True),
            Figure(NAME, "changes of a shard's committee", soak.committee_changes, "", 1, at_least=True),
            Figure(NAME, "failed requests", soak.load.failures, ""),
            Figure(NAME, "crashes of executors", _executor_restarts(network), "", 0),
            Figure(NAME, "failed audits", int(not _audit(network)), "", 0),
        ]
    report("timing restarts ...")
    return figures + compare_restarts(cluster, early, late, plan.restarts)
