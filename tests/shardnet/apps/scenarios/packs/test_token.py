"""The figures and the narration of the scenario `token` follow from its parameters."""

import pytest

from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario

# One purchase for 30 coins from a pool of 30 coins and 6,000 tokens, with fees of 0.25 % and 0.05 %.
ONE_PLAYER = ("players=1", "spent=30")
SOLD_BY_POOL = 6_000 * 29.925 / 59.925
INCOME = SOLD_BY_POOL * 0.9995


@pytest.mark.long
def test_burned_tokens_are_the_arcades_spending_and_leave_the_price_unchanged():
    run = run_scenario("token", *ONE_PLAYER, "burn_percent=90")
    arcade = run.account("arcade", "PLAY")
    assert (arcade.earned / COIN, arcade.spent / COIN) == pytest.approx((INCOME, 0.9 * INCOME))
    assert run.account("burned", "PLAY").change == arcade.spent
    assert run.row("after the unlock")["coins"] / COIN == pytest.approx(price_after_selling(2_000))
    assert run.account("maker").earned / COIN == pytest.approx(0.075)
    assert "The arcade has 1 player." in run.text
    assert "burns 90 % of its income" in run.text
    assert "did not move the price" in run.text
    assert "An unlock takes most of the gain back" in run.text


@pytest.mark.release
@pytest.mark.parametrize("percent", [0, 90])
def test_burning_supports_the_price_if_the_arcade_sells_the_rest(percent):
    run = run_scenario("token", *ONE_PLAYER, f"burn_percent={percent}", "cash_out_percent=100")
    assert run.row("after the arcade sold")["coins"] / COIN == pytest.approx(price_after_selling(INCOME * (100 - percent) / 100))
    assert run.account("arcade", "PLAY").change == 0
    assert "did not move the price" not in run.text


@pytest.mark.release
@pytest.mark.parametrize(("locked", "effect"), [(100, "takes part of the gain back"), (4_000, "pushes the price below where it started")])
def test_lesson_follows_from_the_size_of_the_unlock(locked, effect):
    run = run_scenario("token", f"locked={locked}", shards=1)
    assert effect in run.outcome.story.lesson
    assert "arcade's shard" not in run.text


def test_more_tokens_than_the_supply_are_rejected():
    with pytest.raises(InvalidParameter, match="more than the supply of 10,000 tokens"):
        run_scenario("token", "locked=4000", "filled=6001")


def price_after_selling(tokens):
    """Return the price of 1,000 tokens after the purchase and one sale."""
    reserve = 6_000 - SOLD_BY_POOL
    coins = 60 * reserve / (reserve + tokens * 0.997)
    return 1_000 * coins / (reserve + tokens * 0.9995)
