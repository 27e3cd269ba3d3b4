"""The provider of a subscription earns each period when it begins, and the subscriber can take back the others."""

from random import Random

import pytest

from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, World, paid
from tests.shard.engine.support import address

PROVIDER, ANN, STRANGER = 0, 1, 2
OUT = b"\x0e" * 20
PRICE = 7
PERIOD = 100


class Plan:
    """A subscription plan in coins. Times are seconds since its deployment."""

    def __init__(self):
        self.world = World()
        self.contract = self.world.deploy("kit/subscription", address(PROVIDER), COINS, PRICE, PERIOD)
        self._start = self.world.time

    def at(self, second):
        """Give the next call the timestamp `second`."""
        self.world.wait(self._start + second - self.world.time)
        return self

    def subscribe(self, periods):
        return self.world.must(ANN, self.contract, "subscribe", periods, value=periods * PRICE)

    def cancel(self):
        return self.world.must(ANN, self.contract, "cancel")

    def collect(self):
        return self.world.must(STRANGER, self.contract, "collect", address(ANN))

    def ask(self, method):
        return self.contract.ask(method, address(ANN))

    @property
    def expires(self):
        return self.ask("expires") - self._start

    @property
    def owed(self):
        """The provider's earnings and Ann's refunds."""
        return tuple(self.contract.ask("owed", address(each), COINS) for each in (PROVIDER, ANN))


def test_subscription_is_active_until_the_end_of_its_last_period():
    plan = Plan()
    assert not plan.ask("isActive")
    assert paid(plan.at(0).subscribe(2)) == [("subscription", address(ANN), address(PROVIDER), COINS, PRICE)]
    assert [plan.at(second).ask("isActive") for second in (1, 199, 200)] == [True, True, False]


@pytest.mark.parametrize(("renewed", "expires", "earned"), [(60, 200, 1), (100, 200, 2), (450, 550, 2)])
def test_renewal_neither_loses_paid_time_nor_charges_for_a_gap(renewed, expires, earned):
    plan = Plan()
    plan.at(0).subscribe(1)
    plan.at(renewed).subscribe(1)
    assert (plan.expires, plan.owed) == (expires, (earned * PRICE, 0))


@pytest.mark.parametrize(("cancelled", "begun"), [(0, 1), (99, 1), (100, 2), (299, 3), (300, 3), (9_000, 3)])
def test_cancellation_refunds_the_periods_that_have_not_begun(cancelled, begun):
    plan = Plan()
    plan.at(0).subscribe(3)
    assert plan.at(cancelled).ask("refundable") == (3 - begun) * PRICE
    for _ in range(2):
        plan.cancel()
        assert (plan.expires, plan.owed) == (begun * PERIOD, (begun * PRICE, (3 - begun) * PRICE))


def test_provider_collects_everything_from_a_subscriber_who_never_returns():
    plan = Plan()
    plan.at(0).subscribe(5)
    plan.at(199).collect()
    assert (plan.owed, plan.expires) == ((2 * PRICE, 0), 500)
    plan.at(400).collect()
    plan.world.must(PROVIDER, plan.contract, "withdraw", address(PROVIDER), COINS, OUT)
    assert (plan.world.balance(OUT), plan.world.balance(plan.contract)) == (5 * PRICE, 0)


def test_unlimited_token_approval_lets_nobody_charge_the_subscriber():
    world = World()
    token = world.deploy("token", "Dollar", "USD", 1_000, address(ANN), 0, FIRST_CHAIN)
    plan = world.deploy("kit/subscription", address(PROVIDER), token, PRICE, PERIOD)
    world.must(ANN, token, "approve", plan, 2**256 - 1)
    world.must(ANN, plan, "subscribe", 1)
    world.wait(10 * PERIOD)
    world.must(PROVIDER, plan, "collect", address(ANN))
    assert world.act(PROVIDER, plan, "subscribe", 1).status == 0
    assert (token.ask("balanceOf", address(ANN)), plan.ask("owed", address(PROVIDER), token)) == (1_000 - PRICE, PRICE)


def test_invalid_calls_are_rejected():
    plan = Plan()
    plan.subscribe(2)
    world, contract = plan.world, plan.contract
    assert world.reason(STRANGER, contract, "cancel") == "the caller has never subscribed"
    assert {world.reason(ANN, contract, "subscribe", 1, value=value) for value in (PRICE - 1, PRICE + 1)} == {"attach exactly the amount"}
    assert {world.reason(ANN, contract, "subscribe", count, value=count * PRICE) for count in (0, 1_001)} == {"pay for 1 to 1,000 periods"}
    for arguments in ((COINS, COINS, PRICE, PERIOD), (OUT, COINS, 0, PERIOD), (OUT, COINS, PRICE, 0)):
        with pytest.raises(AssertionError, match="is not deployed"):
            world.deploy("kit/subscription", *arguments)


@pytest.mark.parametrize("seed", range(3))
def test_random_calls_agree_with_a_list_of_paid_periods(seed):
    random, plan = Random(seed), Plan()
    starts, refunded, now = [0], 0, 0
    plan.at(0).subscribe(1)
    for _ in range(30):
        now += random.choice((0, 1, 49, 50, 100, 350))
        plan.at(now)
        action = random.choice(("subscribe", "cancel", "collect"))
        if action == "subscribe":
            count, first = random.randint(1, 4), max(now, starts[-1] + PERIOD)
            starts += [first + number * PERIOD for number in range(count)]
            plan.subscribe(count)
        elif action == "cancel":
            refunded += sum(start > now for start in starts)
            starts = [start for start in starts if start <= now]
            plan.cancel()
        else:
            plan.collect()
        assert plan.owed == (sum(start <= now for start in starts) * PRICE, refunded * PRICE)
        assert plan.expires == starts[-1] + PERIOD
