"""The figures and the narration of the scenario `land` follow from its parameters."""

import pytest

from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario


def test_income_is_reported_with_the_number_of_payments_that_it_covers():
    run = run_scenario("land", "months=12", "world_percent=25", "shoppers=1", "plots=1", "tickets=2")
    assert run.row("rent") == {"income of the world": "rent", "coins": 3 * COIN, "how often": "12 months"}
    assert run.row("shop") == {"income of the world": "shop", "coins": COIN // 2, "how often": "1 sale"}
    # One plot, the rent, the shop, half of the advertising, and 5 % of three ticket sales.
    assert run.account("world").earned == (1000 + 300 + 50 + 100 + 15) * COIN // 100
    assert "sells 1 plot of land" in run.text
    assert "gets 25 % of any rent" in run.text
    assert "paid 10 coins for a plot and earned 10 coins with it" in run.text


@pytest.mark.release
def test_table_matches_the_worlds_earnings_to_the_wei_when_shares_are_rounded():
    run = run_scenario("land", "rent=0.000000000000000007", "world_percent=33", "tickets=13", "shoppers=15", "views=0")
    assert run.row("rent")["coins"] == 7
    assert sum(row[1] for row in run.outcome.story.tables[0].rows) == run.account("world").earned


def test_lease_that_the_tenant_cannot_afford_is_rejected():
    with pytest.raises(InvalidParameter, match=r"costs 120 coins.*lower rent or months"):
        run_scenario("land", "rent=10", "months=12")
