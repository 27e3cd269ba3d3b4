"""A scenario about a node that sells JSON-RPC calls.

Developers pay for the calls with signed vouchers. One transaction settles any number of calls.
"""

from __future__ import annotations

from dataclasses import dataclass

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Contract, Stage
from shardnet.apps.scenarios.vouchers import is_signed, sign

SHARDS = 1
HOME = 0
PRICE = COIN // 1000
"""The price of one call, in wei."""
FLAT_PRICE = COIN // 20
"""The price of a subscription, in wei."""
CALLS = 50
"""The number of calls per developer and hour."""
HOURS = 2
NOTICE_SECONDS = 1


@dataclass
class Customer:
    """The paywall's record of one developer who pays for JSON-RPC calls."""

    actor: Actor
    is_subscribed: bool
    paid: int = 0
    """The cumulative wei that the customer has paid, according to its newest voucher."""
    calls: int = 0
    refused: int = 0
    settled: int = 0
    """The wei already redeemed on chain from the customer's vouchers."""
    voucher: bytes = b""


@dataclass
class Gateway:
    """A paywall in front of a node. It verifies the voucher of each call without sending a transaction."""

    stage: Stage
    owner: Actor
    meter: Contract

    def call(self, customer: Customer, voucher: bytes, total: int) -> str | None:
        """Serve a paid call by returning the latest block number. Return None if the voucher is invalid or does not cover the call."""
        due = FLAT_PRICE if customer.is_subscribed else (customer.calls + 1) * PRICE
        is_covered = total <= self.meter.ask("limit", customer.actor, self.owner, COINS)
        if total < due or not is_covered or not is_signed(voucher, customer.actor, self.meter, self.owner, total):
            customer.refused += 1
            return None
        customer.voucher = voucher
        customer.paid = total
        customer.calls = customer.calls + 1
        return str(self.stage.chain(HOME).ask("eth_blockNumber"))

    def settle(self, customers: list[Customer]) -> int:
        """Redeem each customer's newest voucher. Return the number of transactions sent."""
        owing = [customer for customer in customers if customer.paid > customer.settled]
        self.stage.together(self.owner.plans(self.meter, "redeem", one.actor, self.owner, COINS, one.paid, one.voucher) for one in owing)
        for customer in owing:
            customer.settled = customer.paid
        return len(owing)


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the scenario's accounts: a node operator, and three developers who pay to use that node."""
    names = {"owner": "node", "ada": "Ada, subscribed", "ben": "Ben, prepaid", "cleo": "Cleo, stops paying"}
    return {name: stage.actor(words, HOME) for name, words in names.items()}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Serve the paid calls of three developers, and settle their vouchers once per hour."""
    owner = cast["owner"]
    stage.tell("Three developers deposit coins with the node's owner.")
    meter = stage.deploy(owner, "kit/meter", NOTICE_SECONDS)
    deposits = {"ada": FLAT_PRICE, "ben": 2 * HOURS * CALLS * PRICE, "cleo": CALLS * PRICE}
    stage.together(cast[name].plans(meter, "deposit", cast[name], owner, COINS, wei, value=wei) for name, wei in deposits.items())

    stage.tell(f"Each makes {CALLS} calls in an hour, and signs a voucher for the whole amount with each of them.")
    gateway = Gateway(stage, owner, meter)
    customers = [Customer(cast[name], is_subscribed=name == "ada") for name in deposits]
    settlements = 0
    before = owner.costs
    for hour in range(HOURS):
        for customer in customers:
            for number in range(hour * CALLS + 1, (hour + 1) * CALLS + 1):
                total = FLAT_PRICE if customer.is_subscribed else number * PRICE
                gateway.call(customer, sign(customer.actor, meter, owner, total), total)
        stage.tell("The owner settles: one transaction for each developer who owes more, whatever the number of calls.")
        settlements += gateway.settle(customers)
    gas = owner.costs - before
    stage.tell("Ben gives notice and takes back what he has not used.")
    cast["ben"].calls(meter, "close", owner, COINS)
    stage.wait(NOTICE_SECONDS)
    cast["ben"].calls(meter, "takeBack", owner, COINS, cast["ben"])

    rows: list[tuple[Cell, ...]] = [
        (one.actor.name, str(one.calls), str(one.refused), one.paid, one.paid // one.calls) for one in customers
    ]
    calls = sum(one.calls for one in customers)
    return Story(
        [Table(("developer", "calls", "refused", "paid", "per call"), rows)],
        "One signature stands for any number of small payments. Their price can be far below the gas of a transaction.",
        [f"Settling {calls} calls took {settlements} transactions and {gas / COIN:.6f} coins of gas."],
    )
