"""From version 3, a split divides on another shard whatever it cannot safely send home, and nothing else."""

import pytest

from primitives.receipts import alias_of
from shard.contracts.artefacts import artefact
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, HOSTILE, World, paid
from tests.shard.engine.support import address

IDA, JON, STRANGER = range(3)
SEND_IT_HOME, WITHDRAW_IT_HERE = "call sendHome, then withdraw on the home shard", "withdraw it on this shard"


class Away:
    """Shard 1, with a split whose home is shard 0."""

    def __init__(self, codes=None, is_twin=True):
        self.world = World(codes, shard=1)
        self.split = self.world.deploy("kit/split_v3", [address(IDA), address(JON)], [70, 30], 0, FIRST_CHAIN, is_twin=is_twin)
        self.token = self.world.deploy("token", "Pebble", "PBL", 10**9, address(IDA), 1, FIRST_CHAIN)

    def withdraw(self, i, token):
        return self.world.must(i, self.split, "withdraw", address(i), token, address(i))

    def reasons(self, token):
        """Return the revert reasons of a withdrawal and of `sendHome`."""
        withdrawal = self.world.reason(JON, self.split, "withdraw", address(JON), token, address(JON))
        return withdrawal, self.world.reason(STRANGER, self.split, "sendHome", token, value=10**16)


def test_plain_token_is_divided_on_the_shard_where_it_arrived():
    """A pool's shares are a plain ERC-20."""
    away = Away()
    world = away.world
    shares = world.deploy("kit/pool_v2", COINS, away.token, address(IDA), 0, 0)
    world.must(IDA, away.token, "approve", shares, 10**6)
    world.must(IDA, shares, "add", 10**6, 10**6, 0, address(STRANGER), value=10**6)
    world.must(STRANGER, shares, "transfer", away.split, 1000)
    assert (away.split.ask("isDividedHere", shares), away.reasons(shares)) == (True, (None, WITHDRAW_IT_HERE))
    assert paid(away.withdraw(IDA, shares)) == [("share", away.split.at, address(IDA), shares.at, 700)]
    away.withdraw(JON, shares)
    assert [shares.ask("balanceOf", each) for each in (address(IDA), address(JON), away.split)] == [700, 300, 0]


def test_coins_and_cross_shard_tokens_can_only_be_sent_home():
    """If one payee divided them here, a payee that exists only on the home shard would lose its share."""
    away = Away()
    away.world.pay(IDA, away.split, 1000)
    away.world.must(IDA, away.token, "transfer", away.split, 1000)
    for token in (COINS, away.token):
        assert (away.split.ask("isDividedHere", token), away.reasons(token)) == (False, (SEND_IT_HOME, None))


def test_too_little_gas_does_not_make_a_cross_shard_token_look_plain():
    away = Away()
    away.world.must(IDA, away.token, "transfer", away.split, 1000)
    for gas in range(25_000, 160_000, 3_000):
        assert away.world.act(JON, away.split, "withdraw", address(JON), away.token, address(JON), gas=gas).status == 0


def token_with_quote(quote):
    """Return the code of a token that runs `quote` for `quoteTo`, and otherwise reports a balance of 100 and transfers nothing."""
    selector = artefact("token").methods["quoteTo"][0].hex()
    is_balance = "5f3560e01c6370a0823114"
    return bytes.fromhex(f"5f3560e01c63{selector}14602257{is_balance}60051b60645f525ff35b{quote}")


@pytest.mark.parametrize("quote", ["00", "fe"], ids=["returns nothing", "burns all gas"])
def test_token_with_a_fallback_function_is_plain(quote):
    away = Away({HOSTILE: token_with_quote(quote)})
    assert paid(away.withdraw(JON, HOSTILE))[0][-1] == 30


def test_token_that_becomes_cross_shard_after_a_withdrawal_is_not_sent_home():
    """Otherwise the payee that has withdrawn would get a share of the others' tokens there."""
    # The token quotes a fee once it holds coins.
    away = Away({HOSTILE: token_with_quote("476020025ff3")})
    away.withdraw(IDA, HOSTILE)
    away.world.pay(IDA, HOSTILE, 1)
    assert away.reasons(HOSTILE) == (None, WITHDRAW_IT_HERE)


def test_split_from_a_plain_create_divides_everything_where_it_is():
    """Its address on the home shard may be empty, or belong to another contract."""
    away = Away(is_twin=False)
    away.world.pay(IDA, away.split, 1000)
    away.world.must(IDA, away.token, "transfer", away.split, 1000)
    assert away.reasons(COINS) == away.reasons(away.token) == (None, WITHDRAW_IT_HERE)


@pytest.mark.parametrize(("home", "first_chain"), [(3, FIRST_CHAIN), (9, FIRST_CHAIN), (0, FIRST_CHAIN + 1), (0, 1)])
def test_split_whose_home_shard_does_not_exist_fails_to_deploy(home, first_chain):
    with pytest.raises(AssertionError, match="not deployed"):
        World().deploy("kit/split_v3", [address(IDA)], [1], home, first_chain)


def test_largest_token_balance_is_divided_without_overflow():
    world, supply = World(), 2**256 - 1
    split = world.deploy("kit/split_v3", [address(IDA), address(JON)], [70, 30], 0, FIRST_CHAIN)
    token = world.deploy("token", "Pebble", "PBL", supply, address(STRANGER), 0, FIRST_CHAIN)
    world.must(STRANGER, token, "transfer", split, supply)
    for payee in (JON, IDA):
        world.must(payee, split, "withdraw", address(payee), token, address(payee))
    assert [token.ask("balanceOf", each) for each in (address(IDA), split)] == [supply * 70 // 100, 0]


def test_owner_of_an_alias_withdraws_its_share_on_its_own_shard():
    world, alias = World(shard=1), alias_of(1, address(IDA))
    split = world.deploy("kit/split_v3", [alias], [1], 0, FIRST_CHAIN)
    world.pay(JON, split, 100)
    assert world.reason(JON, split, "withdraw", alias, COINS, address(JON)) == "only the account names another receiver"
    assert world.reason(IDA, split, "withdraw", alias, COINS, alias).startswith("an alias cannot act on its owner's shard")
    world.must(IDA, split, "withdraw", alias, COINS, HOSTILE)
    assert world.balance(HOSTILE) == 100
