"""Compares shardnet with another network, or several numbers of shards. Runs alternate, so that machine noise affects all alike."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from statistics import median
from typing import TypeVar

from benchmarks.load.outcome import Outcome
from benchmarks.load.tenths import FIGURES
from benchmarks.statistics import rounded

BLOCKS_MIN = 10
"""Blocks per shard that each run of a comparison needs. In a shorter run, the timing of single blocks decides the ratio."""
BLOCKS_ADVISED = 13
"""Blocks that the advice for a short run aims at. The margin covers a next run that is faster."""
TRANSACTIONS_STEP = 1_000

Result = TypeVar("Result")


@dataclass(frozen=True, slots=True)
class Pair:
    """The results of back-to-back runs on shardnet and on the network that it is compared with."""

    shardnet: Outcome
    other: Outcome

    @property
    def ratio(self) -> float | None:
        """The throughput of shardnet divided by that of the other network, or None if that mined nothing."""
        return self.shardnet.steady_per_second / self.other.steady_per_second if self.other.steady_per_second else None

    @property
    def cpu_ratio(self) -> float | None:
        """The CPU time per transaction of shardnet divided by that of the other network, or None if one was not measured."""
        ours = self.shardnet.network_cpu_us_per_transaction
        theirs = self.other.network_cpu_us_per_transaction
        return ours / theirs if ours and theirs else None

    def as_json(self, other_name: str) -> dict[str, object]:
        ratios = {"ratio": rounded(self.ratio, 3), "cpu_ratio": rounded(self.cpu_ratio, 3)}
        return {**ratios, "shardnet": self.shardnet.as_json(), other_name: self.other.as_json()}


@dataclass(frozen=True, slots=True)
class Comparison:
    """The results of all pairs of runs."""

    pairs: tuple[Pair, ...]
    other_name: str
    """The name of the other side in the table and in JSON."""

    @property
    def sides(self) -> dict[str, list[Outcome]]:
        """The runs of each side, by its name."""
        return {"shardnet": [pair.shardnet for pair in self.pairs], self.other_name: [pair.other for pair in self.pairs]}

    @property
    def ratios(self) -> list[float]:
        """The throughput ratio of each pair in which the other network mined something."""
        return [pair.ratio for pair in self.pairs if pair.ratio is not None]

    @property
    def median_ratio(self) -> float | None:
        """The median throughput ratio of shardnet to the other network, or None if that never mined anything."""
        return median(self.ratios) if self.ratios else None

    @property
    def fewest_blocks(self) -> int:
        """The number of blocks in the shortest run of either side."""
        return min(run.steady_blocks for pair in self.pairs for run in (pair.shardnet, pair.other))

    @property
    def advised_transactions(self) -> int:
        """The number of transactions that gives each run enough blocks."""
        return max(_advised_transactions(run, 1) for pair in self.pairs for run in (pair.shardnet, pair.other))

    def as_json(self) -> dict[str, object]:
        pairs = [pair.as_json(self.other_name) for pair in self.pairs]
        sides = {name: _side_as_json(runs) for name, runs in self.sides.items()}
        return {"median_ratio": rounded(self.median_ratio, 3), **_length_as_json(self.fewest_blocks), "sides": sides, "pairs": pairs}


def tenths_figures(runs: Sequence[Outcome]) -> dict[str, list[float | None]]:
    """Return each figure of the tenths by its name in JSON, with one value per run that measured them."""
    return {figure.name: [figure.read(run.tenths) for run in runs if run.tenths is not None] for figure in FIGURES}


def _side_as_json(runs: Sequence[Outcome]) -> dict[str, object]:
    """Return the median and range of a side's figures over its runs. A figure that no run measured is None."""
    figures: dict[str, list[float | None]] = {
        "steady_per_second": [run.steady_per_second for run in runs],
        "network_cpu_us_per_transaction": [run.network_cpu_us_per_transaction for run in runs],
        "peak_memory_mb": [run.peak_memory_mb for run in runs],
    }
    return {name: _spread(values) for name, values in (figures | tenths_figures(runs)).items()}


def _spread(values: Sequence[float | None]) -> dict[str, object] | None:
    known = [value for value in values if value is not None]
    return {"median": round(median(known), 3), "range": [round(min(known), 3), round(max(known), 3)]} if known else None


def _advised_transactions(run: Outcome, shards: int) -> int:
    """Return a round number of transactions that lasts for `BLOCKS_ADVISED` blocks per shard, even if each is like the run's fullest."""
    compared_share = 1.0 if run.tenths is None else 0.8
    needed = max(run.transactions, BLOCKS_ADVISED * shards * run.fullest_block_transactions / compared_share)
    return TRANSACTIONS_STEP * math.ceil(needed / TRANSACTIONS_STEP)


def _length_as_json(fewest_blocks: int) -> dict[str, object]:
    return {"fewest_blocks": fewest_blocks, "is_long_enough": fewest_blocks >= BLOCKS_MIN}


def compare(shardnet: Callable[[], Outcome], other: Callable[[], Outcome], pairs: int, other_name: str = "anvil") -> Comparison:
    """Measure pairs of runs on shardnet and on another network, alternating which goes first."""
    return Comparison(tuple(map(Pair, *take_turns([shardnet, other], pairs))), other_name)


@dataclass(frozen=True, slots=True)
class ShardComparison:
    """The results of the same load on networks with different numbers of shards."""

    runs: Mapping[int, tuple[Outcome, ...]]
    """The result of each round, by number of shards. The first entry is the baseline."""

    def ratios(self, shards: int) -> list[float]:
        """Return each round's throughput with `shards` shards, divided by that of the first network. Skip rounds whose divisor is 0."""
        rounds = zip(next(iter(self.runs.values())), self.runs[shards], strict=True)
        return [run.steady_per_second / baseline.steady_per_second for baseline, run in rounds if baseline.steady_per_second]

    def median_ratio(self, shards: int) -> float | None:
        """Return the median of `ratios`, or None if the baseline mined nothing."""
        return median(ratios) if (ratios := self.ratios(shards)) else None

    @property
    def fewest_blocks(self) -> int:
        """The number of blocks per shard in the shortest run."""
        return min(run.steady_blocks // shards for shards, runs in self.runs.items() for run in runs)

    @property
    def advised_transactions(self) -> int:
        """The number of transactions that gives each run enough blocks."""
        return max(_advised_transactions(run, shards) for shards, runs in self.runs.items() for run in runs)

    def as_json(self) -> dict[str, object]:
        networks = [
            {"shards": shards, "median_ratio": rounded(self.median_ratio(shards), 3), "runs": [run.as_json() for run in runs]}
            for shards, runs in self.runs.items()
        ]
        return {**_length_as_json(self.fewest_blocks), "networks": networks}


def compare_shards(networks: Mapping[int, Callable[[], Outcome]], rounds: int) -> ShardComparison:
    """Measure each network, given by its number of shards, once per round."""
    return ShardComparison(dict(zip(networks, take_turns(list(networks.values()), rounds), strict=True)))


def take_turns(runs: Sequence[Callable[[], Result]], rounds: int) -> list[tuple[Result, ...]]:
    """Return the results of each run, one per round. Every other round runs in reverse order."""
    orders = (-1 if number % 2 else 1 for number in range(rounds))
    return list(zip(*([run() for run in runs[::order]][::order] for order in orders), strict=True))
