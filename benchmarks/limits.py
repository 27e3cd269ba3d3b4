"""Finds the bottleneck of a network's throughput, by measuring how much of each limit its blocks and processes use."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass

import psutil

from benchmarks.cluster import BenchmarkNetwork
from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from primitives.settings.message_limit import OPTION, WIDE_RULES, SendingLimit

OUTBOX_FULL_FRACTION = 0.8
"""Fraction of the messages per block from which Outbox counts as full. Messages with data reach its limit on bytes earlier."""


@dataclass(frozen=True, slots=True)
class BlockContents:
    """The gas and transfer counts of one shard block."""

    gas_used: int
    local: int
    """Number of transfers within the shard."""
    sent: int
    """Number of transfers sent to other shards."""
    credited: int
    """Number of transfers credited from other shards."""


@dataclass(frozen=True, slots=True)
class Costs:
    """The CPU time that a network used during an interval of `seconds`, and its block execution time on the busiest shard."""

    seconds: float
    executors: float
    """CPU seconds of all executor processes."""
    nodes: float
    busy: float
    """CPU seconds of the whole machine, including other programs."""
    executing: float
    executions: float
    """Number of blocks built or executed on the busiest shard."""
    views_lost: float
    """Fraction of all chains' views that ended without a block, because a proposal or votes came too late."""


def uses(blocks: Sequence[BlockContents], costs: Costs, parameters: Parameters, cores: int) -> dict[str, float]:
    """Return how much of each throughput limit (gas, receipts, build time, CPU) was used, as a fraction. The busiest shard counts.

    The network must not have been upgraded.
    """
    credit_gas = parameters.block_rules(GENESIS_VERSION).credit_gas
    found = {
        "gas limit": max((b.gas_used for b in blocks), default=0) / parameters.gas_limit,
        "inbound share": max((b.credited for b in blocks), default=0) * credit_gas / parameters.inbound_gas_max,
        "receipts cap": max((b.sent for b in blocks), default=0) / parameters.limits(GENESIS_VERSION).receipts_per_block_max,
        "builder time": costs.executing / costs.executions * 1000 / parameters.build_budget_ms if costs.executions else 0.0,
    }
    whose = "executor time" if costs.executors >= costs.nodes else "node time"
    found[f"processor, most of it {whose}"] = costs.busy / costs.seconds / cores
    return found


def bottleneck(found: dict[str, float]) -> tuple[str, float]:
    """Return the name and used fraction of the limit that is closest to exhaustion."""
    return max(found.items(), key=lambda item: item[1])


def outbox_warning(sent_per_block: float, limit: SendingLimit, *, is_fresh: bool = True) -> str | None:
    """Return the cause and the remedy if blocks that send this many messages fill Outbox. `is_fresh` is False for a running network."""
    if sent_per_block < OUTBOX_FULL_FRACTION * limit.messages:
        return None
    remedy = f"raise {OPTION}, or add --rules {WIDE_RULES}" if is_fresh and limit.rises_with_upgrade else limit.remedy
    return f"blocks nearly filled Outbox, which takes {limit.amount} per block: {remedy}"


def _busy_seconds() -> float:
    times = psutil.cpu_times()
    return sum(getattr(times, name, 0.0) for name in ("user", "nice", "system", "irq", "softirq", "steal"))


@dataclass(slots=True)
class UsageReading:
    """A reading of all nodes' metrics and of the machine's CPU time."""

    at: float
    busy: float
    scrapes: list[dict[tuple[str, str], float]]

    @classmethod
    def now(cls, cluster: BenchmarkNetwork) -> UsageReading:
        """Take a reading by scraping the metrics of every node."""
        return cls(time.monotonic(), _busy_seconds(), [cluster.metrics(node) for node in range(cluster.nodes)])

    def sum(self, name: str, shard: str | None = None) -> float:
        """Sum a metric over all nodes, for one shard or for all."""
        return sum(value for scrape in self.scrapes for (found, of), value in scrape.items() if found == name and shard in (None, of))


def costs_between(before: UsageReading, after: UsageReading, shards: int) -> Costs:
    """Return the resources that a network used between two readings."""

    def grown(name: str, shard: str | None = None) -> float:
        return after.sum(name, shard) - before.sum(name, shard)

    execution = "shardnet_block_execution_seconds"
    lost, notarized = (grown("shardnet_views_total", outcome) for outcome in ("nullified", "notarized"))
    busiest = max(map(str, range(shards)), key=lambda shard: grown(execution + "_sum", shard))
    return Costs(
        seconds=after.at - before.at,
        executors=grown("shardnet_executor_cpu_seconds_total"),
        nodes=grown("process_cpu_seconds_total"),
        busy=after.busy - before.busy,
        executing=grown(execution + "_sum", busiest),
        executions=grown(execution + "_count", busiest),
        views_lost=lost / (lost + notarized) if lost else 0.0,
    )
