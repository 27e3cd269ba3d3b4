"""What hostile users and unusual tokens can and cannot do to the vault."""

import pytest

from tests.shard.contracts.kit.vaults import BORROWER, COIN, EVERYTHING, LENDER, LIQUIDATOR, OWNER, SOMEBODY, SPREAD, YEAR, Place, lent
from tests.shard.engine.support import address


@pytest.mark.parametrize(("stake", "lost"), [(0, 200), (10, 200), (10, 1000), (10, 1005)])
def test_shrinking_balance_reduces_unvested_donations_before_deposits(stake, lost):
    """Otherwise the next deposit would fill the gap, its shares would be worthless, and a deposit of one unit would take most of it."""
    place = Place()
    if stake:
        place.deposit(OWNER, stake * COIN)
    place.donate(1000 * COIN)
    place.world.must(OWNER, place.minter, "crosschainBurn", place.vault.at, lost * COIN)
    place.deposit(LENDER, 100 * COIN)
    assert place.worth(LENDER) >= 100 * COIN - 1
    assert place.worth(OWNER) >= min(stake, stake + 1000 - lost) * COIN
    place.deposit(BORROWER, 1)
    place.world.wait(SPREAD)
    assert place.leave(BORROWER) < 10
    assert place.leave(LENDER) + place.leave(OWNER) == pytest.approx((stake + 1100 - lost) * COIN, abs=100)


def test_liquidator_never_pays_for_nothing():
    """The only unit of collateral is worth 100 tokens, so the debt of 70 tokens buys less than that unit."""
    place = Place(rate_bp=0, price=100 * COIN, decimals=0)
    place.deposit(LENDER, 1000)
    place.borrow(BORROWER, 70, 1)
    place.do(OWNER, "setPrice", 80 * COIN)
    assert place.why(LIQUIDATOR, "liquidate", address(BORROWER), EVERYTHING, SOMEBODY) == "too little for any collateral"
    place.do(OWNER, "setPrice", 73 * COIN)
    place.do(LIQUIDATOR, "liquidate", address(BORROWER), EVERYTHING, SOMEBODY)
    assert (place.world.balance(SOMEBODY), place.leave(LENDER)) == (1, 1000)


@pytest.mark.parametrize("method", ["repay", "liquidate"])
def test_borrower_who_deposits_around_its_bad_loan_costs_lenders_no_more_than_a_liquidation(method):
    place = lent(rate_bp=0)
    place.do(OWNER, "setPrice", COIN)
    written_down = place.worth(LENDER)
    place.deposit(BORROWER, 10**9 * COIN)
    place.do(BORROWER, "pledge", 50 * COIN, value=50 * COIN)
    place.do(BORROWER, method, address(BORROWER), EVERYTHING, *([SOMEBODY] if method == "liquidate" else []))
    place.leave(BORROWER)
    assert written_down <= place.leave(LENDER) < written_down + COIN


def test_deposit_just_before_a_price_rise_takes_the_recovery_of_a_bad_loan():
    place = lent(rate_bp=0)
    place.do(OWNER, "setPrice", COIN)
    written_down = place.worth(LENDER)
    place.deposit(BORROWER, 9 * written_down)
    place.do(OWNER, "setPrice", 4 * COIN)
    assert place.leave(BORROWER) - 9 * written_down == pytest.approx((1000 * COIN - written_down) * 0.9)


def test_inflating_the_share_price_costs_a_depositor_at_most_a_millionth_of_the_donation():
    place = Place(decimals=0)
    place.deposit(BORROWER, 1)
    place.donate(10**12)
    place.world.wait(SPREAD)
    assert place.why(LENDER, "deposit", 400_000, address(LENDER)) == "too little for a share"
    place.deposit(LENDER, 999_999)
    assert place.leave(BORROWER) < 10**12 * 0.51
    assert place.leave(LENDER) >= 999_999 - 10**6 // 2


def test_dust_loan_runs_the_interest_to_its_limit_and_anybody_can_repay_it():
    place = Place(rate_bp=100_000)
    place.deposit(LENDER, 1000 * COIN)
    place.borrow(BORROWER, 1, COIN)
    place.world.wait(2 * YEAR - 100)
    place.borrow(OWNER, 100 * COIN, 100 * COIN)
    place.world.wait(10 * YEAR)
    assert place.vault.ask("debtOf", address(OWNER)) < 101 * COIN
    for borrower in (OWNER, BORROWER):
        assert place.why(OWNER, "borrow", 1, SOMEBODY) == "interest has reached its limit: all loans must be repaid first"
        place.do(OWNER, "repay", address(borrower), EVERYTHING)
    place.do(OWNER, "borrow", 1, SOMEBODY)


def test_vault_that_lost_everything_accepts_only_dust():
    place = Place(rate_bp=0)
    place.deposit(LENDER, 280 * COIN)
    place.borrow(BORROWER, 280 * COIN, 100 * COIN)
    place.do(OWNER, "setPrice", 1)
    place.do(LIQUIDATOR, "liquidate", address(BORROWER), EVERYTHING, SOMEBODY)
    most = place.vault.ask("maxDeposit", address(OWNER))
    assert most < COIN
    place.deposit(OWNER, most)
    assert place.leave(OWNER) >= most - 1
