"""No library contract pays itself, or pays coins to the alias that calls it, under any protocol version."""

import pytest

from primitives.receipts import alias_of
from shard.contracts.library import FILES
from tests.shard.contracts.kit.remote import ALIAS, AMOUNT, CLAIMS, FEE, USER, App, create_token
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, World
from tests.shard.engine.support import address

RECEIVER = b"\x77" * 20
ITSELF = "the contract cannot pay itself"
DEAD_ALIAS = "an alias cannot act on its owner's shard: specify another receiver"
VERSIONS = (1, 2, 3, 4, 5)


def withdrawal(name):
    def prepare(rules):
        app, contract = CLAIMS[name][0](f"kit/{FILES[name]}", rules)
        settling = {"dao": ("execute", 1), "farm": ("claim", ALIAS), "fund": ("refund", ALIAS)}
        if name in settling:
            app.world.must(USER, contract, *settling[name])
        return app, contract, ("withdraw", ALIAS, COINS)

    return prepare


def vesting(rules):
    world = World(rules_version=rules)
    lock = world.deploy("kit/lock", create_token(world), ALIAS, 0, 1)
    world.pay(USER, lock, AMOUNT)
    return App(world), lock, ("release", COINS)


def collateral(rules):
    world = World(rules_version=rules)
    app, vault = App(world), world.deploy("kit/vault_v2", create_token(world), COINS, ALIAS, 0, 1)
    app.call(vault, "pledge", AMOUNT, value=AMOUNT)
    return app, vault, ("release", AMOUNT)


def liquidity(rules):
    world = World(rules_version=rules)
    app, token = App(world), create_token(world)
    pool = world.deploy("kit/pool_v2", COINS, token, RECEIVER, 0, 0)
    world.must(USER, token, "approve", pool, 2 * AMOUNT)
    world.must(USER, pool, "add", 2 * AMOUNT, 2 * AMOUNT, 0, ALIAS, value=2 * AMOUNT)
    return app, pool, ("remove", AMOUNT, 0, 0)


PAYOUTS = {name: withdrawal(name) for name in FILES if name in CLAIMS} | {"lock": vesting, "vault": collateral, "pool": liquidity}
CASES = [(name, 5) for name in PAYOUTS] + [(name, rules) for name in ("dao", "pool") for rules in VERSIONS[:-1]]


@pytest.mark.parametrize(("name", "rules"), CASES)
def test_coins_go_neither_to_the_contract_nor_to_the_calling_alias(name, rules):
    app, contract, call = PAYOUTS[name](rules)
    for receiver in (contract, ALIAS):
        app.call(contract, *call, receiver, status=0)
    app.call(contract, *call, RECEIVER)
    assert app.world.balance(RECEIVER) >= AMOUNT


@pytest.mark.parametrize("rules", VERSIONS)
def test_local_account_is_not_taken_for_an_alias(rules):
    world = World(rules_version=rules)
    plan = world.deploy("kit/subscription", address(USER), COINS, 100, 100)
    world.must(USER, plan, "subscribe", 1, value=100)
    withdraw = plan, "withdraw", address(USER), COINS, address(USER)
    assert world.reason(USER, *withdraw) is None, "an estimate of the gas has no price"
    world.must(USER, *withdraw)


@pytest.mark.parametrize("rules", VERSIONS)
def test_excess_coins_of_a_remote_deposit_join_its_refund(rules):
    world = World(rules_version=rules)
    app, token = App(world), create_token(world)
    pool = world.deploy("kit/pool_v2", COINS, token, RECEIVER, 0, 0)
    world.must(USER, token, "approve", pool, 10**6)
    world.must(USER, pool, "add", 10**6, 10**6, 0, RECEIVER, value=10**6)
    world.must(USER, token, "transfer", ALIAS, 100)
    app.call(token, "approve", pool, 100)
    outcome = app.send(pool.at, pool.data("add", 130, 100, 0, ALIAS), 130, refund_to=RECEIVER)
    assert world.balance(RECEIVER) == 30 + FEE - outcome.gas_used * outcome.effective_gas_price
    assert (world.balance(pool), pool.ask("owed", ALIAS, COINS)) == (10**6 + 100, 0)


@pytest.mark.parametrize("shard", [0, 2])
def test_account_acts_for_its_alias_only_on_its_own_shard(shard):
    world = World(shard=shard)
    token = create_token(world)
    own, foreign = (world.deploy("kit/lock", token, alias_of(each, address(USER)), 0, 1) for each in (shard, 1))
    world.pay(USER, own, 100)
    assert world.reason(USER, foreign, "release", COINS, RECEIVER) == "only the account names another receiver"
    assert world.reason(USER + 1, own, "release", COINS, RECEIVER) == "only the account names another receiver"
    assert world.reason(USER, own, "release", COINS) == DEAD_ALIAS
    world.must(USER, own, "release", COINS, RECEIVER)
    assert world.balance(RECEIVER) == 100


def test_neither_payments_nor_shares_go_to_the_callers_alias_on_its_own_shard():
    app, pool, _ = liquidity(5)
    world, alias = app.world, alias_of(0, address(USER))
    vault = world.deploy("kit/vault_v2", create_token(world), COINS, RECEIVER, 0, 1)
    for call in ((pool, "remove", 0, 0, 0), (pool, "add", 0, 0, 0), (vault, "deposit", 1)):
        assert world.reason(USER, *call, alias) == DEAD_ALIAS


def test_contract_becomes_neither_its_own_payee_nor_its_own_shareholder():
    world = World()
    token = create_token(world)
    market, meter = world.deploy("kit/market_v3", RECEIVER, 0, False), world.deploy("kit/meter_v2", 1)
    deal = world.deploy("kit/deal_v2")
    pool, vault = world.deploy("kit/pool_v2", COINS, token, RECEIVER, 0, 0), world.deploy("kit/vault_v2", token, COINS, RECEIVER, 0, 1)
    assert world.reason(USER, market, "offer", token, 1, COINS, 1, market) == ITSELF
    assert world.reason(USER, meter, "deposit", address(USER), meter, COINS, 0) == ITSELF
    assert world.reason(USER, meter, "deposit", meter, RECEIVER, COINS, 0) == ITSELF
    assert world.reason(USER, deal, "offer", deal, bytes(32), 1, 1, 0, 2, 1, value=1) == ITSELF
    assert world.reason(USER, pool, "add", 0, 0, 0, pool) == world.reason(USER, vault, "deposit", 1, vault) == ITSELF
    for shares in (pool, vault):
        assert world.reason(USER, shares, "transfer", shares, 0) == "the contract cannot hold its own shares"


def test_royalty_for_the_market_itself_goes_to_the_seller():
    world = World()
    market = world.deploy("kit/market_v3", RECEIVER, 0, False)
    art = world.deploy("kit/nft", "Art", "ART", address(USER), 0, FIRST_CHAIN, market, 1_000)
    world.must(USER, art, "mint", address(USER), "")
    world.must(USER, art, "approve", market, 1)
    world.must(USER, market, "offer", art, 1, COINS, 100, RECEIVER)
    world.must(USER, market, "buy", art, 1, COINS, 100, address(USER), value=100)
    assert market.ask("owed", RECEIVER, COINS) == 100
