"""What a chain's node answers when it is busy, of another kind, or broken."""

import pytest
from eth_account.typed_transactions import TypedTransaction
from hexbytes import HexBytes

from primitives.errors import UserError
from shardnet.apps.bridge.chain import Chain
from shardnet.apps.bridge.responses import catch_malformed_responses
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from tests.shardnet.apps.bridge.evm import KEYS

TO = "0x" + "11" * 20


class Node:
    """Answers from a table; exceptions are raised."""

    def __init__(self, **answers):
        self.answers = {"eth_chainId": "0x7", "beacon_getParameters": CallRefused("", -32601, "no such method")} | answers
        self.sent = []

    def batch(self, calls, path=None):
        [(method, arguments)] = calls
        if method == "eth_sendRawTransaction":
            self.sent.append(arguments[0])
        answer = self.answers[method]
        answer = answer.pop(0) if isinstance(answer, list) else answer
        if isinstance(answer, Exception):
            raise answer
        return [answer]


def ready(**answers):
    """A node that takes a transaction."""
    return Node(**{
        "eth_getBalance": "0xffffffffffffffff", "eth_estimateGas": "0x5208", "eth_getBlockByNumber": {"baseFeePerGas": "0x7"},
        "eth_getTransactionCount": "0x0", "eth_sendRawTransaction": "0xaa", "eth_getTransactionReceipt": None,
        "shard_getDroppedTransaction": CallRefused("", -32601, "no such method"),
    } | answers)  # fmt: skip


def test_a_busy_shard_is_not_taken_for_another_chain():
    assert Chain(Node()).parameters is None
    for code in (-32002, -32005):
        with pytest.raises(CallRefused, match=r"busy|longer"):
            Chain(Node(beacon_getParameters=CallRefused("", code, "not now")))


@pytest.mark.parametrize("nonsense", [None, "zz", [], {}, -1])
def test_answers_that_make_no_sense_are_told_in_a_sentence(nonsense):
    with (
        pytest.raises(UserError, match=r"a malformed response .* check that --to and --rpc are JSON-RPC URLs"),
        catch_malformed_responses(),
    ):
        Chain(Node(eth_chainId=nonsense))
    node = ready(eth_call=nonsense, eth_getBlockByNumber=nonsense)
    with pytest.raises(UserError, match="malformed response"), catch_malformed_responses():
        Chain(node).read("kit/gateway", TO, "sent")
    with pytest.raises(UserError, match="malformed response"), catch_malformed_responses():
        Chain(node).send(KEYS[0], TO, b"", 0, "receive")


def test_a_transaction_that_is_too_slow_is_told_at_once():
    refusal = CallRefused("", -32000, "execution too slow for this network")
    slow = ready(eth_getTransactionByHash=None, eth_sendRawTransaction=["0xaa", refusal])
    with pytest.raises(NotCompleted, match="receive takes too long for a transaction on chain 7"):
        Chain(slow).send(KEYS[0], TO, b"", 0, "receive")


def test_one_that_no_leader_takes_makes_way_and_comes_from_another_shard(monkeypatch):
    """The node that is asked makes no blocks of this shard, so it keeps the transaction for ever."""
    monkeypatch.setattr("shardnet.apps.bridge.chain.SHORT_TIMEOUT_SECONDS", 0)
    monkeypatch.setattr(Chain, "_send_from_another_shard", lambda *_: {"status": "0x1"})
    waiting = {"pending": {"0": {"gasPrice": "0x9", "maxFeePerGas": hex(10**10), "maxPriorityFeePerGas": hex(10**9)}}, "queued": {}}
    node = ready(
        beacon_getParameters={"shardCount": "0x2", "chainIdBase": "0x7", "receiptGasMax": "0xf4240"}, eth_getTransactionByHash={},
        txpool_contentFrom=waiting,
    )  # fmt: skip
    assert Chain(node).send(KEYS[0], TO, b"\1", 0, "receive") == {"status": "0x1"}
    empty = TypedTransaction.from_bytes(HexBytes(node.sent[-1])).as_dict()
    assert (empty["nonce"], bytes(empty["data"]), empty["maxFeePerGas"] > 11 * 10**9) == (0, b"", True)
    monkeypatch.setattr("shardnet.apps.bridge.chain.TRANSACTION_TIMEOUT_SECONDS", 0)
    with pytest.raises(NotCompleted, match=r"approve .* is in no block of shard 0"):
        Chain(node).send(KEYS[0], TO, b"", 0, "approve")
