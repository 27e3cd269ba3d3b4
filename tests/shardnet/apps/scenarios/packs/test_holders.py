"""The books of the scenario `holders` credit the trading fees to the staker and the liquidity provider."""

import pytest

from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario

HANA = "Hana, who stakes"


def test_staker_and_liquidity_provider_earn_the_fees():
    run = run_scenario("holders", "rounds=1", "trade_max=1", "liquidity_bp=100", "holders_bp=200", "staked=500")
    coins, tokens, for_stakers, for_filler = 80, 8_000, 0, 0
    for _ in range(4):
        bought = tokens * 0.99 / (coins + 0.99)
        sold = bought * 0.98 / 2
        coins, tokens = coins + 1, tokens - bought
        coins, tokens = coins * tokens / (tokens + sold * 0.97), tokens + sold * 0.98
        for_stakers += (bought + sold) * 0.02
        for_filler += sold * 0.01
    assert run.account(HANA, "PBL").earned == run.row(HANA)["income"] == pytest.approx(for_stakers * COIN)
    assert run.account("filler", "PBL").earned / COIN == pytest.approx(for_filler)
    assert run.account("filler").earned / COIN == pytest.approx(0.04)
    assert run.account("Ivo, who does not", "PBL").earned == 0
    assert "pays 1 % to the filler and 2 % to stakers.\n4 traders buy and sell for 1 round." in run.text


@pytest.mark.release
def test_staking_earns_nothing_without_a_fee():
    run = run_scenario("holders", "holders_bp=0", shards=1)
    assert run.row(HANA)["income"] == 0
    assert run.outcome.story.lesson.startswith("Staking creates no income")
    assert "other shard" not in run.text


@pytest.mark.release
def test_traders_never_spend_more_than_they_have():
    run = run_scenario("holders", "rounds=20", "trade_max=50", "liquidity_bp=1000", "holders_bp=1000", shards=1)
    traders = run.account("traders")
    assert 300 * COIN < -(traders.change + traders.costs) <= 360 * COIN
