"""Summarizes the runs of `shardnet bench network`: each side's figures, and the ratios within each pair."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from statistics import median

from rich.table import Table

OURS = "shardnet"
OTHER = "other"
INTERVALS = ("latest", "finalized", "credit", "callback")
LABELS = {
    "cpu_cores": "CPU, cores",
    "cpu_us_per_transaction": "CPU us each",
    "per_second": "per second",
    "failed_transactions": "failed",
    "lost_views": "lost views",
    **{f"{interval}_{statistic}_seconds": f"{interval} {statistic}, s" for interval in INTERVALS for statistic in ("mean", "p95")},
}
"""The figures that are printed as text, by their names in JSON."""
COUNTS = ("failed_transactions", "lost_views", "lost_shard_views")
"""Figures that also get totals, because a pair has no ratio if the other side has 0."""


@dataclass(frozen=True, slots=True)
class Run:
    """The result of one load on one network. It has no figures if the load could not be measured."""

    figures: Mapping[str, float] = field(default_factory=dict)
    error: str | None = None

    def __str__(self) -> str:
        parts = [f"{label} {_number(self.figures[name])}" for name, label in LABELS.items() if name in self.figures]
        return "; ".join([*parts, *([f"ERROR: {self.error}"] if self.error else [])])


Pair = dict[str, Run]
"""The run of each side. Without another installation, it has one."""


@dataclass(frozen=True, slots=True)
class Spread:
    """The median and range of `count` values."""

    median: float
    min: float
    max: float
    count: int

    @classmethod
    def of(cls, values: Sequence[float]) -> Spread | None:
        return cls(median(values), min(values), max(values), len(values)) if values else None

    def __str__(self) -> str:
        return _number(self.median) + (f" ({_number(self.min)} to {_number(self.max)})" if self.min < self.max else "")


@dataclass(frozen=True, slots=True)
class Summary:
    """One figure of one load, over all pairs."""

    sides: dict[str, Spread | None]
    ratio: Spread | None
    """Our figure divided by the other side's, in the pairs that have both."""
    totals: dict[str, float] | None
    """Each side's sum over the pairs in which all sides were measured, if the figure is one of `COUNTS`."""
    ratio_of_totals: float | None


def summarize(pairs: Sequence[Pair], sides: Sequence[str]) -> dict[str, Summary]:
    """Return the summary of each figure that any run has."""
    summaries = {}
    for name in dict.fromkeys(name for pair in pairs for run in pair.values() for name in run.figures):
        values = [{side: run.figures[name] for side, run in pair.items() if name in run.figures} for pair in pairs]
        complete = [each for each in values if len(each) == len(sides)]
        totals = {side: sum(each[side] for each in complete) for side in sides} if name in COUNTS and complete else None
        summaries[name] = Summary(
            sides={side: Spread.of([each[side] for each in values if side in each]) for side in sides},
            ratio=Spread.of([each[OURS] / each[OTHER] for each in complete if each.get(OTHER)]),
            totals=totals,
            ratio_of_totals=totals[OURS] / totals[OTHER] if totals and totals.get(OTHER) else None,
        )
    return summaries


def to_json(results: Mapping[str, Sequence[Pair]], sides: Sequence[str]) -> dict[str, object]:
    """Return the summary and all runs of each load."""
    loads = {
        load: {
            "summary": {name: asdict(summary) for name, summary in summarize(pairs, sides).items()},
            "pairs": [{side: {**run.figures, "error": run.error} for side, run in pair.items()} for pair in pairs],
        }
        for load, pairs in results.items()
    }
    return {"loads": loads}


def make_tables(results: Mapping[str, Sequence[Pair]], sides: Sequence[str]) -> Iterator[Table]:
    """Yield a table for each load."""
    columns = [*sides, "ratio"] if OTHER in sides else sides
    for load, pairs in results.items():
        errors = [f"{side}, run {number}: {run.error}" for number, pair in enumerate(pairs, 1) for side, run in pair.items() if run.error]
        table = Table(load, *columns, caption="\n".join(errors), caption_justify="left")
        for label, *cells in _rows(summarize(pairs, sides)):
            table.add_row(label, *cells[: len(columns)])
        yield table


def _rows(summaries: Mapping[str, Summary]) -> Iterator[list[str]]:
    for name, label in LABELS.items():
        if (summary := summaries.get(name)) is None:
            continue
        yield [label, *(str(spread or "") for spread in (*summary.sides.values(), summary.ratio))]
        if summary.totals and any(summary.totals.values()):
            yield [f"{label}, total", *map(_number, (*summary.totals.values(), summary.ratio_of_totals))]


def _number(value: float | None) -> str:
    if value is None:
        return ""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"
