"""No bundled contract lets a stranger put an alias's coins on the alias, where the refund address of its next message would get them."""

from itertools import product

import pytest

from primitives.receipts import ReceiptKind
from shard.contracts.build import LIBRARY, LIBRARY_CONTRACTS
from shard.contracts.library import UNPROTECTED
from shardnet.apps.rollup.contract import read_deposit
from tests.shard.contracts.kit import remote
from tests.shard.contracts.kit.remote import ALIAS, AMOUNT, CLAIMS, FEE, USER, App
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, World
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.lab import Lab

STRANGER = 1
THIEF = b"\x66" * 20
TREASURY = b"\x77" * 20
CONTRACT = b"\xc7" * 20
VALUES = {"address": (ALIAS, COINS, THIEF), "uint256": (0, 1)}
UNSAFE = ("deal", "fund", "meter", *UNPROTECTED)
"""The first versions that let a stranger pay coins to an alias. The first three are planted bugs."""
WITHOUT_CLAIMS = {
    "beacon_light": "holds no coins",
    "bridged": "holds no coins",
    "gateway": "holds no coins",
    "holders": "holds no coins",
    "lock": "has no `withdraw`, and a test of its own",
    "nft": "keeps no coins for anybody",
    "payments": "pays the parties of a channel, in which an alias is useless because it cannot sign",
    "pool": "has tests of its own",
    "vault": "pays only a receiver that the owner of the claim names, and has a test of its own",
}
CASES = [pytest.param(name, claim, id=claim.__name__) for name, claims in CLAIMS.items() for claim in claims]
SAFE_CASES = [
    pytest.param(version, claim, id=f"{claim.__name__}-{version}")
    for version in LIBRARY_CONTRACTS
    if version not in UNSAFE
    for claim in CLAIMS.get(version.partition("_v")[0], ())
]


def steal(app, contract):
    """Call each function with simple arguments as a stranger, then send a message of the application. Return the wei beyond its fee."""
    world = app.world
    functions = [each for each in contract.abi if each["type"] == "function" and each["stateMutability"].endswith("payable")]
    for function in sorted(functions, key=lambda each: each["name"] == "withdraw"):
        for arguments in product(*(VALUES.get(each["type"], ()) for each in function["inputs"])):
            if world.call(contract.at, contract.data(function["name"], *arguments), address(STRANGER)).success:
                world.act(STRANGER, contract, function["name"], *arguments)
    app.send(TREASURY, refund_to=THIEF)
    return max(0, world.balance(THIEF) - FEE)


def withdraw(app, contract):
    inputs = next(each["inputs"] for each in contract.abi if each.get("name") == "withdraw")
    arguments = (ALIAS, COINS, TREASURY)[-len(inputs) :]
    app.call(contract, "withdraw", *arguments)


def test_every_bundled_contract_is_checked():
    """A new contract needs a case in `CLAIMS`, or a reason to have none."""
    names = {name.partition("_v")[0] for name in LIBRARY_CONTRACTS}
    assert names == CLAIMS.keys() | WITHOUT_CLAIMS.keys()
    with_unsafe_withdraw = {path.stem for path in LIBRARY.glob("*.vy") if {"import purse", "initializes: purse"} <= lines_of(path)}
    assert with_unsafe_withdraw <= set(UNPROTECTED)


def lines_of(path):
    return set(path.read_text().splitlines())


@pytest.mark.parametrize(("name", "claim"), SAFE_CASES)
def test_coins_wait_until_the_alias_names_a_receiver(name, claim):
    app, contract = claim(f"kit/{name}", 3)
    assert steal(app, contract) == 0
    withdraw(app, contract)
    assert app.world.balance(TREASURY) >= AMOUNT


@pytest.mark.parametrize(("name", "claim"), [case for case in CASES if case.values[0] in UNSAFE])
def test_the_stranger_succeeds_with_each_first_version(name, claim):
    assert steal(*claim(f"kit/{name}", 3)) > AMOUNT - FEE


@pytest.mark.parametrize("name", ["lockbox", "rollup", "zk_rollup"])
def test_alias_is_recognized_under_rules_whose_inbox_shows_no_deliveries(name):
    app, contract = CLAIMS[name][0](f"kit/{name}_v2", 2)
    assert steal(app, contract) == 0
    withdraw(app, contract)
    assert app.world.balance(TREASURY) >= AMOUNT


@pytest.mark.parametrize("rules", [2, 3])
def test_only_an_alias_gets_the_unused_fee_of_a_rollup_call_back_on_the_shard(rules):
    """On the rollup, nobody could spend it. A local account gets it there, and is not taken for an alias."""
    lab = Lab(rules_version=rules, name="kit/rollup_v2")
    call = lab.contract, "call", TREASURY, 0, 50_000, b""
    outcomes = App(lab.world).call(*call), lab.world.must(USER, *call)
    assert [read_deposit(0, each.logs[0].data).kind for each in outcomes] == [ReceiptKind.CALL, ReceiptKind.CALL_REFUND_THERE]
    assert [lab.contract.ask("isAlias", each) for each in (ALIAS, address(USER))] == [True, False]


def test_stranger_cannot_strand_the_fees_of_a_pool_on_an_alias():
    world = World()
    token = remote.create_token(world)
    pool = world.deploy("kit/pool_v2", COINS, token, ALIAS, 0, 100)
    world.must(USER, token, "approve", pool, 10**9)
    world.must(USER, pool, "add", 10**6, 10**6, 0, address(USER), value=10**6)
    world.must(USER, pool, "sell", 1000, 0, address(USER))
    assert world.act(STRANGER, pool, "withdraw", ALIAS, token, ALIAS).status == 0
    App(world).call(pool, "withdraw", ALIAS, token, TREASURY)
    assert token.ask("balanceOf", TREASURY) == 10


@pytest.mark.parametrize("name", ["split_v3", "deal_v2"])
def test_anybody_pays_out_to_a_contract_but_an_ordinary_account_withdraws_by_itself(name):
    # The contract forwards a call to the address in its first 20 bytes, and accepts a plain payment.
    world = World({CONTRACT: bytes.fromhex("36600557005b601436038060145f375f5f825f345f3560601c5af100")})
    if name.startswith("split"):
        place = world.deploy(f"kit/{name}", [CONTRACT, address(USER)], [1, 1], 0, FIRST_CHAIN)
        world.pay(USER, place, 200)
    else:
        place = world.deploy("kit/deal_v2")
        offer = "offer", TREASURY, bytes(32), 1, 100, 0, 2, 1
        world._run(USER, CONTRACT, 100, place.at + place.data(*offer))
        world._run(USER, CONTRACT, 0, place.at + place.data("takeBack", 1))
        world.must(USER, place, *offer, value=100)
        world.must(USER, place, "takeBack", 2)
    assert world.act(STRANGER, place, "withdraw", CONTRACT, COINS, THIEF).status == 0
    world.must(STRANGER, place, "withdraw", CONTRACT, COINS, CONTRACT)
    assert world.reason(STRANGER, place, "withdraw", address(USER), COINS, address(USER)) == "only the account can withdraw"
    world.must(USER, place, "withdraw", address(USER), COINS, address(USER))
    assert (world.balance(CONTRACT), world.balance(place)) == (100, 0)
