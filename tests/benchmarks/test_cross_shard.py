"""The calculations behind the cross-shard throughput benchmark."""

import pytest

from benchmarks.cross_shard import block_contents, cells, crossing_times, percent_of
from benchmarks.limits import BlockContents, Costs, bottleneck, outbox_warning, uses
from benchmarks.load.watching import ObservedBlock, ShardObservations
from primitives.limits import limit_parameters
from primitives.parameters import Parameters
from primitives.settings.message_limit import SendingLimit

PARAMETERS = Parameters()
IDLE = Costs(seconds=10, executors=1, nodes=2, busy=4, executing=0.5, executions=10, views_lost=0)


def test_single_shard_benchmark_has_no_cross_shard_cases() -> None:
    assert cells((1, 2), ("0", "50", "uniform")) == [(1, "0"), (2, "0"), (2, "50"), (2, "uniform")]


@pytest.mark.parametrize(("share", "shards", "percent"), [("0", 1, 0), ("10", 4, 10), ("uniform", 2, 50), ("uniform", 4, 75)])
def test_uniform_option_spreads_transfers_evenly_over_all_shards(share: str, shards: int, percent: int) -> None:
    assert percent_of(share, shards) == percent


SHARDS = (
    ShardObservations("", [ObservedBlock(1, 1.0, 21_000, ("local", "crossing"), ())]),
    ShardObservations(
        "", [ObservedBlock(1, 2.0, 42_000, ("other",), ("delivery",)), ObservedBlock(2, 9.0, 42_000, ("late",), ("from before",))]
    ),
)


def test_block_contents_include_only_blocks_within_the_time_window() -> None:
    crossing = {"crossing", "late"}
    assert block_contents(SHARDS, crossing, 0, 9.0) == [BlockContents(21_000, 1, 1, 0), BlockContents(42_000, 1, 0, 1)]
    assert block_contents(SHARDS, crossing, 2.0, 9.5) == [BlockContents(42_000, 1, 0, 1), BlockContents(42_000, 0, 1, 1)]


def test_cross_shard_latency_runs_from_inclusion_to_credit() -> None:
    assert crossing_times(SHARDS, {"delivery": "crossing", "not there yet": "late"}) == [1.0]


@pytest.mark.parametrize(
    ("block", "costs", "name", "used"),
    [
        (BlockContents(29_700_000, 0, 0, 0), IDLE, "gas limit", 0.99),
        (BlockContents(0, 0, 0, 714), IDLE, "inbound share", 714 * 21_000 / 15_000_000),
        (BlockContents(0, 0, 500, 0), IDLE, "receipts cap", 1.0),
        (BlockContents(0, 0, 0, 0), Costs(10, 1, 2, 4, 2.4, 10, 0), "builder time", 0.96),
        (BlockContents(0, 0, 0, 0), Costs(10, 9, 8, 19, 0.5, 10, 0), "processor, most of it executor time", 0.95),
        (BlockContents(0, 0, 0, 0), Costs(10, 8, 9, 19, 0.5, 10, 0), "processor, most of it node time", 0.95),
    ],
)
def test_bottleneck_is_the_limit_with_the_highest_utilization(block: BlockContents, costs: Costs, name: str, used: float) -> None:
    found = uses([block], costs, PARAMETERS, cores=2)
    assert bottleneck(found) == (name, pytest.approx(used))


def test_limits_follow_the_rules_of_the_network() -> None:
    parameters = Parameters(rules_version=4, rules_draft=1, **limit_parameters(4))
    found = uses([BlockContents(0, 0, 1024, 1000)], IDLE, parameters, cores=2)
    assert (found["receipts cap"], found["inbound share"]) == (0.25, 0.7)


def test_full_outbox_names_the_options_that_widen_it() -> None:
    assert "raise --messages-per-block, or add --rules 4" in outbox_warning(434, SendingLimit(3, 500))
    assert "shardnet upgrade --rules 5" in outbox_warning(500, SendingLimit(3, 500), is_fresh=False)
    assert outbox_warning(500, SendingLimit(4, 4096)) is None


def test_bottleneck_is_the_cpu_when_there_are_no_blocks() -> None:
    found = uses([], Costs(10, 1, 2, 4, 0, 0, 0), PARAMETERS, cores=2)
    assert bottleneck(found) == ("processor, most of it node time", pytest.approx(0.2))
