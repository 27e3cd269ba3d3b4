"""The result type of the benchmarks, and percentiles."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass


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

    @property
    def is_reached(self) -> bool | None:
        """Whether the value meets its target, or None if it has no target."""
        if self.target is None:
            return None
        return self.value >= self.target if self.at_least else self.value <= self.target

    def as_json(self) -> dict[str, object]:
        return asdict(self) | {"reached": self.is_reached}


def percentile(values: Sequence[float], share: float) -> float:
    """Return the nearest-rank percentile: the smallest value that at least `share` of the values do not exceed."""
    assert values, "no values, no percentile"
    assert 0 < share <= 1
    ordered = sorted(values)
    rank = max(1, -(-len(ordered) * round(share * 1000) // 1000))
    return ordered[rank - 1]
