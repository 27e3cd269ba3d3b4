"""A farm divides each second's emission among that second's stakers, and keeps nothing but a rounding remainder."""

from fractions import Fraction
from random import Random

import pytest

from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, HOSTILE, World, paid
from tests.shard.engine.support import address

OWNER, ANN, BOB = 0, 1, 2
PROTOCOL = b"\x0f" * 20
OUT = b"\x0e" * 20
LARGEST = 2**112
FROZEN_TOKEN = bytes.fromhex("36604414601f575f5436602414601857604435015f5560015b5f5260205ff35b5f5ffd")
"""The code of a token whose `transferFrom` adds to the one balance that it reports, and whose `transfer` reverts."""


class Farm:
    """A farm whose owner and two stakers hold plenty of both tokens."""

    def __init__(self, fee_bp=0, same_token=False):
        self.world = World()
        self.shares = self._token("LP")
        self.reward = self.shares if same_token else self._token("RWD")
        self.contract = self.world.deploy("kit/farm", self.shares, self.reward, address(OWNER), PROTOCOL, fee_bp)
        self.world.must(OWNER, self.reward, "approve", self.contract, 2**256 - 1)
        for staker in (ANN, BOB):
            self.world.must(OWNER, self.shares, "transfer", address(staker), 2 * LARGEST)
            self.world.must(staker, self.shares, "approve", self.contract, 2**256 - 1)

    def _token(self, symbol):
        return self.world.deploy("token", symbol, symbol, 8 * LARGEST, address(OWNER), 0, FIRST_CHAIN)

    def must(self, who, method, *arguments):
        return self.world.must(who, self.contract, method, *arguments)

    def reason(self, who, method, *arguments):
        return self.world.reason(who, self.contract, method, *arguments)

    def at(self, second):
        """Give the next transaction the timestamp `second` after the start of the emission."""
        self.world.wait(self.contract.ask("emission")[1] + second - self.world.time)

    def owed(self, account):
        return self.contract.ask("owed", account, self.reward)

    def claim_all(self):
        """Claim as a stranger, and return what is owed to Ann, Bob, the protocol and the owner."""
        for staker in (ANN, BOB):
            self.must(OWNER, "claim", address(staker))
        return [self.owed(each) for each in (address(ANN), address(BOB), PROTOCOL, address(OWNER))]


def test_rewards_follow_stake_and_time_and_the_protocol_keeps_its_share():
    farm = Farm(fee_bp=1_000)
    farm.must(ANN, "stake", 64)
    farm.must(OWNER, "start", 100_000, 100)
    farm.at(40)
    farm.must(BOB, "stake", 192)
    farm.at(80)
    assert farm.contract.ask("claimable", address(ANN)) == 9_000 + 36_000
    left = farm.must(ANN, "unstake", 64, OUT)
    assert paid(left) == [
        ("farm fee", address(OWNER), PROTOCOL, farm.reward.at, 4_000),
        ("farm reward", address(OWNER), address(ANN), farm.reward.at, 45_000),
    ]
    farm.at(5_000)
    assert farm.claim_all() == [45_000, 27_000 + 18_000, 10_000, 0]
    assert farm.shares.ask("balanceOf", OUT) == 64


def test_emission_returns_to_the_owner_while_nobody_stakes():
    farm = Farm(fee_bp=1_000)
    farm.must(OWNER, "start", 1_000, 100)
    farm.at(30)
    farm.must(ANN, "stake", 1)
    farm.at(50)
    farm.must(ANN, "unstake", 1, OUT)
    farm.at(100)
    assert farm.claim_all() == [180, 0, 20, 800]
    farm.must(OWNER, "withdraw", address(OWNER), farm.reward, OUT)
    assert farm.reward.ask("balanceOf", farm.contract) == 200


def test_new_emission_does_not_erase_an_unclaimed_one():
    farm = Farm()
    farm.must(ANN, "stake", 1)
    for amount in (700, 50):
        farm.must(OWNER, "start", amount, 10)
        farm.at(10)
    assert farm.claim_all() == [750, 0, 0, 0]


def test_stake_that_leaves_within_the_same_second_earns_nothing():
    farm = Farm()
    farm.must(ANN, "stake", 1)
    farm.must(OWNER, "start", 1_000, 100)
    farm.at(50)
    farm.must(BOB, "stake", 10**30)
    farm.at(50)
    farm.must(BOB, "unstake", 10**30, OUT)
    farm.at(100)
    assert farm.claim_all() == [1_000, 0, 0, 0]


def test_claims_in_every_second_do_not_round_a_small_reward_away():
    """The emission is less than one unit per second, as with six decimals and a long duration. The stakes have 18 decimals."""
    farm = Farm(fee_bp=1_000)
    farm.must(ANN, "stake", 10**27)
    farm.must(BOB, "stake", 3 * 10**27)
    farm.must(OWNER, "start", 50, 60)
    for _ in range(60):
        farm.must(BOB, "claim", address(ANN))
    assert farm.claim_all() == [11, 33, 5, 0]


def test_stakes_and_donations_in_the_reward_token_are_not_emitted():
    farm = Farm(same_token=True)
    farm.must(ANN, "stake", 4_096)
    farm.must(OWNER, "start", 100, 10)
    farm.world.must(BOB, farm.shares, "transfer", farm.contract, 77)
    farm.at(1_000)
    farm.must(ANN, "unstake", 4_096, OUT)
    farm.must(ANN, "withdraw", address(ANN), farm.reward, OUT)
    assert [farm.reward.ask("balanceOf", each) for each in (OUT, farm.contract)] == [4_196, 77]


def test_largest_amounts_cannot_block_a_withdrawal():
    farm = Farm()
    farm.must(ANN, "stake", 1)
    farm.must(OWNER, "start", LARGEST, 2)
    farm.at(1)
    farm.must(BOB, "stake", LARGEST - 1)
    assert farm.reason(ANN, "stake", 1) == farm.reason(OWNER, "start", 1, 1) == "the amount is zero or too large"
    farm.must(BOB, "unstake", LARGEST - 1, OUT)
    farm.must(ANN, "unstake", 1, OUT)
    assert farm.claim_all()[:2] == [LARGEST // 2, LARGEST // 2 - 1]


def test_stake_can_leave_when_the_reward_token_rejects_transfers():
    world = World({HOSTILE: FROZEN_TOKEN})
    farm = world.deploy("kit/farm", COINS, HOSTILE, address(OWNER), PROTOCOL, 1_000)
    world.must(ANN, farm, "stake", 8, value=8)
    world.must(OWNER, farm, "start", 1_000, 1)
    world.must(ANN, farm, "unstake", 8, OUT)
    assert (world.balance(OUT), farm.ask("owed", address(ANN), HOSTILE)) == (8, 900)
    assert world.act(ANN, farm, "withdraw", address(ANN), HOSTILE, OUT).status == 0


def test_invalid_calls_are_rejected():
    farm = Farm()
    assert farm.reason(ANN, "start", 1, 1) == "only the owner can start an emission"
    assert farm.reason(OWNER, "start", 1, 0) == "an emission lasts 1 second to ten years"
    farm.must(ANN, "stake", 5)
    assert farm.reason(ANN, "unstake", 6, OUT) == farm.reason(BOB, "unstake", 1, OUT) == "the amount is zero or exceeds the stake"
    assert farm.reason(ANN, "unstake", 5, farm.contract) == "the contract cannot pay itself"
    assert farm.reason(ANN, "unstake", 5, COINS) == "no receiver"
    farm.must(OWNER, "start", 100, 100)
    assert farm.reason(OWNER, "start", 1, 1_000) == "wait until the current emission ends"
    farm.at(100)
    farm.world.must(OWNER, farm.reward, "approve", farm.contract, 99)
    assert farm.reason(OWNER, "start", 100, 1) is not None
    assert farm.reason(OWNER, "start", 99, 1) is None
    with pytest.raises(AssertionError, match="is not deployed"):
        farm.world.deploy("kit/farm", COINS, COINS, address(OWNER), PROTOCOL, 5_001)


@pytest.mark.parametrize("seed", range(3))
def test_random_stakes_earn_what_exact_fractions_predict(seed):
    random, farm = Random(seed), Farm(fee_bp=250)
    stakes = {ANN: 0, BOB: 0}
    expected = dict.fromkeys((ANN, BOB, PROTOCOL, OWNER), Fraction(0))
    farm.must(OWNER, "start", 7_000_000, 1_000)
    seconds = [*sorted(random.sample(range(1_000), 20)), 1_000]
    for before, now in zip([0, *seconds], seconds, strict=False):
        emitted, total = 7_000 * (now - before), sum(stakes.values())
        expected[PROTOCOL if total else OWNER] += Fraction(emitted, 40 if total else 1)
        for staker, stake in stakes.items():
            expected[staker] += Fraction(emitted * 39 * stake, 40 * (total or 1))
        farm.at(now)
        staker = random.choice((ANN, BOB))
        change = -stakes[staker] if stakes[staker] and random.random() < 0.6 else random.randrange(1, 10 ** random.randint(1, 30))
        farm.must(staker, *(("stake", change) if change > 0 else ("unstake", -change, OUT)))
        stakes[staker] += change
    assert all(0 <= exact - owed <= 1 for exact, owed in zip(expected.values(), farm.claim_all(), strict=True))
