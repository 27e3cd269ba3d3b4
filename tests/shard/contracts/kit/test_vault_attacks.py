"""What hostile users and unusual tokens can and cannot do to the vault."""

import pytest

from tests.shard.contracts.kit import hostile
from tests.shard.contracts.kit.remote import create_token
from tests.shard.contracts.kit.vaults import (
    BORROWER,
    COIN,
    EVERYTHING,
    LENDER,
    LIQUIDATOR,
    OWNER,
    SOMEBODY,
    SPREAD,
    VAULT,
    YEAR,
    Place,
    lent,
)
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, HOSTILE, World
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


@pytest.mark.parametrize("remedy", ["setPrice", "pledge", "repay", "liquidate"])
def test_nobody_deposits_while_a_bad_loan_is_marked_down(remedy):
    """Otherwise the newcomer would take the loan's recovery from the lenders who bore the loss."""
    place = lent(rate_bp=0)
    place.do(OWNER, "setPrice", COIN)
    for method, limit in (("deposit", "maxDeposit"), ("mint", "maxMint")):
        assert place.why(BORROWER, method, COIN, address(BORROWER)) == "a bad loan must be repaid or liquidated first"
        assert place.vault.ask(limit, address(BORROWER)) == 0
    assert place.why(LENDER, "withdraw", COIN, SOMEBODY, address(LENDER)) is None
    caller, arguments, value = {
        "setPrice": (OWNER, [4 * COIN], 0),
        "pledge": (BORROWER, [300 * COIN], 300 * COIN),
        "repay": (LENDER, [address(BORROWER), EVERYTHING], 0),
        "liquidate": (LIQUIDATOR, [address(BORROWER), EVERYTHING, SOMEBODY], 0),
    }[remedy]
    place.do(caller, remedy, *arguments, value=value)
    place.deposit(BORROWER, 1000 * COIN)
    assert place.worth(BORROWER) == pytest.approx(1000 * COIN, abs=2, rel=0)


def test_owner_sweeps_other_income_but_neither_deposits_nor_collateral():
    place = lent()
    world = place.world
    assert world.pay(LENDER, place.vault, 5).status == 0, "a user's plain payment is a mistaken pledge"
    split = world.deploy("kit/split_v3", [place.vault], [1], 0, FIRST_CHAIN)
    world.pay(LENDER, split, 70)
    world.must(LENDER, split, "withdraw", place.vault, COINS, place.vault)
    assert place.why(LENDER, "sweep", COINS, SOMEBODY) == "only the account names another receiver"
    assert place.why(OWNER, "sweep", place.token, SOMEBODY) == "the asset belongs to the shareholders"
    place.do(OWNER, "sweep", COINS, SOMEBODY)
    assert (world.balance(SOMEBODY), world.balance(place.vault)) == (70, 100 * COIN)


@pytest.mark.parametrize("is_mistaken_pledge", [True, False])
def test_smart_wallet_cannot_pay_a_vault_whose_collateral_is_coins(is_mistaken_pledge):
    # The wallet forwards coins to the address in its call data, and ignores calls without coins.
    world = World({HOSTILE: bytes.fromhex("34600557005b5f5f5f5f345f3560601c5af100")})
    vault = world.deploy("kit/vault_v2", create_token(world), COINS if is_mistaken_pledge else create_token(world), SOMEBODY, 0, 1)
    world._run(LENDER, HOSTILE, 777, vault.at)
    assert (world.balance(HOSTILE), world.balance(vault)) == ((777, 0) if is_mistaken_pledge else (0, 777))


def test_vault_sweeps_coins_to_a_vault_that_owns_it():
    world = World()
    token = create_token(world)
    owner = world.deploy("kit/vault_v2", token, COINS, SOMEBODY, 0, 1)
    vault = world.deploy("kit/vault_v2", token, COINS, owner, 0, 1)
    lock = world.deploy("kit/lock", token, vault, 0, 1)
    world.pay(LENDER, lock, 70)
    world.must(LENDER, lock, "release", COINS)
    world.must(LENDER, vault, "sweep", COINS, owner)
    assert world.balance(owner) == 70


@pytest.mark.parametrize("role", ["asset", "collateral"])
def test_owner_cannot_sweep_deposits_or_collateral_under_a_second_address_of_the_token(role):
    second = b"\x22" * 20
    world = World({HOSTILE: hostile.one_holder_token(), second: hostile.second_address(HOSTILE)})
    if role == "asset":
        vault = world.deploy(VAULT, HOSTILE, COINS, address(OWNER), 0, 1)
        world.must(LENDER, vault, "deposit", 100, address(LENDER))
    else:
        vault = world.deploy(VAULT, create_token(world), HOSTILE, address(OWNER), 0, 1)
        world.must(BORROWER, vault, "pledge", 100)
    assert world.reason(OWNER, vault, "sweep", second, SOMEBODY) == "deposits and collateral cannot be paid out"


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
