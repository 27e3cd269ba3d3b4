"""The Staking contract: orders, settlements and payouts."""

import pytest
from eth_abi import decode as abi_decode

from consensus.economy.messages import Message
from consensus.economy.records import ORDER_ENTRIES_MAX
from primitives.economy import COIN, STAKING
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard import system
from shard.contracts import OUTBOX, STAKING_CONTRACT, SYSTEM_ADDRESS
from shard.engine.reference import ReferenceEngine
from shard.views import CallRequest, big
from tests.shard.engine.support import RICH, Shard, address

BEACON = 3
MINTED, RETURNED, RELEASED = range(1, 4)


class Staker(Shard):
    """A shard whose beacon chain is simulated by the test."""

    def __init__(self, rules_version=2, **parameters):
        super().__init__(rules_version=rules_version, **parameters)
        self.settlements = self.taken = 0

    def call(self, method, *arguments, value=0, i=0):
        """Call Staking in a block of its own."""
        block = self.begin()
        outcome = self.send(block, i, STAKING, value, STAKING_CONTRACT.encode_call(method, *arguments), gas=3_000_000)
        self.finish(block)
        return outcome

    def settle(self, *results, wei=0, takes=True):
        """End an epoch with results given as (kind, order, validator, amount). Return the outcome and the next outgoing order."""
        words = [amount | validator << 128 | order << 160 | kind << 192 for kind, order, validator, amount in results]
        data = STAKING_CONTRACT.encode_call("settleOrder", self.taken + 1, words)
        receipt = CrossShardReceipt(BEACON, 0, self.settlements, ReceiptKind.CALL, SYSTEM_ADDRESS, STAKING, wei, 50_000, 0, bytes(20), data)
        block = self.begin()
        outcome = block.deliver(receipt)
        result = self.finish(block)
        assert outcome.status == 1
        self.settlements += 1
        if takes:
            self.taken = result.summary.outgoing[BEACON].count
        return outcome, [system.receipt_of_log(log, 0) for log in outcome.logs if log.address == OUTBOX]

    def tickets(self, validator, i=0):
        """Return an account's shares and unsettled tickets."""
        request = CallRequest(address(1), STAKING, None, big(0), big(0), STAKING_CONTRACT.encode_call("positionOf", address(i), validator))
        output = self.engine.call(self.root, self.context(), request).output
        return abi_decode(("uint256", "(uint32,uint256,uint256,bool)[]"), output)

    def position(self, validator, i=0):
        return self.tickets(validator, i)[0]


@pytest.fixture
def shard():
    return Staker()


def entries(order):
    body = order.data[9:]
    words = [int.from_bytes(body[at : at + 32], "big") for at in range(0, len(body), 32)]
    return [(word >> 224, word >> 128 & (2**96 - 1), word & (2**128 - 1)) for word in words]


def test_delegations_of_one_epoch_are_sent_as_one_order(shard):
    for i, (validator, coins) in enumerate([(7, 3), (7, 4), (2, 5)]):
        assert shard.call("delegate", validator, value=coins * COIN, i=i).status == 1
    outcome, [order] = shard.settle()
    assert (order.destination, order.sender, order.refund_to, order.amount) == (BEACON, STAKING, STAKING, 12 * COIN)
    assert order.data[:9] == bytes([Message.ORDER]) + (1).to_bytes(8, "big")
    assert entries(order) == [(7, 7 * COIN, 0), (2, 5 * COIN, 0)]
    assert shard.balance(STAKING) == 0
    assert outcome.gas_used == 50_000
    shard.audit()


def test_minted_shares_are_distributed_without_remainder(shard):
    for i, coins in enumerate((1, 1, 1)):
        shard.call("delegate", 7, value=coins * COIN, i=i)
    shard.settle()
    shard.settle((MINTED, 1, 7, 100))
    for i in (2, 0, 1):
        assert shard.call("settle", 1, 7, address(i), i=0).status == 1
    assert [shard.position(7, i) for i in range(3)] == [33, 34, 33]
    assert shard.call("settle", 1, 7, address(0)).status == 0


def test_delegator_gets_coins_back_after_a_rejected_delegation_and_after_undelegating(shard):
    shard.call("delegate", 7, value=3 * COIN, i=1)
    shard.call("delegate", 8, value=2 * COIN, i=1)
    shard.settle()
    shard.settle((MINTED, 1, 7, 3000), (RETURNED, 1, 8, 2 * COIN), wei=2 * COIN)
    before = shard.balance(address(1))
    shard.call("settle", 1, 8, address(1))
    assert shard.balance(address(1)) - before == 2 * COIN
    shard.call("settle", 1, 7, address(1))
    assert shard.call("undelegate", 7, 3001, i=1).status == 0
    assert shard.call("undelegate", 7, 1000, i=1).status == 1
    _, [order] = shard.settle()
    assert (entries(order), order.amount) == ([(7, 0, 1000)], 0)
    shard.settle((RELEASED, 2, 7, COIN + 5), wei=COIN + 5)
    before = shard.balance(address(1))
    shard.call("settle", 2, 7, address(1))
    assert shard.balance(address(1)) - before == COIN + 5
    assert shard.position(7, 1) == 2000
    assert shard.balance(STAKING) == 0
    shard.audit()


def test_staking_order_waits_until_the_beacon_chain_receives_the_previous_order(shard):
    shard.call("delegate", 7, value=COIN)
    assert len(shard.settle(takes=False)[1]) == 1
    shard.call("delegate", 7, value=COIN)
    assert shard.settle()[1] == []
    assert len(shard.settle()[1]) == 1


def test_result_for_an_unknown_order_changes_nothing(shard):
    shard.settle((RETURNED, 9, 9, 5), (MINTED, 8, 8, 5), (RELEASED, 7, 7, 5), wei=10)
    assert shard.balance(STAKING) == 10
    assert shard.call("settle", 9, 9, address(0)).status == 0


def test_result_for_an_order_not_yet_sent_changes_nothing(shard):
    """A corrupted committee may have sent an order with any number. Its results can arrive after an honest committee has taken over."""
    shard.call("delegate", 7, value=2 * COIN)
    shard.settle((RETURNED, 1, 7, 5), (RELEASED, 1, 7, 5), wei=10)
    assert shard.tickets(7) == (0, ((1, 2 * COIN, 0, False),))
    shard.call("delegate", 7, value=COIN)
    shard.settle((MINTED, 1, 7, 2000))
    shard.settle((RETURNED, 1, 7, COIN), wei=COIN)
    shard.call("settle", 1, 7, address(0))
    assert shard.position(7) == 2000, "the first result counts"


def test_oversized_delegation_cannot_corrupt_other_delegators_entries():
    owner, most = address(0), 2**96 - 1
    shard = Staker()
    block = shard.begin()
    block.deliver(CrossShardReceipt(1, 0, 0, ReceiptKind.CREDIT, address(1), owner, 2**130, 0, 0, bytes(20), b""))
    shard.finish(block)
    shard.call("delegate", 7, value=COIN, i=1)
    for invented in (2**96, 2**97 + COIN, 2**128, 2**129, most):
        assert shard.call("delegate", 7, value=invented).status == 0
    assert shard.call("delegate", 7, value=most - COIN).status == 1
    assert shard.tickets(7, 1) == (0, ((1, COIN, 0, False),))
    _, [order] = shard.settle()
    assert entries(order) == [(7, most, 0)]


def test_staking_order_accepts_at_most_62_validators(shard):
    for validator in range(2, 64):
        assert shard.call("delegate", validator, value=COIN).status == 1
    assert shard.call("delegate", 64, value=COIN).status == 0
    request = CallRequest(address(1), STAKING, None, big(0), big(COIN), STAKING_CONTRACT.encode_call("delegate", 64))
    assert shard.engine.call(shard.root, shard.context(), request).output == keccak256(b"OrderFull()")[:4]
    assert shard.call("delegate", 63, value=COIN).status == 1
    _, [order] = shard.settle()
    assert len(entries(order)) == ORDER_ENTRIES_MAX == 62
    assert shard.call("delegate", 64, value=COIN).status == 1


def test_validator_owner_calls_are_forwarded_to_the_beacon_chain(shard):
    outcome = shard.call("deposit", b"k" * 48, b"p" * 96, 500, address(2), value=101 * COIN, i=2)
    told = system.receipt_of_log(outcome.logs[0], 0)
    assert told.data == bytes([Message.DEPOSIT]) + b"k" * 48 + b"p" * 96 + (500).to_bytes(4, "big") + address(2)
    assert (told.refund_to, told.amount, told.sender) == (address(2), 101 * COIN, STAKING)
    told = system.receipt_of_log(shard.call("topUp", 5, value=COIN).logs[0], 0)
    assert told.data == bytes([Message.TOP_UP]) + (5).to_bytes(4, "big")
    told = system.receipt_of_log(shard.call("leave", 5, value=COIN).logs[0], 0)
    assert told.data == bytes([Message.LEAVE]) + (5).to_bytes(4, "big")


def test_users_cannot_call_the_system_only_staking_and_outbox_methods(shard):
    block = shard.begin()
    assert shard.outbox(block, "transfer", BEACON, address(0), value=1).status == 0
    assert shard.outbox(block, "tell", address(0), b"", value=1).status == 0
    shard.finish(block)
    assert shard.call("settleOrder", 9, []).status == 0
    assert shard.call("delegate", 1, value=COIN - 1).status == 0
    # free calls could fill the channel and block owners' access to the beacon chain
    assert shard.call("topUp", 1, value=COIN // 10 - 1).status == shard.call("leave", 1).status == 0
    assert shard.balance(address(1)) == RICH


@pytest.fixture
def used(monkeypatch):
    """The gas used by each call from the beacon chain to Staking."""
    from shard.engine.reference import messages

    used, execute = [], messages.execute

    def measured(state, message, *rest):
        computation = execute(state, message, *rest)
        if message.to == STAKING:
            used.append(message.gas - computation.get_gas_remaining())
        return computation

    monkeypatch.setattr(messages, "execute", measured)
    return used


def add_delegators(shard, count, order, validator):
    """Write Staking's storage as if this many more accounts had each delegated one coin."""
    block = shard.begin()
    block.deliver(CrossShardReceipt(1, 0, 0, ReceiptKind.CREDIT, address(1), STAKING, count * COIN, 0, 0, bytes(20), b""))
    accounts, slots = block._accounts, STAKING_CONTRACT.slots

    def slot_of(variable, *keys):
        slot = slots[variable].to_bytes(32, "big")
        for key in keys:
            slot = keccak256(slot + key.to_bytes(32, "big"))
        return int.from_bytes(slot, "big")

    entry, prefix = slot_of("joining", order, validator), slot_of("tickets", order, validator).to_bytes(32, "big")
    accounts.set_storage(STAKING, entry, accounts.get_storage(STAKING, entry) + (count * COIN << 128))
    for number in range(1, count + 1):
        accounts.set_storage(STAKING, int.from_bytes(keccak256(prefix + number.to_bytes(32, "big")), "big"), COIN << 128)
        accounts.set_storage(STAKING, slot_of("claimsOf", number), 1)
    shard.finish(block)


@pytest.mark.long
@pytest.mark.parametrize("delegators", [1_000, pytest.param(100_000, marks=pytest.mark.release)])
def test_settlement_gas_is_the_same_for_many_delegators_as_for_one(used, delegators):
    gas = []
    for more in (0, delegators - 1):
        shard = Staker(engine=ReferenceEngine)
        shard.call("delegate", 7, value=COIN)
        if more:
            add_delegators(shard, more, 1, 7)
        used.clear()
        _, [order] = shard.settle()
        assert entries(order) == [(7, (more + 1) * COIN, 0)]
        shard.settle((MINTED, 1, 7, (more + 1) * 10**27))
        gas.append(list(used))
    assert gas[0] == gas[1]
    last = more.to_bytes(20, "big")
    assert shard.call("settle", 1, 7, last).status == 1
    assert shard.call("settle", 1, 7, last).status == 0
    assert max(gas[0]) <= 50_000 + 75_000, "per validator, and for the order"


@pytest.mark.parametrize("count", [1, 16, 62])
def test_settlement_gas_is_bounded_per_validator(shard, count, used):
    for validator in range(count):
        shard.call("delegate", validator, value=COIN)
    shard.settle()
    shard.settle(*((MINTED, 1, validator, 10**27) for validator in range(count)))
    for validator in range(count):
        shard.call("settle", 1, validator, address(0))
        shard.call("undelegate", validator, 10**26)
    shard.settle()
    for validator in range(count):
        shard.call("delegate", validator, value=COIN)
    shard.settle()
    for validator in range(count):
        shard.call("delegate", validator, value=COIN)
    used.clear()
    results = [(kind, order, validator, 10**18) for validator in range(count) for kind, order in ((RELEASED, 2), (MINTED, 3))]
    _, [order] = shard.settle(*results, wei=count * 10**18)
    assert len(entries(order)) == count
    assert used[0] <= 25_000 * count + 75_000, used


def test_staking_tickets_are_listed_until_they_are_settled(shard):
    shard.call("delegate", 7, value=2 * COIN)
    shard.settle()
    shard.call("delegate", 7, value=3 * COIN)
    shard.settle((MINTED, 1, 7, 2000))
    assert shard.tickets(7) == (0, ((2, 3 * COIN, 0, False), (1, 2 * COIN, 0, True)))
    shard.call("settle", 1, 7, address(0))
    shard.call("undelegate", 7, 500)
    assert shard.tickets(7) == (1500, ((3, 0, 500, False), (2, 3 * COIN, 0, False)))
