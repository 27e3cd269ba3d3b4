"""The scenario `dao` reports every outcome of the vote on the grant, with its reason."""

import pytest

from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario

release = pytest.mark.release


@pytest.mark.long
@pytest.mark.parametrize(
    ("assignment", "reason"),
    [
        ("whale=42", "it needed more votes for it than against it"),
        pytest.param("support_percent=0", "The grant gets the votes of 0 holders", marks=release),
        pytest.param("quorum_bp=9000", "missed the quorum of 90 %: only 82 of 96 locked tokens voted", marks=release),
        pytest.param("quorum_min=43", "only 42 of the 43 votes that it needed", marks=release),
        pytest.param("grant=52.5", "it asks for more than the treasury holds", marks=release),
    ],
)
def test_unpaid_grant_is_a_result(assignment, reason):
    run = run_scenario("dao", assignment)
    assert (run.row("grant")["outcome"], run.account("builder").earned) == ("not paid", 0)
    assert reason in run.text
    assert "The treasury had 50 coins, and has 52." in run.text


@release
def test_report_says_when_a_grant_passes_only_because_the_quorum_ignores_unlocked_tokens():
    votes = "whale=1", "holders=1", "holder=2", "support_percent=100", "borrowed=997"
    run = run_scenario("dao", *votes, "grant=52", "quorum_min=2", shards=1)
    assert run.account("builder").earned == 52 * COIN
    assert "A whale has 1 vote, and one holder has 2." in run.text
    assert "Only 3 of all 1,000 tokens voted" in run.text
