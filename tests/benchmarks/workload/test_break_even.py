"""The search for the break-even share trusts only measured rows."""

import pytest

from shardnet.cli.verify.workload.report import describe
from shardnet.workload.break_even import find_break_even
from shardnet.workload.results import Bottleneck, Figures, Limit, Row, Study


def row(rate, is_steady=True, *, shards=2, failed=0, limit=Limit.GAS):
    unknown = dict.fromkeys(("failure", "crossed_share", "gas", "fee_wei", "local_wait_seconds", "crossing_wait_seconds"))
    total = Figures(actions_per_second=rate, succeeded=rate if failed else 1, failed=failed, **unknown)
    bottleneck = Bottleneck(limit=limit, shard=0, block_share=1, delivery_share=0, function=None, function_share=0)
    others = {"cross_percent": 0, "actions": {}, "actions_per_block": rate, "blocks": 1, "halves": (rate, rate)}
    return Row(shards=shards, total=total, is_steady=is_steady, bottleneck=bottleneck, **others)


def report(rows, break_even=(), *, follows_shard=True, offered_rate=None):
    blocks = {"gas_limit": 1, "block_seconds": 1, "highest_base_fee_wei": 1, "is_real": offered_rate is not None}
    return describe(Study(offered_rate=offered_rate, follows_shard=follows_shard, rows=rows, break_even=list(break_even), **blocks))


@pytest.mark.parametrize("predicted", [-1, 22, 60, 200])
@pytest.mark.parametrize(("true", "bracket"), [(22, (20, 25)), (20, (15, 20)), (0, (None, 0)), (101, (100, None))])
def test_a_wrong_prediction_changes_no_result(predicted, true, bracket):
    found = find_break_even(row(100), lambda percent: 100 + predicted - percent, lambda percent: row(100 + true - percent))
    assert (found.faster_at_percent, found.not_faster_at_percent, found.is_steady) == (*bracket, True)


def test_a_bracket_with_an_unsteady_row_says_so():
    assert not find_break_even(row(100), lambda percent: 122 - percent, lambda percent: row(122 - percent, percent != 25)).is_steady


@pytest.mark.parametrize("follows_shard", [True, False])
@pytest.mark.parametrize(
    ("other", "ending"),
    [
        (row(50, False), "This rests on a rate that is not steady."),
        (row(50, failed=200), "This rests on a row in which actions failed."),
        (row(50, limit=Limit.RATE), "This rests on a load that did not fill the blocks."),
        (row(0, failed=200), "2 shards cannot be compared with one, because a row has no successful action."),
    ],
)
def test_a_verdict_does_not_blame_the_shards_for_a_misleading_row(other, ending, follows_shard):
    baseline = row(100, shards=1)
    found = find_break_even(baseline, lambda percent: 0, lambda percent: other)
    assert report([baseline, other], filter(None, [found]), follows_shard=follows_shard).endswith(ending)


def test_the_waits_of_a_rate_that_is_too_high_are_not_said_to_be_those_of_a_light_load():
    assert "cross-shard actions, at the offered rate." in report([row(50, limit=Limit.NODES)], offered_rate=500)
