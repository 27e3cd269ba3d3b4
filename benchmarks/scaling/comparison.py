"""Compares the results of networks of different sizes and committee modes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from operator import truediv

from benchmarks.scaling.measure import Result
from benchmarks.statistics import rounded

GROWTH_MIN = 1.7
"""Target for the factor by which throughput grows when nodes and shards double."""
COST_MAX = {8: 0.6, 16: 0.35}
"""Target, by number of nodes, for CPU time per node with sampled committees relative to all validators on all shards."""


@dataclass(frozen=True, slots=True)
class Row:
    """The scaling results for one network size. A field is None if it was not measured or has nothing to compare with."""

    nodes: int
    shards: int
    per_second: float | None
    """Transfers per second at full load."""
    growth: float | None
    used_share: float | None
    sampled_seconds: float
    """CPU seconds per node with sampled committees, at the fixed comparison load."""
    everyone_seconds: float | None
    is_load_met: bool
    """Whether all networks of this size kept up with the comparison load. If not, their CPU times are not comparable."""
    idle_share: float | None
    """Fraction of one CPU that the average node used without transactions."""
    longest_gap_seconds: float | None
    growth_halves: tuple[float, ...]
    """`growth` in the first and in the second half of the measurement. Empty if unknown."""

    @property
    def cost(self) -> float | None:
        """The CPU time per node when each shard has its own committee, divided by the time when every validator runs every shard."""
        return None if self.everyone_seconds is None else self.sampled_seconds / self.everyone_seconds

    def as_json(self) -> dict[str, object]:
        return {
            "nodes": self.nodes,
            "shards": self.shards,
            "transfers_per_second": rounded(self.per_second, 1),
            "growth": rounded(self.growth, 3),
            "used_share": rounded(self.used_share, 4),
            "sampled_cpu_seconds_per_node": round(self.sampled_seconds, 3),
            "everyone_cpu_seconds_per_node": rounded(self.everyone_seconds, 3),
            "cost": rounded(self.cost, 3),
            "is_load_met": self.is_load_met,
            "idle_share": rounded(self.idle_share, 4),
            "longest_gap_seconds": rounded(self.longest_gap_seconds, 1),
            "growth_halves": [round(growth, 3) for growth in self.growth_halves],
        }


LOAD_MET_MIN = 0.9
"""Fraction of the comparison load that a network must mine to count as keeping up. Counting ends between two blocks."""


def compare(results: Sequence[Result], equal_rate: float) -> list[Row]:
    """Combine the results into one row per network size. `equal_rate` is the transfers per second at which CPU time was compared."""
    rows: list[Row] = []
    halves_before: tuple[float, ...] = ()
    everyone = {result.setup.nodes: result for result in results if result.setup.committees == "everyone"}
    for result in results:
        if result.setup.committees == "everyone":
            continue
        setup = result.setup
        other = everyone.get(result.setup.nodes)
        before = rows[-1].per_second if rows else None
        growth = result.per_second / before if before and result.per_second is not None else None
        rows.append(
            Row(
                nodes=setup.nodes,
                shards=setup.shards,
                per_second=result.per_second,
                growth=growth,
                used_share=result.used_share,
                sampled_seconds=result.node_seconds,
                everyone_seconds=None if other is None else other.node_seconds,
                is_load_met=all(each.mined_at_equal_load >= LOAD_MET_MIN * equal_rate for each in (result, other) if each is not None),
                idle_share=result.idle_share,
                longest_gap_seconds=result.longest_gap_seconds,
                growth_halves=tuple(map(truediv, result.halves, halves_before)) if all(halves_before) else (),
            )
        )
        halves_before = result.halves
    return rows
