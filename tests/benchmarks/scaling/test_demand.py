"""The figures of `shardnet bench demand`, and its check that the gas limit was the bound."""

import pytest
from click.testing import CliRunner

from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.scaling import demand_command
from benchmarks.scaling.demand import Demand, Served, summarize


def served(sizes=(20, 50, 50, 30, 0), interval=2.0, first=1.0) -> Served:
    blocks = [ObservedBlock(number, first + number * interval, size * 21_000, ("sent",) * size, ()) for number, size in enumerate(sizes)]
    return summarize(Demand(300, 4, 2.0), [ShardObservations("", blocks)] * 2, [[100, 150, 140], [10, 25, 20]], 0.0, 0.5)


def test_partly_filled_first_and_last_blocks_count_only_for_the_waiting_time():
    result = served()
    assert (result.transfers_per_second, result.capacity_per_second, result.full_block_share) == (50, 50, 1)
    assert result.wait_mean_seconds == pytest.approx((20 * 1 + 50 * 3 + 50 * 5 + 30 * 7) / 150)
    assert (result.wait_p95_seconds, result.base_fee_factor) == (7, 2)


@pytest.mark.parametrize(
    ("change", "warning"),
    [
        ({}, None),
        ({"interval": 4.0}, "late blocks reduced throughput to 50%"),
        ({"sizes": (50, 0, 50, 50)}, "only 50% of the blocks were full"),
        ({"first": 6.0}, "the first transfers waited 3.0 block times"),
    ],
)
def test_table_and_chart_name_the_gas_limit_only_if_it_was_the_bound(change, warning, tmp_path, monkeypatch):
    monkeypatch.setattr(demand_command, "serve", lambda _, shards: served(**change) if shards == 2 else served())
    result = CliRunner().invoke(demand_command.demand, ["--chart", str(tmp_path / "a.svg")], catch_exceptions=False)
    for text in (result.stdout, (tmp_path / "a.svg").read_text()):
        assert ("The gas limit bounds these results" in text) == (warning is None)
    assert f"warning: with 2 shards, {warning}" in result.stderr if warning else "warning" not in result.stderr
