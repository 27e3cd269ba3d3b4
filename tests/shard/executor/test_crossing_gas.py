"""Under rules 4, a crossing costs 1.9 local transfers, and nothing else gets cheaper."""

import pytest

from primitives.economy import COIN, STAKING
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard import system
from shard.contracts import MOVER, OUTBOX, OUTBOX_CONTRACT, STAKING_CONTRACT
from shard.views import small
from tests.shard.executor.crossing import Chain
from tests.shard.executor.proposer import PASSES, TRANSFER, repeated
from tests.shard.executor.support import GWEI, RICH, address, receipts

REBATES = [("osaka", 20_400), ("amsterdam", 42_000)]
OTHER = b"\xcc" * 20
FORWARD = "365f5f375f5f365f5f615a015af150"
"""Calls Outbox with the call data."""


def saving(fork, data, codes=None, **fields):
    """Return how much less gas a transaction uses under rules 4 than under rules 3."""
    old, new = (Chain(rules, fork, codes=codes).gas_of(data, **fields) for rules in (3, 4))
    return old - new


@pytest.mark.parametrize("upgraded_from", [None, 2, 3])
@pytest.mark.parametrize("fork", ["osaka", "amsterdam"])
def test_transfer_takes_under_40_000_gas_on_both_shards(fork, upgraded_from):
    chain = Chain(4, fork, upgraded_from=upgraded_from)
    assert chain.gas_of(TRANSFER) == chain.gas_used == 29_469
    chain.inbound[1] = receipts(1)
    assert [each.gas_used for each in chain.mine()] == [chain.gas_used] == [10_500]


def test_rules_3_keep_their_gas():
    chain = Chain(3)
    assert chain.gas_of(TRANSFER) == 49_869
    chain.inbound[1] = receipts(1)
    assert [each.gas_used for each in chain.mine()] == [21_000]


def test_sender_pays_for_the_gas_after_the_rebate():
    chain = Chain()
    records = chain.mine(chain.sign(TRANSFER), chain.sign(repeated(1), to=PASSES, value=0))
    _, balance = chain.builder.latest.result.senders[address(0)]
    assert RICH - small(balance) == 1 + sum(each.gas_used * small(each.effective_gas_price) for each in records)


def test_transfer_still_needs_its_gas_before_the_rebate():
    chain = Chain()
    chain.mine(chain.sign(TRANSFER))
    short, enough = chain.mine(chain.sign(TRANSFER, gas=49_868), chain.sign(TRANSFER, gas=49_869))
    assert [(each.status, each.gas_used) for each in (short, enough)] == [(0, 49_868), (1, 29_469)]


@pytest.mark.parametrize(("fork", "rebate"), REBATES)
@pytest.mark.parametrize("count", [1, 5])
def test_transaction_gets_one_rebate_for_any_number_of_messages(fork, rebate, count):
    assert saving(fork, repeated(count), to=PASSES, value=0) == rebate


@pytest.mark.parametrize(("fork", "before_code"), [("osaka", 21_000 + 712 + 2500), ("amsterdam", 15_000 + 712 + 2900)])
def test_first_message_costs_no_less_than_a_further_one(fork, before_code):
    """So the rebate pays for no other work. `before_code` is the gas for the transaction, its data and the cold access to Outbox."""
    one, two = (Chain(4, fork).gas_of(repeated(count), to=PASSES, value=0) for count in (1, 2))
    assert one - before_code >= two - one > 7500


@pytest.mark.parametrize("fork", ["osaka", "amsterdam"])
def test_block_counts_the_rebate_of_a_contract_call(fork):
    chain = Chain(4, fork)
    assert chain.gas_of(repeated(1), to=PASSES, value=0) == chain.gas_used


def test_reverted_message_earns_no_rebate():
    assert saving("osaka", TRANSFER, {OTHER: bytes.fromhex(FORWARD + "5f5ffd")}, to=OTHER) == 0


def test_copy_of_the_event_earns_no_rebate():
    code = bytes.fromhex(f"5f5f5f7f{OUTBOX_CONTRACT.topics['Sent'].hex()}6101205fa4")
    assert saving("osaka", b"", {OTHER: code}, to=OTHER) == 0


def test_message_of_staking_earns_no_rebate():
    """It touches only half of the words that the rebate is for."""
    data = STAKING_CONTRACT.encode_call("topUp", 0)
    old, new = (Chain(rules) for rules in (3, 4))
    (before,), (after,) = (chain.mine(chain.sign(data, to=STAKING, value=100 * COIN)) for chain in (old, new))
    assert any(log.address == OUTBOX for log in after.logs)
    assert after.gas_used == before.gas_used


@pytest.mark.parametrize(("sender", "is_users"), [(MOVER, False), (STAKING, False), (OTHER, True)])
def test_messages_of_system_contracts_are_not_a_users(sender, is_users):
    receipt = CrossShardReceipt(0, 1, 0, ReceiptKind.MOVE, sender, OTHER, 0, 0, 0, OTHER, b"")
    assert system.has_user_message([system.sent_log(receipt, bytes(32))]) == is_users


def test_rebate_does_not_lower_the_floor_for_call_data():
    assert saving("osaka", TRANSFER + b"\1" * 5000) == 0


def test_refund_is_capped_after_the_rebate():
    sets_and_clears = "".join(f"600160{slot:02x}555f60{slot:02x}55" for slot in range(5))
    old, new = (Chain(rules, codes={OTHER: bytes.fromhex(FORWARD + sets_and_clears)}).gas_of(TRANSFER, to=OTHER) for rules in (3, 4))
    assert old - new == 20_400 * 4 // 5


def test_delivery_gets_no_rebate_and_a_skipped_call_keeps_its_gas():
    runs = CrossShardReceipt(1, 0, 0, ReceiptKind.CALL, OTHER, PASSES, 0, 500_000, 10**6 * GWEI, OTHER, repeated(1))
    skipped = CrossShardReceipt(1, 0, 1, ReceiptKind.CALL, OTHER, PASSES, 0, 100_000, 1, OTHER, b"")
    found = []
    for rules in (3, 4):
        chain = Chain(rules)
        chain.inbound[1] = (runs, skipped)
        found.append([(each.status, each.gas_used) for each in chain.mine()])
    assert found[0] == found[1] == [(1, found[0][0][1]), (0, 21_000)]
