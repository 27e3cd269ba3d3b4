"""The calculations behind the figures of `shardnet bench scaling`."""

import pytest

from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.scaling.comparison import compare
from benchmarks.scaling.measure import Plan, Result, rate_of
from benchmarks.scaling.network import Setup
from benchmarks.scaling.report import make_table


def block(number: int, at: float, transfers: int) -> ObservedBlock:
    return ObservedBlock(number, at, 0, tuple(f"{number}.{i}" for i in range(transfers)), ())


def test_throughput_sums_the_shards_and_ignores_blocks_outside_the_time_window() -> None:
    first = ShardObservations("", [block(1, 2.0, 1000), block(2, 10.0, 70), block(3, 18.0, 80), block(4, 28.0, 100), block(5, 40.0, 1000)])
    second = ShardObservations("", [block(1, 12.0, 999), block(2, 22.0, 50)])
    assert rate_of([first, second], 5.0, 30.0) == pytest.approx(180 / 18 + 50 / 10)
    assert rate_of([second], 15.0, 30.0) == 0, "one block is no block time"


def test_comparison_reports_throughput_growth_and_relative_cpu_cost_per_network_size() -> None:
    results = [
        Result(Setup(4, 1, "sampled"), 100.0, 0.09, 2.0, 40.0),
        Result(Setup(8, 2, "sampled"), 180.0, 0.09, 1.5, 39.0),
        Result(Setup(8, 2, "everyone"), None, None, 3.0, 38.0),
        Result(Setup(16, 4, "sampled"), 300.0, 0.09, 1.2, 40.0),
        Result(Setup(16, 4, "everyone"), None, None, 6.0, 12.0),
    ]
    small, middle, large = compare(results, 40.0)
    assert (small.growth, small.cost) == (None, None)
    assert (middle.growth, middle.cost, middle.is_load_met) == (1.8, 0.5, True)
    assert large.growth == pytest.approx(5 / 3)
    assert not large.is_load_met


def test_cpu_time_is_compared_even_when_throughput_was_not_measured() -> None:
    results = [Result(Setup(8, 2, "sampled"), None, None, 1.5, 40.0), Result(Setup(8, 2, "everyone"), None, None, 3.0, 40.0)]
    (row,) = compare(results, 40.0)
    assert [row.as_json()[name] for name in ("transfers_per_second", "growth", "cost")] == [None, None, 0.5]


def test_table_omits_throughput_growth_if_the_nodes_were_not_saturated() -> None:
    results = [Result(Setup(4, 1, "sampled"), 375.0, 0.09, 2.0, 40.0), Result(Setup(8, 2, "sampled"), 750.0, 0.05, 1.5, 40.0)]
    growth = make_table(compare(results, 40.0), Plan(0.1, 4.0, 20.0, 40.0, 1500)).columns[3]
    assert list(growth.cells) == ["", "nodes not saturated: raise --backlog above 1500"]
