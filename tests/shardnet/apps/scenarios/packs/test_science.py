"""The figures and the narration of the scenario `science` follow from its parameters."""

import pytest

from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario


def test_lab_that_misses_its_goal_earns_nothing_while_the_other_project_is_funded():
    run = run_scenario("science", "backers=3", "goal=13", "lost_pledge=5", "parts=40/30/20/10")
    assert (run.account("lab").earned, run.account("other project").earned) == (0, 15 * COIN)
    assert run.account("backers").change + run.account("backers").costs == -15 * COIN
    assert [row[1] for row in run.outcome.story.tables[0].rows] == [12 * COIN, 0, 0, 0, 0]
    assert "The lab raises 12 coins and misses its goal" in run.text
    assert "The other project raises 15 coins and reaches its goal. It is paid for 4 milestones" in run.text
    assert "The lab's fund refunded 12 coins" in run.text
    assert "A firm buys" not in run.text


@pytest.mark.release
def test_report_mentions_neither_a_refund_nor_another_shard_if_there_is_none():
    run = run_scenario("science", "backers=1", "goal=1", "parts=100", "royalty_bp=0", shards=1)
    # The licence brings 30 coins less the market's 2.5 %, of which the lab keeps half and the backer gets 30 %.
    assert run.account("lab").earned == 4 * COIN + 14_625 * COIN // 1_000
    assert run.row("of that for each backer")["coins"] == run.account("backers").earned == 8_775 * COIN // 1_000
    assert "paid for 1 milestone," in run.text
    assert "earned 219.4 % of that" in run.text
    assert not [words for words in ("misses", "take back", "another shard") if words in run.text]


@pytest.mark.release
def test_backers_lose_nothing_if_both_projects_miss_their_goal():
    run = run_scenario("science", "goal=61")
    assert run.row("refunded by the other project")["coins"] == 15 * COIN
    assert run.account("backers").change == -run.account("backers").costs


def test_milestones_must_add_up_to_the_whole():
    with pytest.raises(InvalidParameter, match="add up to 110 %"):
        run_scenario("science", "parts=50/30/20/10")
