"""The figures and the narration of the scenario `tools` follow from its parameters."""

import pytest

from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario


def test_subscriber_with_few_calls_pays_more_per_call():
    run = run_scenario("tools", "calls=4", "hours=3", "price=0.01", "flat_price=0.6")
    assert run.row("Ada, subscribed")["per call"] == COIN // 20
    assert run.account("node").earned == (60 + 12 + 4) * COIN // 100
    assert "Settling 28 calls took 5 transactions" in run.text
    assert "For 61 calls or more, a subscription is cheaper" in run.text
    assert "refused 8 further calls" in run.text


@pytest.mark.release
def test_no_call_is_refused_in_a_single_hour():
    run = run_scenario("tools", "calls=1", "hours=1")
    assert run.row("Cleo, stops paying")["refused"] == "0"
    assert "makes 1 call per hour" in run.text
    assert "Cleo's deposit lasted to the end" in run.text


@pytest.mark.parametrize(
    ("assignments", "message"),
    [(("calls=2000", "hours=3"), "6,000 calls.*lower calls or hours"), (("price=0.25", "calls=100"), "100 coins.*lower price")],
)
def test_too_many_calls_are_rejected(assignments, message):
    with pytest.raises(InvalidParameter, match=message):
        run_scenario("tools", *assignments)
