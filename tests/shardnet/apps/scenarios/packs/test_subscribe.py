"""The costs and the break-even point that the scenario `subscribe` reports agree with the chain's logs."""

import pytest

from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.packs.raw import logged_payments, slow_down
from tests.shardnet.apps.scenarios.runs import run_scenario


@pytest.mark.long
def test_costs_and_break_even_point_agree_with_the_logs():
    run = run_scenario("subscribe", "call_price=0.003", "renewed_months=3")
    payments = logged_payments(run)
    flat, metered = ([each.amount for each in payments if each[:2] == ("Paid", stream)] for stream in ("subscription", "use"))
    assert run.outcome.story.tables[0].rows == [
        ("light", "50", flat[0], metered[0], "per call"),
        ("heavy", "1,000", flat[1], metered[1], "subscription"),
    ]
    assert next(calls for calls in range(1_000) if calls * metered[0] // 50 > flat[0]) == 84
    assert run.outcome.story.notes == ["A subscription pays off from 84 calls a month."]
    assert run.account("provider").earned == sum(flat + metered) == (75 + 2 + 315) * COIN // 100

    [refund] = [each.amount for each in payments if each.stream == "refund"]
    assert run.outcome.story.tables[1].rows[:3] == [
        ("Cleo subscribes", COIN // 4, None, "after 30 days"),
        ("Cleo renews early", 3 * COIN // 4, None, "after 120 days"),
        ("Cleo cancels", None, refund, "after 30 days"),
    ]
    assert (refund, run.account("Cleo").spent) == (3 * COIN // 4, COIN // 4)


@pytest.mark.release
@pytest.mark.parametrize(("calls", "cheaper", "saving"), [(249, "per call", -1), (250, "neither", 0), (251, "subscription", 1)])
def test_actors_spending_crosses_at_the_break_even_point(calls, cheaper, saving):
    run = run_scenario("subscribe", f"heavy_calls={calls}")
    assert run.account("heavy user, per call").spent - run.account("heavy user, subscribed").spent == saving * COIN // 1_000
    assert run.row("heavy")["cheaper"] == cheaper
    assert "pays off from 251 calls a month. At 250 calls, both cost the same." in run.text


@pytest.mark.release
def test_slow_machine_changes_only_the_time_of_the_late_renewal(monkeypatch):
    usual = run_scenario("subscribe")
    slow_down(monkeypatch)
    slow = run_scenario("subscribe")
    assert slow.outcome.accounts == usual.outcome.accounts
    assert slow.outcome.story.tables[1].rows[:-1] == usual.outcome.story.tables[1].rows[:-1]
    assert int(slow.row("Dan renews the expired pass", table=1)["expires"].split()[1]) > 600


@pytest.mark.parametrize(
    ("assignments", "problem"),
    [(("light_calls=200", "heavy_calls=100"), "more calls than the heavy user"), (("call_price=0.01", "heavy_calls=9001"), "90 coins")],
)
def test_values_that_do_not_fit_together_are_rejected(assignments, problem):
    with pytest.raises(InvalidParameter, match=problem):
        run_scenario("subscribe", *assignments)
