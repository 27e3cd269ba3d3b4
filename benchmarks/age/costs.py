"""The cost of one operation on a network, and the rule that decides whether it grows with age."""

from __future__ import annotations

import resource
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import median

from benchmarks.age.usage import Usage
from benchmarks.cluster import BenchmarkNetwork

GROWTH_MAX = 2
"""An operation may cost this many times as much at ten times the age."""
NOISE = {"own_seconds": 0.5, "node_seconds": 0.2, "calls": 20, "memory_megabytes": 100}
"""The measures that are compared. A young network's value counts as at least this, because smaller ones vary by chance."""


@dataclass(frozen=True, slots=True)
class Cost:
    """The cost of one operation. Other work on the machine distorts `wall_seconds`, so that is never compared."""

    wall_seconds: float = 0
    own_seconds: float = 0
    """Processor time of the command, browser or second node."""
    node_seconds: float = 0
    """Processor time of the network's node, with its executors."""
    compaction_seconds: float = 0
    """Processor time of LevelDB's compactions, which the other times exclude. They start by chance, so this is never compared."""
    calls: int = 0
    """Number of JSON-RPC calls that the node served."""
    refusals: int = 0
    """Number of those calls that ended in an error."""
    memory_megabytes: float = 0
    """Memory of the node with its executors. Only a restart measures it."""
    failure: str = ""
    """Why the operation failed, or empty."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """The costs of one operation at both ages."""

    name: str
    young: Cost
    old: Cost
    may_grow: bool
    """True if the operation copies or searches the whole history."""

    @property
    def problem(self) -> str:
        """Why the operation misses its target, or empty."""
        if failure := self.young.failure or self.old.failure:
            return f"fails: {failure}"
        if self.may_grow:
            return ""
        grown = self._grown()
        return f"grows: {', '.join(grown)}" if grown else ""

    @property
    def is_in_doubt(self) -> bool:
        """True if only processor times miss the target. One measurement of them can double by chance."""
        return self.problem.startswith("grows") and set(self._grown()) <= {"own_seconds", "node_seconds"}

    def _grown(self) -> list[str]:
        grown = [name for name, noise in NOISE.items() if getattr(self.old, name) > GROWTH_MAX * max(getattr(self.young, name), noise)]
        if self.old.refusals > self.young.refusals:
            grown.append("refusals")
        return grown


def with_median_times(costs: Sequence[Cost]) -> Cost:
    """Return the first of an operation's costs, with the median processor times of all, and with the first failure of any."""
    return replace(
        costs[0],
        own_seconds=median(cost.own_seconds for cost in costs),
        node_seconds=median(cost.node_seconds for cost in costs),
        failure=next((cost.failure for cost in costs if cost.failure), ""),
    )


def _exited_children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Meter:
    """Measures from its creation until `read`. Child processes count as the operation's own, once they have exited."""

    def __init__(self, cluster: BenchmarkNetwork) -> None:
        self._cluster = cluster
        processes = cluster.process_ids()
        self._calls = self._count_calls() if processes else (0, 0)
        self._usage = Usage.of(processes)
        self._own_seconds = _exited_children_seconds()
        self._began = time.monotonic()

    def read(self, failure: str = "") -> Cost:
        """Return the cost so far."""
        wall_seconds = time.monotonic() - self._began
        processes = self._cluster.process_ids()
        node_seconds, compaction_seconds = Usage.of(processes).since(self._usage)
        calls, refusals = self._count_calls() if processes else self._calls
        own_seconds = _exited_children_seconds() - self._own_seconds
        return Cost(
            wall_seconds, own_seconds, node_seconds, compaction_seconds, calls - self._calls[0], refusals - self._calls[1], failure=failure
        )

    def _count_calls(self) -> tuple[int, int]:
        samples = self._cluster.samples(0, "shardnet_rpc_requests_total")
        return int(sum(each.value for each in samples)), int(sum(each.value for each in samples if each.labels["outcome"] != "ok"))
