"""Runs the same transactions alternately on fresh shardnet and anvil networks, so that machine noise affects both alike."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from statistics import median

from benchmarks.load.outcome import Outcome


@dataclass(frozen=True, slots=True)
class Pair:
    """The results of back-to-back runs on shardnet and on anvil."""

    shardnet: Outcome
    anvil: Outcome

    @property
    def ratio(self) -> float | None:
        """The throughput of shardnet divided by that of anvil, or None if anvil mined nothing."""
        return self.shardnet.mined_per_second / self.anvil.mined_per_second if self.anvil.mined_per_second else None


@dataclass(frozen=True, slots=True)
class Comparison:
    """The results of all pairs of shardnet and anvil runs."""

    pairs: tuple[Pair, ...]

    @property
    def median_ratio(self) -> float | None:
        """The median throughput ratio of shardnet to anvil, or None if anvil never mined anything."""
        ratios = [pair.ratio for pair in self.pairs if pair.ratio is not None]
        return median(ratios) if ratios else None

    def as_json(self) -> dict[str, object]:
        pairs = [{"ratio": _rounded(pair.ratio), "shardnet": pair.shardnet.as_json(), "anvil": pair.anvil.as_json()} for pair in self.pairs]
        return {"median_ratio": _rounded(self.median_ratio), "pairs": pairs}


def compare(shardnet: Callable[[], Outcome], anvil: Callable[[], Outcome], pairs: int) -> Comparison:
    """Measure pairs of shardnet and anvil runs, alternating which goes first."""
    found = []
    for number in range(pairs):
        if number % 2:
            theirs, ours = anvil(), shardnet()
        else:
            ours, theirs = shardnet(), anvil()
        found.append(Pair(ours, theirs))
    return Comparison(tuple(found))


def _rounded(ratio: float | None) -> float | None:
    return None if ratio is None else round(ratio, 3)
