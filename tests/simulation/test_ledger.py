"""The stand-in executor handles receipts and the versions of the rules as the real one does."""

from dataclasses import replace
from typing import Any

import pytest

from primitives.blocks import RETURN_CHANNEL_CLOSED, ChannelTerms, ShardReference
from primitives.forks import GENESIS_VERSION
from primitives.parameters import Committees, Parameters
from primitives.receipts import EMPTY_CHANNEL, ChannelTotals, CrossShardReceipt, ReceiptKind, alias_of, empty_summary
from shard import system
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.results import BuildContext
from shardnet.simulator.contracts import CONTRACT_CODE, DEBTOR, DEBTOR_CODE, FORWARDER, MISSING, REFUSER
from shardnet.simulator.executors.ledger import CALL_GAS, OUTBOX_GAS, Ledger, genesis_state
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.world import World, newest_parameters
from tests.shard.engine.support import GWEI, RICH, Shard

TO, REFUND_TO, SENDER = b"\x01" * 20, b"\x02" * 20, b"\x03" * 20
ALIAS = alias_of(1, SENDER)


def ledger(*terms: ChannelTerms) -> Ledger:
    parameters = Parameters(shard_count=3)
    reference = ShardReference(b"\1" * 32, 1, 0, b"\2" * 32, terms or (ChannelTerms(GWEI, 0),) * 4, (EMPTY_CHANNEL,) * 4)
    return Ledger(0, genesis_state({}, empty_summary(3)), parameters, reference, b"\0" * 20, GWEI)


@pytest.mark.parametrize(("source", "kind"), [(1, 5), (1, 255), (3, ReceiptKind.CALL), (1, ReceiptKind.CREDIT)])
def test_mock_ledger_matches_the_real_engine_for_non_call_receipts(source: int, kind: int) -> None:
    receipt = CrossShardReceipt(source, 0, 0, kind, SENDER, TO, 7, 100_000, 200_000 * GWEI, REFUND_TO, b"")
    shard: Any = Shard()
    block = shard.begin()
    block.deliver(receipt)
    result = shard.finish(block)
    standing_in = ledger()
    standing_in.deliver(receipt)
    state = standing_in.finish()
    assert state.summary == result.summary
    assert state.accounts.get(TO, (0, 0))[1] == shard.balance(TO)


@pytest.mark.parametrize("rules", [4, 5])
@pytest.mark.parametrize("price", [GWEI, GWEI // 9], ids=["paid", "underpaid"])
@pytest.mark.parametrize("kind", [ReceiptKind.CALL, ReceiptKind.CALL_REFUND_THERE])
@pytest.mark.parametrize(
    ("to", "payee"),
    [(FORWARDER, TO), (FORWARDER, ALIAS), (FORWARDER, DEBTOR), (DEBTOR, b""), (REFUSER, b""), (MISSING, TO), (MISSING, b"")],
    ids=["forwarded", "change", "paid by another", "change without data", "reverted", "missing code", "no data"],
)
def test_mock_ledger_moves_the_coins_of_a_call_as_the_real_engine_does(rules, price, kind, to, payee) -> None:
    data = payee and payee.rjust(32, b"\0")
    credit = CrossShardReceipt(1, 0, 0, ReceiptKind.CREDIT, TO, ALIAS, 700, 0, 0, REFUND_TO, b"")
    call = CrossShardReceipt(1, 0, 1, kind, SENDER, to, 9, 100_000, 100_000 * price, REFUND_TO, data)
    shard: Any = Shard(CONTRACT_CODE | {DEBTOR: DEBTOR_CODE}, rules_version=rules)
    block = shard.begin()
    block.deliver(credit)
    sent = [receipt for log in block.deliver(call).logs if (receipt := system.receipt_of_log(log, 0))]
    shard.finish(block)
    standing_in = replace(ledger(), parameters=shard.parameters)
    standing_in.deliver(credit)
    standing_in.deliver(call)

    def coins(receipts, balance):
        """Return where the wei are, without the fees: those are multiples of the price, and the model's gas differs."""
        credits = [(each.sender, each.to, each.amount % price) for each in receipts]
        return credits, [balance(account) % price for account in (TO, REFUND_TO, ALIAS, MISSING)]

    assert coins(standing_in.sent, lambda account: standing_in.account(account)[1]) == coins(sent, shard.balance)


def test_mock_ledger_reverts_a_call_when_the_channel_for_its_result_is_closed() -> None:
    standing_in = ledger(*(ChannelTerms(GWEI, RETURN_CHANNEL_CLOSED),) * 4)
    for method, arguments, leaves in (("sendWithCallback", (1, TO, 50_000, 50_000, REFUND_TO, b""), False), ("transfer", (1, TO), True)):
        shard: Any = Shard()
        transaction = shard.transaction(0, OUTBOX, 10**15, OUTBOX_CONTRACT.encode_call(method, *arguments))
        assert standing_in._call_outbox(transaction, SENDER) is leaves


@pytest.mark.parametrize(("version", "destination", "rebate", "credit"), [(31, 1, 0, 21_000), (41, 1, 20_400, 10_500), (41, 0, 0, 10_500)])
def test_gas_of_a_crossing_follows_the_version_of_the_block(version: int, destination: int, rebate: int, credit: int) -> None:
    standing_in = replace(ledger(), version=version)
    standing_in.pay(SENDER, RICH)
    standing_in.apply(Shard().transaction(0, OUTBOX, 7, OUTBOX_CONTRACT.encode_call("transfer", destination, TO)), SENDER)
    assert standing_in.gas_used == OUTBOX_GAS - rebate
    standing_in.deliver(CrossShardReceipt(1, 0, 0, ReceiptKind.CREDIT, SENDER, TO, 7, 0, 0, REFUND_TO, b""))
    assert standing_in.gas_used == OUTBOX_GAS - rebate + credit


@pytest.mark.parametrize(("version", "count"), [(GENESIS_VERSION, 1), (41, 281)])
def test_stand_in_delivers_optional_calls_while_their_used_gas_leaves_room(version: int, count: int) -> None:
    parameters = RulesChoice(3).apply_to(newest_parameters(2, 8, Committees.EVERYONE))
    world = World(1, 1, 2, executors="stand-in", parameters=parameters)
    fee = 10**6 * GWEI
    calls = tuple(CrossShardReceipt(1, 0, nonce, ReceiptKind.CALL_REFUND_THERE, SENDER, TO, 0, 10**6, fee, TO, b"") for nonce in range(300))
    inbound = (EMPTY_CHANNEL, ChannelTotals(len(calls), len(calls) * fee, b"\1" * 32), EMPTY_CHANNEL)
    reference = ShardReference(b"\1" * 32, 1, 0, b"\2" * 32, (ChannelTerms(GWEI, 0),) * 3, inbound)
    context = BuildContext.of(reference, TO, 0, 1, 0, world.genesis.timestamp + 1, {1: calls}, version=version)
    executor = world.new_disk(0).open()
    built = executor.build(executor.head().result.hash, context, (), 0)
    assert built.result.gas_used == count * CALL_GAS
