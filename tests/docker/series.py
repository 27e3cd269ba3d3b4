"""Simulated series for `promtool test rules`. Each has the name and labels of one that a node exports."""

import math
import re
import subprocess
from collections.abc import Callable
from functools import cache
from pathlib import Path

from prometheus_client.parser import text_string_to_metric_families

from consensus.simplex.pacing import Interval
from node.core.production.developer.events import SetMining
from node.monitoring.disk_forecast import Forecast
from node.monitoring.metrics import NodeMetrics
from tests.docker.dashboard import parse, stat_panels
from tests.docker.dockerfile import ROOT
from tests.needs import need_program
from tests.node.support import make_core, solo_genesis

RULES = ROOT / "docker" / "alerts.yml"
STEP_SECONDS, END_SECONDS = 30, 1200
NODES = 4
HEAD, CLOCK = "shardnet_head_timestamp_seconds", "shardnet_clock_timestamp_seconds"
MISSING, TOLERATED = "shardnet_votes_missing", "shardnet_failures_tolerated"
Curve = Callable[[int], float | None]
"""The value of a series at a time in seconds; None while the node does not export it."""


@cache
def exported(hosted: tuple[int, ...], interval_ms: int | None = None) -> list[tuple[str, dict[str, str], float]]:
    """Return the samples that a healthy node exports, of the metrics that the rules or the tiles name."""
    core = make_core(hosted=hosted, genesis=None if interval_ms is None else solo_genesis())
    if interval_ms is not None:
        core.production.settings.mining = SetMining(automine=False, pace=Interval(interval_ms))
    core.start()
    for chain in core.chains:
        chain.engine.missing_voters = lambda _: ()
    metrics = NodeMetrics(core)
    metrics.observe("chain_halted", {"chain": "2"}, 0)
    metrics.disk.forecast = Forecast(10**10, 10**11, 0.0, math.inf, False)
    samples = (sample for family in text_string_to_metric_families(metrics.render().decode()) for sample in family.samples)
    return [(sample.name, sample.labels, sample.value) for sample in samples if sample.name in named_metrics() | tile_metrics()]


@cache
def named_metrics() -> set[str]:
    return set(re.findall(r"(?<![\w:])shardnet_\w+", RULES.read_text()))


@cache
def tile_metrics() -> set[str]:
    return {named.metric for panel in stat_panels() for target in panel["targets"] for named in parse(target["expr"])}


class Network:
    """The series of a healthy network, which a scenario then changes. The last node does not host shard 1."""

    def __init__(self, job: str = "shardnet", interval_ms: int | None = None, nodes: int = NODES) -> None:
        self.series: list[tuple[str, dict[str, str], Curve]] = []
        for node in range(nodes):
            samples = exported((0,) if node == NODES - 1 else (0, 1), interval_ms)
            for name, labels, value in [*samples, ("up", {}, 1), ("scrape_duration_seconds", {}, 0.01)]:
                curve = (lambda time: time) if name in (HEAD, CLOCK) else (lambda _, value=value: value)
                for more in [{"validator": str(index)} for index in range(nodes)] if name == MISSING else [{}]:
                    self.series.append((name, labels | more | {"job": job, "instance": f"node-{node}"}, curve))
        self.set(TOLERATED, lambda _: (nodes - 1) // 3)

    def set(self, metric: str | None, curve: Curve, **labels: str) -> "Network":
        """Replace the series of `metric` that have `labels`. With None, replace those of all metrics where `curve` is None."""
        found = [at for at, (name, own, _) in enumerate(self.series) if metric in (name, None) and labels.items() <= own.items()]
        assert found, f"no node exports {metric} with {labels}"
        for at in found:
            name, own, old = self.series[at]
            self.series[at] = name, own, curve if metric else lambda time, old=old: None if curve(time) is None else old(time)
        return self

    def stop(self, start: int, end: float, **labels: str) -> "Network":
        self.set(None, lambda time: None if start <= time < end else 0, **labels)
        return self.set("up", lambda time: int(not start <= time < end), **labels)

    def beside(self, other: "Network") -> "Network":
        self.series += other.series
        return self

    def inputs(self) -> list[dict[str, str]]:
        times = range(0, END_SECONDS + 1, STEP_SECONDS)
        return [
            {"series": selector(name, labels), "values": " ".join("stale" if each is None else str(each) for each in map(curve, times))}
            for name, labels, curve in self.series
        ]


def selector(name: str, labels: dict[str, str]) -> str:
    return name + "{" + ", ".join(f'{label}="{value}"' for label, value in labels.items()) + "}"


def frozen(time: int) -> int:
    return min(time, 300)


def promtool(*words: str | Path) -> None:
    program = need_program(("promtool", str(ROOT / ".venv/bin/promtool")), "prometheus", "brew install prometheus")
    done = subprocess.run([program, *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
