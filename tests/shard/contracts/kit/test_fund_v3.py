"""From version 3, a review follows a fund's deadline. Backers can leave during it, and no vote gains weight afterwards."""

import pytest

from tests.shard.contracts.kit.remote import ALIAS, App
from tests.shard.contracts.kit.world import COINS, World, paid
from tests.shard.engine.support import address

CREATOR = b"\xc4" * 20
ANN, BEN, LATE = range(3)
OPEN, PATIENCE, REVIEW = 1000, 500, 800
VOTING, FAILED, IN_REVIEW = 1, 2, 4


class Place:
    def __init__(self, pledges, goal=50, review=REVIEW):
        self.world = World()
        self.fund = self.world.deploy("kit/fund_v3", CREATOR, COINS, goal, OPEN, PATIENCE, [1, 1], review)
        for i, amount in enumerate(pledges):
            self.world.must(i, self.fund, "pledge", amount, value=amount)

    def go_to(self, moment, offset=0):
        """Set the time of the next block, relative to "deadline" or "reviewEnd"."""
        self.world.wait(self.fund.ask(moment) + offset - self.world.time)

    def why(self, i, method, *arguments, value=0):
        return self.world.reason(i, self.fund, method, *arguments, value=value)

    def owed(self, account):
        return self.fund.ask("owed", account, COINS)


def test_backers_can_leave_before_a_late_majority_can_approve_anything():
    place = Place((30, 30))
    place.go_to("deadline", -1)
    place.world.must(LATE, place.fund, "pledge", 61, value=61)
    assert place.fund.ask("state") == IN_REVIEW
    assert place.why(LATE, "pledge", 1, value=1) == "no more pledges are taken"
    assert paid(place.world.must(ANN, place.fund, "leave")) == [], "a refund is no income"
    assert place.why(ANN, "leave") == "no pledge"
    place.go_to("reviewEnd", -1)
    assert place.why(LATE, "approve", 0) == "there is nothing to approve"
    place.world.must(BEN, place.fund, "leave")
    assert place.why(ANN, "approve", 0) == "no pledge"
    for milestone in range(2):
        place.world.must(LATE, place.fund, "approve", milestone)
    assert [place.owed(each) for each in (address(ANN), address(BEN), CREATOR)] == [30, 30, 61]


def test_voting_begins_and_leaving_ends_in_the_same_second():
    place = Place((60,))
    place.go_to("reviewEnd")
    assert (place.why(ANN, "leave"), place.why(ANN, "approve", 0)) == ("the review is over", None)


def test_patience_for_the_first_milestone_starts_after_the_review():
    place = Place((60,))
    place.go_to("reviewEnd", PATIENCE)
    assert place.fund.ask("state") == VOTING
    place.world.wait(1)
    assert place.fund.ask("state") == FAILED


def test_backer_who_leaves_in_the_last_second_gives_nobody_a_majority():
    place = Place((30, 30, 40))
    place.go_to("reviewEnd", -1)
    place.world.must(BEN, place.fund, "leave")
    place.world.must(LATE, place.fund, "approve", 0)
    assert place.owed(CREATOR) == 0
    place.world.must(ANN, place.fund, "approve", 0)
    assert place.owed(CREATOR) == 35


def test_pledge_cancelled_before_the_deadline_does_not_count_at_all():
    place = Place((60, 100))
    place.world.must(BEN, place.fund, "leave")
    place.go_to("reviewEnd")
    place.world.must(ANN, place.fund, "approve", 0)
    assert (place.owed(address(BEN)), place.owed(CREATOR)) == (100, 30)


@pytest.mark.parametrize("pledges", [(49, 1), (60, 60)], ids=["the goal is missed", "no majority is left"])
def test_project_fails_and_refunds_in_full_if_too_much_leaves(pledges):
    place = Place(pledges)
    place.go_to("deadline")
    place.world.must(BEN, place.fund, "leave")
    place.world.must(LATE, place.fund, "refund", address(ANN))
    assert (place.owed(address(ANN)), place.owed(address(BEN))) == pledges


def test_backer_on_another_shard_leaves_by_a_message():
    place = Place(())
    app = App(place.world)
    app.call(place.fund, "pledge", 60, value=60)
    place.go_to("deadline")
    app.call(place.fund, "leave")
    app.call(place.fund, "withdraw", ALIAS, COINS, CREATOR)
    assert place.world.balance(CREATOR) == 60


@pytest.mark.parametrize("review", [0, 315_360_001])
def test_fund_with_an_invalid_review_period_fails_to_deploy(review):
    with pytest.raises(AssertionError, match="not deployed"):
        Place((), review=review)
