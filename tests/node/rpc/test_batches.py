"""Calls that a batch handles together return the same responses as single calls."""

import pytest
import trio

from node.executors.requests.calls import Call
from node.executors.requests.reads import Account
from node.rpc import dispatch
from node.rpc.limits import BATCH_TIMEOUT_SECONDS
from primitives.errors import Busy, InvalidTransaction, TransactionReason
from tests.node.peers.test_forwarding import Guest
from tests.node.rpc.fake import ALICE, Client

WHO = "0x" + ALICE.hex()
NOBODY = "0x" + "00" * 20


def balance(identity: object, *params: object, method: str = "eth_getBalance") -> dict:
    return {"jsonrpc": "2.0", "id": identity, "method": method, "params": list(params)}


async def test_batch_keeps_the_order_of_valid_and_invalid_calls():
    client = Client()
    body = [
        balance(0, WHO),
        balance(1, "0x12"),
        balance(2, NOBODY, "earliest"),
        balance(3),
        7,
        balance(4, WHO, "0x4d"),
        balance(5, method="eth_chainId"),
        balance(6, WHO),
        {"jsonrpc": "2.0", "method": "eth_getBalance", "params": [WHO]},
        balance(7, WHO) | {"jsonrpc": "1.0"},
        balance(8, WHO, "0x5"),
    ]
    answers = (await client.post(body)).json
    one_by_one = [(await client.post(call)).json for call in body if not isinstance(call, dict) or "id" in call]
    assert answers == one_by_one
    assert [answer.get("result") for answer in answers if answer["id"] in (0, 2, 8)] == [hex(10**18), "0x0", hex(10**18)]
    assert [answer["error"]["code"] for answer in answers if "error" in answer] == [-32602, -32602, -32600, -32000, -32600]


@pytest.mark.parametrize("params", [[], ["0xzz"], [7]], ids=["missing", "no hex", "a number"])
async def test_batch_of_only_undecodable_transactions_gets_an_error_for_each(params):
    answers = (await Client().post([balance(identity, *params, method="eth_sendRawTransaction") for identity in (1, 2)])).json
    assert [(answer["id"], answer["error"]["code"]) for answer in answers] == [(1, -32602), (2, -32602)]


async def test_batched_balance_calls_share_shard_reads(monkeypatch):
    monkeypatch.setattr(dispatch, "BATCH_CALLS_AT_ONCE_MAX", 4)
    client, asked = Client(), []

    async def accounts(wanted):
        asked.append(len(wanted))
        return [await client.shard.request(Account(*one)) for one in wanted]

    client.shard.accounts = accounts
    answers = (await client.post([balance(i, WHO) for i in range(9)])).json
    assert [answer["id"] for answer in answers] == list(range(9))
    assert {answer["result"] for answer in answers} == {hex(10**18)}
    assert asked == [4, 4], "the last is by itself"
    assert client.observer.requests == [("eth_getBalance", "ok")] * 9


@pytest.mark.parametrize("error", [Busy("read_queue_max"), RuntimeError("a fault")])
async def test_failed_shard_read_fails_every_batched_call_that_depends_on_it(error):
    client = Client()
    client.shard.raises = error
    answers = (await client.post([balance(i, WHO) for i in range(3)] + [balance(3)])).json
    code = -32005 if isinstance(error, Busy) else -32603
    assert [answer["error"]["code"] for answer in answers] == [code] * 3 + [-32602]


async def test_batch_starts_no_call_after_its_deadline(autojump_clock):
    client, begun = Client(), []

    async def call(request):
        begun.append(request)
        await trio.sleep(BATCH_TIMEOUT_SECONDS / 4)
        return client.shard.outcome

    client.shard.answers[Call] = call
    body = [balance(i, {"to": NOBODY}, method="eth_call") for i in range(6)] + [balance(6, WHO), balance(7, WHO)]
    answers = (await client.post([*body, {"jsonrpc": "2.0", "method": "eth_getBalance", "params": [WHO]}])).json
    assert [answer["id"] for answer in answers] == list(range(8))
    assert [answer.get("error", {}).get("code") for answer in answers] == [None] * 4 + [-32002] * 4
    assert "batch too slow" in answers[-1]["error"]["message"]
    assert len(begun) == 4
    assert client.observer.limits == ["batch_seconds_max"]


def refuses_every_other(client, seconds=0.0):
    """Make the shard reject every second simulated call for insufficient funds. Return the list of started calls."""
    begun = []

    async def call(request):
        begun.append(request)
        await trio.sleep(seconds)
        if len(begun) % 2 == 0:
            raise InvalidTransaction(TransactionReason.INSUFFICIENT_FUNDS, "insufficient funds")
        return client.shard.outcome

    client.shard.answers[Call] = call
    return begun


async def test_rejected_call_does_not_affect_the_rest_of_the_batch():
    client = Client()
    refuses_every_other(client)
    answers = (await client.post([balance(i, {"to": NOBODY}, method="eth_call") for i in range(4)])).json
    assert ["result" in answer for answer in answers] == [True, False, True, False]


async def test_batch_deadline_applies_when_forwarding_falls_back_to_local_execution(autojump_clock):
    node = Guest()
    node.client.node.serves = lambda shard: False
    begun = refuses_every_other(node.client, BATCH_TIMEOUT_SECONDS / 4)
    answers = await node.ask(*(balance(i, {"to": NOBODY}, method="eth_call") for i in range(6)), path="/shard/0")
    assert ["result" in answer for answer in answers] == [True, False, True, False, False, False]
    assert len(begun) == 4


async def test_calls_started_before_the_batch_deadline_return_their_results(autojump_clock):
    client = Client()

    async def accounts(wanted):
        await trio.sleep(2 * BATCH_TIMEOUT_SECONDS)
        return [await client.shard.request(Account(*one)) for one in wanted]

    client.shard.accounts = accounts
    answers = (await client.post([balance(0, WHO), balance(1, WHO), balance(2, method="eth_chainId")])).json
    assert [answer.get("error", {}).get("code") for answer in answers] == [None, None, -32002]
