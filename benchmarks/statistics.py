"""The result type of the benchmarks, its output, and percentiles."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from statistics import median

import click

PAIRS = 5
"""Number of pairs that a comparison measures by default."""


@dataclass(frozen=True, slots=True)
class Figure:
    """One measured value of a benchmark, with its optional target."""

    benchmark: str
    name: str
    value: float
    unit: str
    target: float | None = None
    """The limit that the value should meet, in the same unit, or None if there is none."""
    at_least: bool = False
    """True if the target is a minimum, False if it is a maximum."""
    range: tuple[float, float] | None = None
    """The lowest and the highest of the pairs whose median `value` is, or None for a single measurement."""

    @classmethod
    def of_pairs(
        cls, benchmark: str, name: str, values: Sequence[float], unit: str = "x", target: float | None = None, *, at_least: bool = False
    ) -> Figure:
        """Return the median and range of `values`, one per pair of runs."""
        return cls(
            benchmark=benchmark,
            name=name,
            value=median(values),
            unit=unit,
            target=target,
            at_least=at_least,
            range=(min(values), max(values)),
        )

    @property
    def measured(self) -> str:
        """The value with its unit and range, as text."""
        return f"{self.value:,.2f} {self.unit}".rstrip() + ("" if self.range is None else " ({:,.2f} to {:,.2f})".format(*self.range))

    @property
    def is_reached(self) -> bool | None:
        """Whether the value meets its target, or None if it has no target."""
        if self.target is None:
            return None
        return self.value >= self.target if self.at_least else self.value <= self.target

    def as_json(self) -> dict[str, object]:
        return asdict(self) | {"reached": self.is_reached}


def show(figures: Sequence[Figure], as_json: bool) -> None:
    """Print figures as JSON, or one per line."""
    if as_json:
        click.echo(json.dumps([figure.as_json() for figure in figures], indent=2))
        return
    for figure in figures:
        verdict = f"{'at least' if figure.at_least else 'at most'} {figure.target or 0:,g}: {'reached' if figure.is_reached else 'MISSED'}"
        click.echo(f"{figure.name:<56} {figure.measured:<24} {'' if figure.target is None else verdict}".rstrip())


def percentile(values: Sequence[float], share: float) -> float:
    """Return the nearest-rank percentile: the smallest value that at least `share` of the values do not exceed."""
    assert values, "no values, no percentile"
    assert 0 < share <= 1
    ordered = sorted(values)
    rank = max(1, -(-len(ordered) * round(share * 1000) // 1000))
    return ordered[rank - 1]


def rounded(value: float | None, digits: int) -> float | None:
    """Round a figure for JSON. None stands for a figure that was not measured."""
    return None if value is None else round(value, digits)
