"""The figures and the narration of the scenario `storage` follow from its parameters."""

import pytest

from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario


def test_deal_survives_two_missed_proofs():
    run = run_scenario("storage", "lost_in=3", "price=2", "leaves=5")
    assert run.row("loses it") == {"who": "loses it", "proofs": "3", "missed": "2", "earned": 6 * COIN, "lost": 0, "refunded": 4 * COIN}
    assert (run.account("client").earned, run.account("client").spent) == (10 * COIN, 16 * COIN)
    assert "2 coins per period to store 5 KiB" in run.text
    assert "lost the data missed 2 proofs, fewer than 3, so its deal survived" in run.text
    assert "never had the data missed 5 proofs and forfeited its collateral" in run.text


@pytest.mark.release
def test_nobody_forfeits_collateral_in_a_deal_of_one_period():
    run = run_scenario("storage", "periods=1")
    assert run.account("client").earned == 0
    assert "deal ended before it lost the data" in run.text
    assert "never had the data missed 1 proof, fewer than 3" in run.text


@pytest.mark.release
def test_provider_without_collateral_is_not_said_to_forfeit_any():
    assert "missed 5 proofs, but had no collateral to lose" in run_scenario("storage", "collateral=0").text


def test_deals_that_the_client_cannot_afford_are_rejected():
    with pytest.raises(InvalidParameter, match=r"cost 120 coins.*lower price or periods"):
        run_scenario("storage", "price=4", "periods=10")
