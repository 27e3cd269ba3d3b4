"""What throughput across shards is worked out from."""

import pytest

from benchmarks.cross_shard import block_contents, cells, crossing_times, percent_of
from benchmarks.limits import BlockContents, Costs, bottleneck, uses
from benchmarks.load.watching import ObservedBlock, ShardObservations
from primitives.parameters import Parameters

PARAMETERS = Parameters()
IDLE = Costs(seconds=10, executors=1, nodes=2, busy=4, executing=0.5, executions=10, views_lost=0)


def test_nothing_crosses_on_one_shard() -> None:
    assert cells((1, 2), ("0", "50", "uniform")) == [(1, "0"), (2, "0"), (2, "50"), (2, "uniform")]


@pytest.mark.parametrize(("share", "shards", "percent"), [("0", 1, 0), ("10", 4, 10), ("uniform", 2, 50), ("uniform", 4, 75)])
def test_a_uniform_share_sends_as_much_to_each_shard(share: str, shards: int, percent: int) -> None:
    assert percent_of(share, shards) == percent


SHARDS = (
    ShardObservations("", [ObservedBlock(1, 1.0, 21_000, ("local", "crossing"), ())]),
    ShardObservations(
        "", [ObservedBlock(1, 2.0, 42_000, ("other",), ("delivery",)), ObservedBlock(2, 9.0, 42_000, ("late",), ("from before",))]
    ),
)


def test_blocks_between_two_moments_count() -> None:
    crossing = {"crossing", "late"}
    assert block_contents(SHARDS, crossing, 0, 9.0) == [BlockContents(21_000, 1, 1, 0), BlockContents(42_000, 1, 0, 1)]
    assert block_contents(SHARDS, crossing, 2.0, 9.5) == [BlockContents(42_000, 1, 0, 1), BlockContents(42_000, 0, 1, 1)]


def test_the_time_of_a_crossing_is_from_inclusion_to_credit() -> None:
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
def test_the_bottleneck_is_the_limit_that_was_used_most(block: BlockContents, costs: Costs, name: str, used: float) -> None:
    found = uses([block], costs, PARAMETERS, cores=2)
    assert bottleneck(found) == (name, pytest.approx(used))


def test_without_a_block_no_limit_of_blocks_was_used() -> None:
    found = uses([], Costs(10, 1, 2, 4, 0, 0, 0), PARAMETERS, cores=2)
    assert bottleneck(found) == ("processor, most of it node time", pytest.approx(0.2))
