"""The economy in beacon blocks: shard receipts, validator instructions and settlements."""

from dataclasses import replace

import pytest

from consensus.beacon.economy import term_mismatches
from consensus.beacon.inbound import choose_pages
from consensus.economy.messages import Message, Outcome, encode_order
from primitives.economy import BANK_WEI, COIN, STAKING
from primitives.errors import BlockReason, InvalidBlock
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.operations import Inbound, encode_operation
from primitives.receipts import ChannelTotals, CrossShardReceipt, ReceiptKind
from primitives.rules import DRAFT, NEWEST
from tests.consensus.beacon import network as networks
from tests.consensus.beacon.network import Network

OWNER = b"\x77" * 20


@pytest.fixture
def network(monkeypatch):
    monkeypatch.setattr(networks, "SUPPLY", 10**6 * COIN)
    monkeypatch.setattr(networks, "STAKE", 1000 * COIN)
    made = Network(rules_version=NEWEST, rules_draft=DRAFT, epoch_length=4)
    for shard in made.shards:
        shard.balance = 10**6 * COIN
    return made


def tell(network, data, wei, sender=STAKING):
    """Add a receipt for the beacon chain to shard 0's summary, and return it."""
    shard, beacon = network.shards[0], network.state.beacon
    before = shard.summary.outgoing[beacon]
    receipt = CrossShardReceipt(0, beacon, before.count, ReceiptKind.CALL, sender, bytes(20), wei, 0, 0, OWNER, data)
    totals = before.add([receipt], network.parameters.receipt_form)
    outgoing = (*shard.summary.outgoing[:beacon], totals, *shard.summary.outgoing[beacon + 1 :])
    shard.summary, shard.balance = replace(shard.summary, outgoing=outgoing), shard.balance - wei
    return receipt


def grow(network, blocks=1, **contents):
    for _ in range(blocks):
        network.accept(network.next_block(**contents))
        assert term_mismatches(network.state) == {}


def record(network):
    """Crosslink shard 0, so that the beacon chain records its receipts."""
    grow(network, crosslinks=[network.crosslink(0)])


def test_developer_account_balances_do_not_affect_issuance(network, monkeypatch):
    monkeypatch.setattr(networks, "SUPPLY", 10**6 * COIN + BANK_WEI)
    developers = Network(rules_version=NEWEST, rules_draft=DRAFT, epoch_length=4, developer_controls=True)
    grow(network, 5)
    grow(developers, 5)
    assert developers.state.genesis_wei == network.state.genesis_wei + BANK_WEI * len(network.shards)
    assert developers.state.issued == network.state.issued > 0


def test_staking_order_is_queued_and_settled_at_the_end_of_the_epoch(network):
    receipts = [tell(network, encode_order(1, [(2, 50 * COIN, 0)]), 50 * COIN)]
    record(network)
    pages = choose_pages(network.state, {0: receipts}, network.parameters)
    assert pages == (Inbound(0, tuple(receipts), ()),)
    grow(network, operations=pages)
    assert network.state.queued == 50 * COIN
    grow(network, 2)
    assert network.state.delegated >= 50 * COIN
    assert network.state.queued == 0
    sent = [one.receipt for one in network.state.economy.sent]
    assert [(one.destination, one.to, one.amount) for one in sent] == [(shard, STAKING, 0) for shard in range(network.state.beacon)]
    assert len(sent[0].data) == 4 + 32 * 4
    assert int.from_bytes(sent[0].data[4:36], "big") == 2, "one more than the messages taken in"


def test_block_that_imports_receipts_that_were_never_sent_is_invalid(network):
    receipts = [tell(network, encode_order(number, []), 0) for number in (1, 2)]
    record(network)
    forged = replace(receipts[0], amount=5)
    for page in (Inbound(0, (forged, receipts[1]), ()), Inbound(0, (receipts[0],), ()), Inbound(0, (receipts[1],), ()), Inbound(0, (), ())):
        with pytest.raises(InvalidBlock) as caught:
            network.accept(network.next_block(operations=(page,)))
        assert caught.value.reason is BlockReason.BAD_INBOUND
    rest = receipts[1].identity(network.parameters.receipt_form)
    grow(network, operations=(Inbound(0, (receipts[0],), (rest,)),))
    assert network.state.own.incoming[0].count == 1


def test_top_up_by_a_non_owner_is_rejected_and_refunded_minus_the_fee(network):
    receipt = tell(network, bytes([Message.TOP_UP]) + (3).to_bytes(4, "big"), 5 * COIN)
    record(network)
    grow(network, operations=(Inbound(0, (receipt,), ()),))
    [answer] = network.state.economy.answers
    assert (answer.receipt, answer.outcome) == (receipt.identity(network.parameters.receipt_form), Outcome.NOT_THE_OWNER)
    [sent] = network.state.economy.sent
    assert (sent.receipt.to, sent.receipt.amount) == (OWNER, 5 * COIN - network.parameters.economy.call_fee)
    grow(network)
    assert network.state.economy.sent == network.state.economy.answers == ()


def instruct(network, validator, kind, number=0, **fields):
    made = Instruction(validator, number, kind, **{"target": 0, "value": 0, "shard": 0, "to": bytes(20)} | fields, signature=bytes(96))
    message = instruction_message(network.parameters.fork_version, network.genesis.root, made)
    return replace(made, signature=network.scheme.sign(validator, message))


def test_validators_change_the_burn_share_by_vote(network):
    grow(network, operations=(instruct(network, 0, InstructionKind.PROPOSE, value=8000),))
    votes = (instruct(network, 1, InstructionKind.VOTE, target=1, value=1), instruct(network, 2, InstructionKind.VOTE, target=1, value=1))
    grow(network, operations=votes)
    assert network.state.economy.policy[0] == 5000
    rules = network.parameters.economy
    grow(network, 4 * (rules.voting + rules.notice + 1))
    assert network.state.economy.policy[0] == 8000


def test_validator_instruction_applies_once_and_requires_a_valid_signature(network):
    lower = instruct(network, 0, InstructionKind.COMMISSION, value=100)
    grow(network, operations=(lower,))
    assert network.state.validators[0].commission == 100
    forged = replace(instruct(network, 1, InstructionKind.LEAVE), signature=bytes(96))
    for bad in (lower, forged, instruct(network, 0, InstructionKind.LEAVE, number=2), instruct(network, 9, InstructionKind.LEAVE)):
        with pytest.raises(InvalidBlock) as caught:
            network.accept(network.next_block(operations=(bad,)))
        assert caught.value.reason is BlockReason.BAD_OPERATION
    # an instruction that cannot be applied is ignored, so it cannot invalidate a block
    grow(network, operations=(instruct(network, 0, InstructionKind.REDUCE, number=1, value=10**30),))
    assert network.state.economy.answers[0].outcome == Outcome.REFUSED
    assert network.state.validators[0].operations == 2


def test_beacon_chain_channel_totals_match_the_receipts_it_sent(network):
    grow(network, 4)
    sent = [one.receipt for one in network.state.economy.sent if one.receipt.destination == 1]
    assert network.state.own.outgoing[1] == ChannelTotals(0, 0, bytes(32)).add(sent, network.parameters.receipt_form)
    assert encode_operation(Inbound(0, (), ()))[0] == 2
