"""The vault's shares: donations reach real stakers, amounts read well, and the limits of ERC-4626 are exact."""

import pytest

from shardnet.apps.scenarios.chain import GAS
from tests.shard.contracts.kit.vaults import BORROWER, COIN, EVERYTHING, LENDER, OWNER, SOMEBODY, SPREAD, VAULT, Place, lent
from tests.shard.contracts.kit.world import COINS, World
from tests.shard.engine.support import address


@pytest.mark.parametrize("dust", [0, 1, COIN // 1000 - 1])
def test_donation_waits_for_a_real_stake(dust):
    place = Place()
    if dust:
        place.deposit(BORROWER, dust)
    place.donate(1000 * COIN)
    place.world.wait(10 * SPREAD)
    assert place.vault.ask("totalAssets") == dust
    place.deposit(LENDER, 2 * COIN)
    assert place.worth(LENDER) < 3 * COIN, "the donation vests from now on"
    place.world.wait(SPREAD)
    assert place.leave(LENDER) > 1001 * COIN
    place.leave(BORROWER)
    assert place.token.ask("balanceOf", place.vault.at) < 1000


def test_vesting_pauses_when_the_last_staker_leaves():
    place = Place()
    place.deposit(LENDER, COIN)
    place.donate(1000 * COIN)
    place.world.wait(SPREAD // 2 - 1)
    assert place.leave(LENDER) == pytest.approx(501 * COIN, abs=1000)
    place.world.wait(10 * SPREAD)
    place.deposit(BORROWER, COIN)
    place.world.wait(SPREAD)
    assert place.leave(BORROWER) == pytest.approx(501 * COIN, abs=1000)


def test_dust_of_the_owners_fee_does_not_keep_donations_vesting():
    place = lent(rate_bp=1)
    place.do(BORROWER, "repay", address(BORROWER), EVERYTHING)
    place.leave(LENDER)
    assert 0 < place.worth(OWNER) < COIN // 1000
    place.donate(1000 * COIN)
    place.world.wait(SPREAD)
    assert place.worth(OWNER) < COIN // 1000


def test_earnings_of_the_virtual_shares_go_to_the_next_staker():
    place = Place(decimals=6)
    place.deposit(LENDER, 1000)
    place.donate(1001 * 10**6)
    place.world.wait(SPREAD)
    assert place.leave(LENDER) == 1000 * 10**6 + 1000
    place.deposit(BORROWER, 10**9)
    place.world.wait(SPREAD)
    place.leave(BORROWER)
    assert place.token.ask("balanceOf", place.vault.at) <= 1


def test_raising_the_share_price_does_not_stop_vesting_for_smaller_stakers():
    place = Place()
    place.deposit(BORROWER, COIN)
    place.donate(10**6 * COIN)
    place.world.wait(SPREAD)
    place.do(BORROWER, "redeem", place.vault.ask("balanceOf", address(BORROWER)) - 1, SOMEBODY, address(BORROWER))
    place.deposit(LENDER, COIN)
    place.donate(COIN)
    place.world.wait(SPREAD)
    assert place.worth(LENDER) == pytest.approx(2 * COIN, rel=1e-9)


@pytest.mark.parametrize("decimals", [0, 6, 18])
def test_one_token_buys_one_share(decimals):
    place = Place(decimals=decimals)
    place.deposit(LENDER, 250 * 10**decimals)
    assert place.vault.ask("balanceOf", address(LENDER)) == 250 * 10 ** place.vault.ask("decimals")


def test_asset_without_decimals_is_taken_to_have_18():
    vault = World({SOMEBODY: bytes.fromhex("5f5ffd")}).deploy(VAULT, SOMEBODY, COINS, address(OWNER), 0, SPREAD)
    assert (vault.ask("decimals"), vault.ask("minimumStake")) == (24, COIN // 1000)


@pytest.mark.parametrize(("method", "limit"), [("deposit", "maxDeposit"), ("mint", "maxMint")])
def test_deposit_limits_are_exact(method, limit):
    place = lent(rate_bp=0)
    place.donate(7 * COIN)
    place.world.wait(SPREAD)
    most = place.vault.ask(limit, address(LENDER))
    assert place.why(LENDER, method, most + 1, address(LENDER)) == "more than the vault can count"
    place.do(LENDER, method, most, address(LENDER))


@pytest.mark.parametrize(("method", "limit"), [("withdraw", "maxWithdraw"), ("redeem", "maxRedeem")])
def test_withdrawal_limits_are_exact_during_a_loss(method, limit):
    place = lent()
    place.do(OWNER, "setPrice", COIN)
    most = place.vault.ask(limit, address(LENDER))
    assert place.why(LENDER, method, most + 1, SOMEBODY, address(LENDER)) == "lent, and not back yet"
    place.do(LENDER, method, most, SOMEBODY, address(LENDER))


def test_huge_donation_cannot_lock_the_vault_by_overflow():
    place = Place()
    place.deposit(LENDER, COIN)
    place.world.must(OWNER, place.minter, "crosschainMint", place.vault.at, 2**250)
    place.do(OWNER, "accrue")
    place.world.wait(SPREAD)
    assert place.vault.ask("maxDeposit", address(LENDER)) == 0
    assert place.leave(LENDER) > 2**111


def test_scenarios_can_deploy_the_vault_with_their_gas_limit(monkeypatch):
    run = World._run
    monkeypatch.setattr(World, "_run", lambda world, i, to, value, data, gas: run(world, i, to, value, data, GAS))
    assert Place().vault.ask("totalSupply") == 0
