"""The vault: shares are backed by its assets and loans, regardless of deposit order. Debts are collateralized or written off."""

import math

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.shard.contracts.kit.vaults import (
    BORROWER,
    COIN,
    LENDER,
    LIQUIDATOR,
    OWNER,
    SOMEBODY,
    SPREAD,
    VAULT,
    VIRTUAL_SHARES,
    YEAR,
    Place,
    lent,
)
from tests.shard.contracts.kit.world import COINS, World, paid
from tests.shard.engine.support import address


def test_tokens_donated_to_the_vault_accrue_to_shareholders():
    place = Place(decimals=3)
    place.do(LENDER, "deposit", 300, address(LENDER))
    place.do(BORROWER, "deposit", 100, address(BORROWER))
    place.world.must(OWNER, place.token, "transfer", place.vault.at, 400)
    assert [place.worth(i) for i in (LENDER, BORROWER)] == [300, 100]
    place.do(OWNER, "accrue")
    place.world.wait(SPREAD // 2)
    assert [place.worth(i) for i in (LENDER, BORROWER)] == [450, 150]
    place.world.wait(SPREAD // 2)
    assert [place.worth(i) for i in (LENDER, BORROWER)] == [599, 199]
    place.do(LENDER, "redeem", place.vault.ask("balanceOf", address(LENDER)), SOMEBODY, address(LENDER))
    assert place.token.ask("balanceOf", SOMEBODY) == 599


def test_first_depositor_cannot_steal_from_the_second_by_inflating_share_price():
    """The attacker deposits one unit and donates a large amount, so that a smaller second deposit would round to zero shares."""
    place = Place(decimals=3)
    place.do(OWNER, "deposit", 1, address(OWNER))
    place.world.must(OWNER, place.token, "transfer", place.vault.at, 10_000)
    place.do(OWNER, "accrue")
    place.world.wait(SPREAD)
    place.do(LENDER, "deposit", 10_000, address(LENDER))
    assert place.worth(LENDER) > 9_900
    assert place.worth(OWNER) < 5_100, "the attack costs half of what was sent"


def test_depositing_just_before_a_donation_earns_no_profit():
    """Anyone may send a pool's fees to the vault at any time, but they belong to those who staked throughout."""
    place = Place(decimals=3)
    place.do(LENDER, "deposit", 1000, address(LENDER))
    before = place.token.ask("balanceOf", address(BORROWER))
    place.do(BORROWER, "deposit", 10**9, address(BORROWER))
    place.world.must(OWNER, place.token, "transfer", place.vault.at, 500)
    place.do(BORROWER, "redeem", place.vault.ask("balanceOf", address(BORROWER)), address(BORROWER), address(BORROWER))
    assert place.token.ask("balanceOf", address(BORROWER)) <= before


def test_unvested_donations_cannot_be_borrowed():
    """Otherwise the vault's total assets could become negative."""
    place = Place(decimals=3)
    place.do(LENDER, "deposit", 1000, address(LENDER))
    place.world.must(OWNER, place.token, "transfer", place.vault.at, 10_000)
    place.do(BORROWER, "pledge", COIN, value=COIN)
    assert place.why(BORROWER, "borrow", 1001, SOMEBODY) == "the vault has too little"
    place.do(BORROWER, "borrow", 1000, SOMEBODY)
    assert 1000 <= place.vault.ask("totalAssets") < 1100
    assert place.vault.ask("maxWithdraw", address(LENDER)) < 100
    place.world.wait(SPREAD)
    assert place.vault.ask("maxWithdraw", address(LENDER)) == 10_000


def test_lenders_receive_interest_minus_a_ten_percent_fee():
    place = lent()
    assert place.why(BORROWER, "borrow", 10**15, address(BORROWER)) == "more than 70 % of the collateral's value"
    assert place.why(LENDER, "redeem", place.vault.ask("balanceOf", address(LENDER)), SOMEBODY, address(LENDER)) == "lent, and not back yet"
    place.world.wait(YEAR // 10)
    debt = place.vault.ask("debtOf", address(BORROWER))
    assert abs(debt - 280 * COIN * math.exp(0.1)) < COIN // 1000
    repaid = place.do(BORROWER, "repay", address(BORROWER), 2**255)
    ((stream, _, payee, _, interest),) = paid(repaid)
    assert (stream, payee) == ("interest", place.vault.at)
    assert abs(interest - 280 * COIN * math.expm1(0.1)) < COIN // 1000
    assert (place.vault.ask("debtOf", address(BORROWER)), place.vault.ask("principal", address(BORROWER))) == (0, 0)
    assert abs(place.worth(LENDER) - (1000 * COIN + interest * 9 // 10)) < COIN // 1000
    assert abs(place.worth(OWNER) - interest // 10) < COIN // 1000
    place.do(BORROWER, "release", 100 * COIN, SOMEBODY)
    assert place.world.balance(SOMEBODY) == 100 * COIN


def test_previews_include_accrued_interest_and_its_fee():
    """A tenth of the interest goes to the owner, so a preview that ignores it would be too high."""
    place = lent()
    place.do(BORROWER, "deposit", 1000 * COIN, address(BORROWER))
    place.do(OWNER, "setPrice", 40 * COIN)
    place.world.wait(YEAR)
    vault, mine = place.vault, place.vault.ask("balanceOf", address(LENDER))
    promised = vault.ask("previewRedeem", mine // 2)
    place.do(LENDER, "redeem", mine // 2, SOMEBODY, address(LENDER))
    assert promised <= place.token.ask("balanceOf", SOMEBODY) < promised + COIN // 1000
    place.world.wait(YEAR)
    place.do(LENDER, "withdraw", vault.ask("maxWithdraw", address(LENDER)), SOMEBODY, address(LENDER))


def test_undercollateralized_debt_can_be_liquidated():
    place = lent()
    assert place.why(LIQUIDATOR, "liquidate", address(BORROWER), COIN, SOMEBODY) == "the debt is covered"
    place.do(OWNER, "setPrice", 3 * COIN)
    before = place.token.ask("balanceOf", address(LIQUIDATOR))
    place.do(LIQUIDATOR, "liquidate", address(BORROWER), 2**255, SOMEBODY)
    cost = before - place.token.ask("balanceOf", address(LIQUIDATOR))
    assert abs(cost - 280 * COIN) < COIN // 100
    assert abs(place.world.balance(SOMEBODY) * 3 - cost * 105 // 100) < COIN // 100
    assert place.vault.ask("debtOf", address(BORROWER)) == 0
    left = place.vault.ask("pledged", address(BORROWER))
    place.do(BORROWER, "release", left, SOMEBODY)
    assert place.world.balance(place.vault) == 0


def test_debt_beyond_the_collateral_value_is_a_loss_for_lenders():
    place = lent()
    place.do(OWNER, "setPrice", COIN)
    place.do(LIQUIDATOR, "liquidate", address(BORROWER), 2**255, SOMEBODY)
    assert place.vault.ask("debtOf", address(BORROWER)) == 0
    assert abs(place.world.balance(SOMEBODY) - 100 * COIN) < 10
    recovered = 100 * COIN * 100 // 105
    assert abs(place.worth(LENDER) - (720 * COIN + recovered)) < COIN // 1000


def test_only_owner_sets_price_and_borrowing_fails_without_a_price():
    place = Place(price=0)
    assert place.why(LENDER, "setPrice", 1) == "only the owner"
    place.do(LENDER, "deposit", 1000, address(LENDER))
    place.do(BORROWER, "pledge", COIN, value=COIN)
    assert place.why(BORROWER, "borrow", 1, SOMEBODY) == "more than 70 % of the collateral's value"
    assert place.why(BORROWER, "release", COIN + 1, SOMEBODY) == "less collateral"
    assert place.why(OWNER, "setPrice", 2**112 + 1) == "too high a price"


def test_withdrawing_for_another_account_requires_an_allowance():
    place = Place()
    place.do(LENDER, "deposit", 1000, address(LENDER))
    assert place.why(BORROWER, "withdraw", 10, SOMEBODY, address(LENDER)) == "not allowed"
    place.do(LENDER, "approve", address(BORROWER), 10 * VIRTUAL_SHARES)
    place.do(BORROWER, "withdraw", 10, SOMEBODY, address(LENDER))
    assert place.why(BORROWER, "withdraw", 10, SOMEBODY, address(LENDER)) == "not allowed"


NAMES = st.sampled_from(["deposit", "mint", "withdraw", "redeem", "gift", "wait"])
ACTIONS = st.tuples(NAMES, st.sampled_from([LENDER, BORROWER]), st.integers(1, 10**6))


@settings(max_examples=15, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.lists(ACTIONS, max_size=8))
def test_share_value_never_decreases_and_all_depositors_can_withdraw(steps):
    place = Place(decimals=3)
    vault = place.vault

    def rate():
        return vault.ask("totalAssets") + 1, vault.ask("totalSupply") + VIRTUAL_SHARES

    for name, i, amount in steps:
        (assets, shares), held = rate(), vault.ask("balanceOf", address(i))
        if name == "wait":
            place.world.wait(amount % SPREAD)
        elif name == "gift":
            place.world.must(i, place.token, "transfer", vault.at, amount)
        elif name in ("deposit", "mint"):
            promised = vault.ask("previewDeposit", amount) if name == "deposit" else amount
            outcome = place.world.act(i, vault, name, amount, address(i))
            assert vault.ask("balanceOf", address(i)) == held + promised * outcome.status
        else:
            most = vault.ask("maxWithdraw" if name == "withdraw" else "maxRedeem", address(i))
            assert place.world.act(i, vault, name, min(amount, most), address(i), address(i)).status == 1, "what it says that it pays"
        after = rate()
        assert after[0] * shares >= assets * after[1] or vault.ask("totalSupply") == 0
    for i in (LENDER, BORROWER):
        place.do(i, "redeem", vault.ask("balanceOf", address(i)), address(i), address(i))
    assert vault.ask("totalSupply") == 0


LOANS = st.tuples(
    st.sampled_from(["deposit", "redeem", "pledge", "release", "borrow", "repay", "liquidate", "transfer", "wait"]),
    st.sampled_from([LENDER, BORROWER]),
    st.integers(1, 10**6),
)


@pytest.mark.long
@settings(max_examples=25, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.lists(LOANS, max_size=12), st.integers(1, 10**19))
def test_share_value_never_decreases_while_collateral_price_is_constant(steps, price):
    place = Place(price=price, decimals=3)
    vault, world = place.vault, place.world
    place.do(OWNER, "deposit", 10**6, address(OWNER))
    calls = {
        "redeem": lambda i, amount: (amount * VIRTUAL_SHARES, address(i), address(i)),
        "pledge": lambda i, amount: (amount,),
        "repay": lambda i, amount: (address(i), amount),
        "liquidate": lambda i, amount: (address(3 - i), amount, address(i)),
    }
    for name, i, amount in steps:
        before = vault.ask("convertToAssets", 10**40)
        if name == "wait":
            world.wait(amount)
        elif name == "transfer":
            world.must(i, place.token, "transfer", vault.at, amount)
        else:
            arguments = calls[name](i, amount) if name in calls else (amount, address(i))
            world.act(i, vault, name, *arguments, value=amount if name == "pledge" else 0)
        assert vault.ask("convertToAssets", 10**40) >= before
        assert world.balance(vault) == sum(vault.ask("pledged", address(each)) for each in (LENDER, BORROWER))
        debts = sum(vault.ask("debtOf", address(each)) for each in (LENDER, BORROWER))
        assert vault.ask("totalAssets") <= place.token.ask("balanceOf", vault.at) + debts


@pytest.mark.parametrize("asset", [COINS, SOMEBODY])
def test_vault_cannot_be_deployed_for_an_asset_without_code(asset):
    with pytest.raises(AssertionError, match="not deployed"):
        World().deploy(VAULT, asset, b"\x01" * 20, address(0), 0, SPREAD)
