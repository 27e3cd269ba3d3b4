"""Under rules 4, optional receipts count the gas and the bytes that they take. The required ones are the same as before."""

from dataclasses import replace

import pytest

from primitives.errors import BlockReason, InvalidBlock
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.inbound_budget import ENCODED_FIXED_BYTES, GasRoom, InboundBudget, deliveries_max
from tests.shard.executor.crossing import BURNER, Chain
from tests.shard.executor.support import GWEI, LOGGER, address, receipts

SMALL = {"gas_limit": 4_200_000}
"""Deliveries may use 2,100,000 gas, so 100 credits are required."""


def calls(count, to=LOGGER, gas=1_000_000, data=b"", source=1, first=0):
    kind = ReceiptKind.CALL_REFUND_THERE
    return tuple(
        CrossShardReceipt(source, 0, nonce, kind, address(3), to, 0, gas, 2 * gas * GWEI, address(3), data)
        for nonce in range(first, first + count)
    )


def to_new_accounts(sent, field="to"):
    return tuple(replace(each, **{field: (2**100 + each.nonce).to_bytes(20)}) for each in sent)


def delivered(sent, rules=4, fork="osaka", **parameters):
    """Return the numbers of required and of all receipts in the first block."""
    chain = Chain(rules, fork, **parameters)
    chain.inbound[1] = sent
    optional = chain.build()[0].received_more
    count = len(chain.mine())
    return count - optional, count


@pytest.mark.parametrize(("rules", "upgraded_from", "count"), [(3, None, 100), (4, None, 200), (4, 2, 200), (4, 3, 200)])
def test_credits_fill_the_inbound_share_at_their_price(rules, upgraded_from, count):
    assert delivered(receipts(210), rules, upgraded_from=upgraded_from, **SMALL) == (100, count)


def test_call_leaves_its_unused_gas_to_the_next():
    chain = Chain(**SMALL)
    chain.inbound[1] = calls(60)
    records = chain.mine()
    assert len(records) == 1 + 1_100_000 // records[0].gas_used == 50
    assert delivered(calls(60), 3, **SMALL) == (1, 2)


@pytest.mark.parametrize(("gas", "count"), [(100_000, 3), (100_001, 2)])
def test_call_needs_room_for_its_whole_gas_limit(gas, count):
    assert delivered((*calls(2, BURNER), *calls(1, gas=gas, first=2)), **SMALL) == (1, count)


def test_source_without_room_waits_in_order_while_others_continue():
    chain = Chain(**SMALL)
    chain.inbound = {1: (*calls(3, BURNER), *receipts(2, first=3)), 2: receipts(5, source=2)}
    chain.mine()
    assert sorted(each.source for each in chain.block.inbound) == [1] * 2 + [2] * 5


@pytest.mark.parametrize("is_checked", [True, False], ids=["proposed", "notarized"])
def test_block_over_the_inbound_gas_is_invalid(monkeypatch, is_checked):
    chain = Chain(**SMALL)
    chain.inbound[1] = calls(3, BURNER)
    with monkeypatch.context() as patch:
        patch.setattr(GasRoom, "fits", lambda *_: True)
        _, arguments = chain.build()
    with pytest.raises(InvalidBlock, match="message 2 from chain 1 exceeds the inbound gas") as error:
        chain.validator.execute(*(arguments if is_checked else arguments[:3]))
    assert error.value.reason is BlockReason.BAD_INBOUND


def test_optional_receipts_fill_half_of_the_blocks_bytes():
    sent = calls(60, data=bytes(840))
    assert delivered(sent, block_bytes_max=100_000, inbound_bytes_max=5000) == (1, 50)
    assert delivered(calls(60, data=bytes(841)), block_bytes_max=100_000, inbound_bytes_max=5000) == (1, 49)
    assert delivered(sent, 3, block_bytes_max=100_000, inbound_bytes_max=5000) == (1, 4)


def test_block_over_the_inbound_bytes_is_invalid(monkeypatch):
    chain = Chain(block_bytes_max=100_000, inbound_bytes_max=5000)
    chain.inbound[1] = calls(51, data=bytes(840))
    with monkeypatch.context() as patch:
        patch.setattr("shard.inbound_budget.ENCODED_FIXED_BYTES", 0)
        _, arguments = chain.build()
    with pytest.raises(InvalidBlock, match="message 50 from chain 1 exceeds the block's inbound budget"):
        chain.validator.execute(*arguments)


def test_required_receipts_beyond_half_of_the_bytes_leave_no_room_for_optional_ones():
    large = tuple(replace(each, data=bytes(4000)) for each in receipts(14))
    sent = (*large, *receipts(20, first=14))
    assert delivered(sent, block_bytes_max=65_536, inbound_bytes_max=65_536) == (24, 24)


def test_counted_size_covers_the_encoding():
    assert len(receipts(1)[0].encode()) + 4 <= ENCODED_FIXED_BYTES


@pytest.mark.parametrize(("rules", "count"), [(3, 1365), (4, 4096)])
def test_most_deliveries_at_the_default_gas_limit(rules, count):
    parameters = Chain(rules, gas_limit=150_000_000).genesis.parameters
    assert (InboundBudget.of(parameters).credits_max, deliveries_max(parameters, 1)) == (1365, count)


def test_amsterdam_counts_the_state_gas_of_optional_credits_to_new_accounts():
    sent = to_new_accounts(receipts(210))
    assert delivered(sent, 4, "amsterdam", **SMALL) == (100, 106)
    assert delivered(sent, 4, "osaka", **SMALL) == (100, 200)


def test_amsterdam_counts_each_new_account_once():
    sent = (*receipts(100), *(replace(each, to=(1000 + each.nonce % 2).to_bytes(20)) for each in receipts(100, first=100)))
    assert delivered(sent, 4, "amsterdam", **SMALL) == (100, (2_100_000 - 2 * 183_600) // 10_500)


def test_amsterdam_counts_an_account_that_a_refund_creates():
    assert delivered(to_new_accounts(calls(60), "refund_to"), 4, "amsterdam", **SMALL) == (1, 7)


def test_required_credits_to_new_accounts_do_not_hold_up_another_sources_calls():
    chain = Chain(4, "amsterdam", **SMALL)
    chain.inbound = {1: calls(20), 2: to_new_accounts(receipts(20, source=2))}
    assert len(chain.mine()) == 40


def test_amsterdam_counts_no_account_that_stays_absent():
    assert delivered(to_new_accounts(receipts(210, amount=0)), 4, "amsterdam", **SMALL) == (100, 200)


@pytest.mark.parametrize(
    ("sent", "parameters", "nonce"),
    [(to_new_accounts(receipts(107)), SMALL, 106), (calls(2, BURNER), {"gas_limit": 3_000_000}, 1)],
    ids=["too many new accounts", "the first optional receipt"],
)
def test_validator_checks_every_optional_receipt(monkeypatch, sent, parameters, nonce):
    chain = Chain(4, "amsterdam", **parameters)
    chain.inbound[1] = sent
    with monkeypatch.context() as patch:
        patch.setattr(GasRoom, "fits", lambda *_: True)
        _, arguments = chain.build()
    with pytest.raises(InvalidBlock, match=f"message {nonce} from chain 1 exceeds the inbound gas"):
        chain.validator.execute(*arguments)
