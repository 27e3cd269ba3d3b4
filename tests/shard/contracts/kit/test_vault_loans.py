"""The vault's loans: all lenders share a loss from the moment it arises, and interest depends only on time."""

import math
from random import Random

import pytest

from tests.shard.contracts.kit.vaults import BORROWER, COIN, EVERYTHING, LENDER, LIQUIDATOR, OWNER, SOMEBODY, YEAR, Place, lent
from tests.shard.contracts.kit.world import paid
from tests.shard.engine.support import address


def recoverable(collateral, price):
    """Return what a liquidator pays for all the collateral."""
    return collateral * price * 100 // (105 * COIN)


@pytest.mark.parametrize("cause", ["price", "interest"])
def test_lender_who_leaves_before_the_liquidation_bears_its_part_of_the_loss(cause):
    place = lent()
    place.deposit(BORROWER, place.worth(LENDER))
    if cause == "price":
        place.do(OWNER, "setPrice", COIN)
    else:
        place.world.wait(YEAR)
    first = place.leave(LENDER)
    place.do(LIQUIDATOR, "liquidate", address(BORROWER), EVERYTHING, SOMEBODY)
    assert place.leave(BORROWER) == pytest.approx(first, rel=1e-7)


def test_collateral_of_a_good_loan_does_not_hide_a_bad_loan():
    place = lent(rate_bp=0)
    place.borrow(LENDER, 10 * COIN, 500 * COIN)
    place.do(OWNER, "setPrice", COIN)
    assert place.vault.ask("totalAssets") == 720 * COIN + 100 + recoverable(100 * COIN, COIN)


@pytest.mark.parametrize("seed", range(3))
def test_total_assets_match_the_sum_over_all_loans_at_any_price(seed):
    """Loans in one bucket are valued together, which can hide a shortfall of up to 0.4 % of their debt."""
    random = Random(seed)
    start = 10 ** random.randint(6, 28)
    place = Place(price=start)
    place.deposit(LENDER, 10**33)
    for i in range(3):
        place.borrow(i, start * random.randint(1, 690) // 1000, COIN)
    place.world.wait(YEAR // 5)
    for _ in range(15):
        price = start * random.randint(1, 1000) // 1000
        place.do(OWNER, "setPrice", price)
        value = sum(min(place.vault.ask("debtOf", address(i)), recoverable(COIN, price)) for i in range(3))
        fee = max(0, value - sum(place.vault.ask("principal", address(i)) for i in range(3))) // 10
        assert abs(place.vault.ask("totalAssets") - place.token.ask("balanceOf", place.vault.at) - (value - fee)) <= 4


def test_loan_that_is_barely_bad_is_written_down():
    place = lent(rate_bp=0)
    price = 294 * COIN // 100 - 10**9
    place.do(OWNER, "setPrice", price)
    assert place.vault.ask("totalAssets") == 720 * COIN + 100 + recoverable(100 * COIN, price) < 1000 * COIN


def test_shares_recover_when_the_borrower_adds_collateral():
    place = lent(rate_bp=0)
    place.do(OWNER, "setPrice", COIN)
    assert place.worth(LENDER) < 820 * COIN
    place.do(BORROWER, "pledge", 300 * COIN, value=300 * COIN)
    assert place.worth(LENDER) == 1000 * COIN


def test_suspending_loans_does_not_make_shares_cheap():
    place = lent(rate_bp=0)
    place.do(OWNER, "setPrice", 0)
    assert place.worth(LENDER) == 1000 * COIN
    assert place.why(LIQUIDATOR, "liquidate", address(BORROWER), EVERYTHING, SOMEBODY) == "the collateral has no price"


def test_liquidation_at_a_loss_is_no_income_and_the_owner_earns_nothing_until_it_is_made_up():
    place = lent()
    place.world.wait(YEAR // 10)
    place.do(OWNER, "setPrice", COIN)
    before = place.worth(LENDER)
    for most in (10 * COIN, EVERYTHING):
        assert paid(place.do(LIQUIDATOR, "liquidate", address(BORROWER), most, SOMEBODY)) == []
        assert 0 <= place.worth(LENDER) - before <= 2
    for years in (1, 2):
        assert place.worth(OWNER) == 0
        place.borrow(BORROWER, 20 * COIN * years, 350 * COIN)
        place.world.wait(years * YEAR)
        place.do(BORROWER, "repay", address(BORROWER), EVERYTHING)
    profit = place.token.ask("balanceOf", place.vault.at) - 1000 * COIN
    assert profit > 0
    assert abs(place.worth(OWNER) - profit // 10) <= 2


def test_frequent_accrual_changes_neither_the_debt_nor_anybodys_earnings():
    def after_a_year(calls):
        place = lent(price=40 * COIN)
        end = place.world.time + YEAR
        for _ in range(calls):
            place.world.wait(YEAR // (calls + 1))
            place.do(OWNER, "accrue")
        place.world.wait(end - place.world.time)
        debt = place.vault.ask("debtOf", address(BORROWER))
        place.do(BORROWER, "repay", address(BORROWER), EVERYTHING)
        return debt, place.worth(LENDER), place.worth(OWNER)

    rarely = after_a_year(0)
    assert after_a_year(12) == rarely
    assert rarely[0] == pytest.approx(280 * COIN * math.e, rel=1e-7)


def test_later_borrower_pays_the_same_rate():
    place = lent(price=400 * COIN)
    place.world.wait(3 * YEAR)
    place.borrow(LENDER, 100 * COIN, COIN)
    place.world.wait(YEAR)
    assert place.vault.ask("debtOf", address(LENDER)) == pytest.approx(100 * COIN * math.e, rel=1e-7)


def test_interest_stops_before_it_overflows_and_starts_again_without_debt():
    place = lent(rate_bp=100_000)
    place.world.wait(100 * YEAR)
    assert place.vault.ask("debtOf", address(BORROWER)) == pytest.approx(280 * COIN * math.exp(20), rel=1e-5)
    place.do(LENDER, "pledge", COIN, value=COIN)
    assert place.why(LENDER, "borrow", COIN, SOMEBODY) == "interest has reached its limit: all loans must be repaid first"
    place.do(LIQUIDATOR, "liquidate", address(BORROWER), EVERYTHING, SOMEBODY)
    place.do(LENDER, "borrow", COIN, SOMEBODY)
    place.world.wait(YEAR // 10)
    assert place.vault.ask("debtOf", address(LENDER)) == pytest.approx(COIN * math.e, rel=1e-5)


@pytest.mark.parametrize("method", ["borrow", "release"])
def test_nothing_is_paid_to_the_zero_address(method):
    assert lent(price=40 * COIN).why(BORROWER, method, 1, bytes(20)) == "no receiver"
