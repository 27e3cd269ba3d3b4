"""The figures and the narration of the scenario `art` follow from its parameters."""

import pytest

from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario


def test_royalty_above_the_markets_cap_is_reported_as_capped():
    run = run_scenario("art", "royalty_bp=5000", "shares=60/40")
    assert run.row("2nd")["artists"] == 10 * COIN
    assert run.account("artist Jon").earned == 79 * COIN // 10
    assert "shares of 60 and 40 %" in run.text
    assert "ask for a royalty of 50 %" in run.text
    assert "The artists earned 19.75 coins from both sales.\nThe market pays royalties of at most 25 %" in run.text


@pytest.mark.release
def test_report_mentions_neither_a_royalty_income_nor_another_shard_if_there_is_none():
    run = run_scenario("art", "royalty_bp=0", shards=1)
    assert run.row("2nd")["artists"] == 0
    assert run.outcome.story.lesson.startswith("Without a royalty")
    assert "other shard" not in run.text
