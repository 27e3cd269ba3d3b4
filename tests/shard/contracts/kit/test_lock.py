"""Locked tokens are released over time, and never early."""

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.shard.contracts.kit import hostile
from tests.shard.contracts.kit.remote import create_token
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, HOSTILE, World
from tests.shard.engine.support import address

OWNER = b"\x0a" * 20


@settings(max_examples=10, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.lists(st.integers(0, 400), max_size=5), st.integers(0, 200))
def test_locked_tokens_vest_linearly_over_time(waits, delay):
    world = World(payees=[OWNER])
    token = world.deploy("token", "Pebble", "PBL", 1000, address(0), 0, FIRST_CHAIN)
    lock = world.deploy("kit/lock", token, OWNER, delay, 500)
    start = lock.ask("start")
    world.must(0, token, "approve", lock.at, 1000)
    world.must(0, lock, "fill", 1000)
    for seconds in waits:
        world.wait(seconds)
        time = world.time
        world.act(1, lock, "release")
        assert token.ask("balanceOf", OWNER) == 1000 * min(max(time - start, 0), 500) // 500
    world.wait(1000)
    world.act(1, lock, "release")
    assert token.ask("balanceOf", OWNER) == 1000
    assert world.reason(1, lock, "release") == "nothing is unlocked yet"


def test_coins_and_other_tokens_vest_on_the_same_schedule():
    world = World(payees=[OWNER])
    lock = world.deploy("kit/lock", HOSTILE, OWNER, 0, 1000)
    other = world.deploy("token", "Pebble", "PBL", 2**256 - 1, address(0), 0, FIRST_CHAIN)
    world.must(0, other, "transfer", lock, 2**256 - 1)
    assert world.pay(0, lock, 4000).status == 1
    world.wait(lock.ask("start") + 250 - world.time)
    assert lock.ask("unlocked", other) == (2**256 - 1) // 4
    world.must(1, lock, "release", COINS)
    assert (world.balance(OWNER), lock.ask("released", COINS), lock.ask("released")) == (1000, 1000, 0)
    world.wait(1000)
    for asset in (COINS, other):
        world.must(1, lock, "release", asset)
    assert (world.balance(OWNER), other.ask("balanceOf", OWNER)) == (4000, 2**256 - 1)


def test_owner_without_code_releases_by_itself_because_it_may_be_an_alias():
    world = World()
    token = create_token(world)
    lock = world.deploy("kit/lock", token, address(1), 0, 1)
    world.must(0, token, "transfer", lock, 100)
    assert world.reason(0, lock, "release") == "only the account can withdraw"
    assert world.reason(0, lock, "release", token, OWNER) == "only the account names another receiver"
    world.must(1, lock, "release", token, OWNER)
    assert token.ask("balanceOf", OWNER) == 100


def test_token_does_not_vest_again_under_a_second_address():
    second = b"\x22" * 20
    world = World({HOSTILE: hostile.one_holder_token(), second: hostile.second_address(HOSTILE)})
    lock = world.deploy("kit/lock", HOSTILE, address(0), 0, 100)
    world.must(0, lock, "fill", 1000)
    assert world.reason(0, lock, "release", second) == "locked tokens cannot be paid out"
