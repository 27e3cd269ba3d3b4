"""Inbox tells a contract its shard, and the source and sender of the message that is being delivered."""

import json
from dataclasses import replace

import pytest
from eth_abi import decode, encode

from primitives.callbacks import call_data_of
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import VERSIONS
from shard import system
from shard.contracts import INBOX, INBOX_CONTRACT, OUTBOX
from shard.deliveries import delivered_call
from shard.views import AccountOverride, CallRequest, TraceConfig
from tests.shard.engine.callers import caller
from tests.shard.engine.support import GWEI, Shard, address
from tests.shard.engine.test_callbacks import Crossing

ASKER, RELAY, CALLER, GAUGE, SENDER = (bytes([0xC0 + i]) * 20 for i in range(5))
ASK = bytes.fromhex("63" + INBOX_CONTRACT.methods["messageSender"][0].hex() + "60e01b5f52" + "5f5f60045f615a025afa50" + "3d5f5f3e3d5fa000")
"""Calls `Inbox.messageSender`, and logs the return data or the revert data."""
CONTRACTS = {
    ASKER: ASK,
    RELAY: bytes.fromhex("5f5f5f5f5f73" + ASKER.hex() + "5af100"),
    CALLER: caller(ASK),
    GAUGE: caller(bytes.fromhex("5a5f5260205fa060205ff3")),  # the callback logs and returns the gas that it has left
}
RELEASED_CODE_HASH = "e106c81df9dd039e1d809544015ef0fd79ac5e748ecbe8641789c9c33a654d05"
NO_MESSAGE = keccak256(b"NoMessage()")[:4]
DELIVERED = encode(("uint32", "address"), (0, SENDER))


def make_shard(number, version=3):
    return Shard(CONTRACTS, shard=number, rules_version=version, rules_draft=VERSIONS[version].draft)


def message(to, kind=ReceiptKind.CALL_REFUND_THERE):
    return CrossShardReceipt(0, 1, 0, kind, SENDER, to, 0, 100_000, 100_000 * GWEI, SENDER, b"")


def view(shard, method, overrides=()):
    request = CallRequest(address(0), INBOX, None, b"", b"", INBOX_CONTRACT.encode_call(method), overrides=overrides)
    return shard.engine.call(shard.root, shard.context(), request)


@pytest.mark.parametrize("number", [0, 2])
def test_inbox_returns_its_shard_number(number):
    assert decode(("uint32",), view(make_shard(number), "thisShard").output) == (number,)


@pytest.mark.parametrize("to", [ASKER, RELAY], ids=["direct", "nested"])
def test_message_context_is_set_during_delivery_and_cleared_afterwards(to):
    shard = make_shard(1)
    block = shard.begin()
    assert block.deliver(message(to)).logs[0].data == DELIVERED
    assert shard.send(block, 0, to).logs[0].data == NO_MESSAGE


def test_interrupted_delivery_clears_the_message_context():
    def interrupt():
        raise TimeoutError

    shard = Shard({**CONTRACTS, RELAY: bytes.fromhex("5b5f54505f56")}, shard=1, rules_version=3, rules_draft=VERSIONS[3].draft)
    block = shard.begin()
    with pytest.raises(TimeoutError):
        block.deliver(message(RELAY), interrupt)
    assert shard.send(block, 0, ASKER).logs[0].data == NO_MESSAGE


def test_callback_sees_the_outbox_as_message_sender_even_if_the_result_names_another_sender():
    crossing = Crossing(make_shard(0), make_shard(1))
    outcome, back = crossing.answer(crossing.call(CALLER, ASKER))
    assert outcome.logs[0].data == encode(("uint32", "address"), (0, CALLER))
    outcome, _ = crossing.deliver(crossing.source, replace(back, sender=SENDER))
    assert outcome.logs[0].data == encode(("uint32", "address"), (1, OUTBOX))


def test_state_override_can_simulate_the_delivery_of_a_message():
    shard = make_shard(1)
    overrides = (AccountOverride(INBOX, words=(((0x81).to_bytes(32, "big"), system.message_word(0, SENDER)),)),)
    assert view(shard, "messageSender", overrides).output == DELIVERED
    assert [view(shard, "isDelivering", given).output[-1] for given in ((), overrides)] == [0, 1]


def test_traced_delivery_has_the_same_message_context_as_the_real_one():
    shard, config = make_shard(1), TraceConfig(tracer="callTracer")
    (trace,) = shard.engine.trace_block(shard.root, shard.context(), [message(ASKER)], {0}, config, lambda: None)
    assert json.loads(trace)["calls"][0]["output"] == "0x" + DELIVERED.hex()


@pytest.mark.parametrize("version", [1, 2])
def test_older_rules_versions_keep_the_released_inbox_code(version):
    shard = make_shard(1, version)
    (inbox,) = (account for account in system.genesis_contracts(shard.parameters, 1) if account.address == INBOX)
    assert (keccak256(inbox.code).hex(), dict(inbox.storage)) == (RELEASED_CODE_HASH, {})
    assert not view(shard, "thisShard").success


def test_callback_gets_the_same_gas_when_replayed_as_a_plain_call():
    crossing = Crossing(make_shard(0), make_shard(1))
    sent = crossing.call(GAUGE, ASKER, data=b"\1\2")
    assert delivered_call(sent, crossing.target.parameters) == (sent.amount, b"\1\2", sent.gas_limit)
    _, back = crossing.answer(sent)
    shard = crossing.source
    (trace,) = shard.engine.trace_block(shard.root, shard.context(), [back], {0}, TraceConfig(tracer="callTracer"), lambda: None)
    value, data, gas = delivered_call(back, shard.parameters)
    assert [json.loads(trace)[field] for field in ("value", "input", "gas")] == [hex(value), "0x" + data.hex(), hex(gas)]
    replayed = shard.engine.call(shard.root, shard.context(), CallRequest(INBOX, GAUGE, gas, b"", b"", data))
    assert replayed.output == crossing.deliver(shard, back)[0].logs[0].data
    assert delivered_call(back, make_shard(0, 2).parameters) == (back.amount, call_data_of(back), back.gas_limit)
