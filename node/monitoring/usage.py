"""Resource usage metrics of the executor processes, read at each scrape."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Protocol

import psutil
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.registry import Collector


class ExecutorProcess(Protocol):
    """An executor that runs in its own process."""

    restarts: int

    @property
    def process_id(self) -> int | None:
        """The executor's process id, or None while it is not running."""
        ...


class UsageCollector(Collector):
    """Collects CPU time, memory and restarts of each executor process. A stopped process reports only restarts."""

    def __init__(self) -> None:
        self.executors: Mapping[int, ExecutorProcess] = {}
        """The executors to measure, by shard. Set once they have started."""

    def collect(self) -> Iterator[CounterMetricFamily | GaugeMetricFamily]:
        cpu = CounterMetricFamily("shardnet_executor_cpu_seconds", "CPU time of an executor process.", labels=("shard",))
        memory = GaugeMetricFamily("shardnet_executor_resident_memory_bytes", "Resident memory of an executor process.", labels=("shard",))
        restarts = CounterMetricFamily("shardnet_executor_restarts", "Restarts of an executor process.", labels=("shard",))
        for shard, executor in self.executors.items():
            restarts.add_metric((str(shard),), executor.restarts)
            try:
                process = psutil.Process(executor.process_id) if executor.process_id is not None else None
                if process is not None:
                    with process.oneshot():
                        times, used = process.cpu_times(), process.memory_info().rss
                    cpu.add_metric((str(shard),), times.user + times.system)
                    memory.add_metric((str(shard),), used)
            except psutil.NoSuchProcess:
                continue
        yield from (cpu, memory, restarts)
