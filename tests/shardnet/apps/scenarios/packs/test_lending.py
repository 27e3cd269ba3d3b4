"""The scenario `lending` reports every way in which a loan can end, and books the gains and losses."""

import pytest

from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.runs import run_scenario

# The price after a sale of 21 coins, with a fee of 0.25 %, to a pool of 50 coins and 5,000 dollars.
PRICE = 5_000 * 50 / (50 + 21 * 0.9975) / 71


def net_incomes(run):
    """Return the net income in dollars of the lender, the liquidator and the borrower."""
    accounts = [run.account(who, "USD") for who in ("lender", "liquidator", "borrower")]
    return [(account.earned - account.spent) / COIN for account in accounts]


def test_bad_debt_is_the_lenders_loss():
    run = run_scenario("lending", "borrowed=1300")
    collateral = 20 * PRICE
    paid = collateral / 1.05
    assert net_incomes(run) == pytest.approx([paid - 1_300, collateral - paid, 1_300 - collateral], abs=0.001)
    assert [run.row(who)["dollars"] / COIN for who in ("lender", "liquidator", "borrower")] == pytest.approx(net_incomes(run), abs=0.01)
    assert run.row("lender")["what"] == "loss from the unpaid debt"
    assert run.account("filler").earned / COIN == pytest.approx(21 * 0.0025)
    assert "the lender bears the rest" in run.outcome.story.lesson


@pytest.mark.release
def test_borrower_pays_the_bonus_and_the_interest_of_a_liquidated_loan():
    run = run_scenario("lending", "loan_seconds=10")
    interest = run.account("vault", "USD").earned / COIN
    assert interest > 900 * 10 * 10 / 31_536_000
    bonus = 0.05 * (900 + interest)
    assert net_incomes(run) == pytest.approx([0.9 * interest, bonus, -bonus - interest])
    assert run.row("borrower")["dollars"] == -run.row("liquidator")["dollars"]


@pytest.mark.release
def test_loan_that_survives_is_repaid():
    run = run_scenario("lending", "sold=5")
    lender, liquidator, borrower = net_incomes(run)
    assert (lender, liquidator) == pytest.approx((-0.9 * borrower, 0))
    assert run.row("borrower")["dollars"] / COIN == borrower < 0
    assert run.account("borrower").moved == 0
    assert "survives" in run.outcome.story.lesson


@pytest.mark.release
@pytest.mark.parametrize(("assignment", "reason"), [("borrowed=1401", "more than 70 %"), ("lent=899", "the vault has too little")])
def test_refused_loan_is_a_result(assignment, reason):
    run = run_scenario("lending", assignment)
    assert f"The vault refuses the loan: {reason}" in run.text
    assert net_incomes(run) == [0, 0, 0]


@pytest.mark.release
def test_bad_debt_is_written_off_although_the_collateral_does_not_divide_evenly():
    run = run_scenario("lending", "borrowed=1300", "pledged=20.04")
    assert "the lender bears the rest" in run.outcome.story.lesson
    assert net_incomes(run)[0] == pytest.approx(20.04 * PRICE / 1.05 - 1_300)
