"""The bridge's chain client against a node that is busy, of another kind, or broken."""

from contextlib import nullcontext

import pytest
from eth_account.typed_transactions import TypedTransaction
from hexbytes import HexBytes

from primitives.errors import UserError
from shardnet.apps.bridge.chain import BridgedChain, Reverted
from shardnet.apps.bridge.foreign import default_confirmations
from shardnet.apps.bridge.settings import Settings
from shardnet.cli.apps.bridge import catch_malformed_responses
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from tests.shardnet.apps.bridge.evm import KEYS
from tests.shardnet.beacon_results import parameters_result

TO = "0x" + "11" * 20
BLOCK = {"number": "0x1", "hash": "0x01", "timestamp": "0x1"}


class Node:
    """A node that responds from a table. An exception in the table is raised."""

    def __init__(self, **answers):
        self.answers = {"eth_chainId": "0x7", "beacon_getParameters": CallRefused("", -32601, "no such method")} | answers
        self.sent = []

    def batch(self, calls, path=None):
        return [self.answer(method, arguments) for method, arguments in calls]

    def answer(self, method, arguments):
        if method == "eth_sendRawTransaction":
            self.sent.append(arguments[0])
        answer = self.answers[method]
        answer = answer.pop(0) if isinstance(answer, list) else answer
        if isinstance(answer, Exception):
            raise answer
        return answer


def ready(**answers):
    """Return a node that accepts a transaction."""
    return Node(
        **{
            "eth_getBalance": "0xffffffffffffffff",
            "eth_estimateGas": "0x5208",
            "eth_gasPrice": "0x7",
            "eth_getTransactionCount": "0x0",
            "eth_sendRawTransaction": "0xaa",
            "eth_getTransactionReceipt": None,
            "eth_getBlockByNumber": {"baseFeePerGas": "0x7", "number": "0x1"},
        }
        | answers
    )


def test_busy_shard_is_not_mistaken_for_a_non_shardnet_chain():
    assert BridgedChain(Node()).parameters is None
    assert BridgedChain(Node(beacon_getParameters=None)).parameters is None
    for code in (-32002, -32005):
        with pytest.raises(CallRefused, match=r"busy|longer"):
            BridgedChain(Node(beacon_getParameters=CallRefused("", code, "not now")))


def test_chain_type_detection_raises_an_internal_rpc_error_only_if_the_node_is_shardnet():
    failure = CallRefused("", -32603, "internal error")
    assert BridgedChain(Node(beacon_getParameters=failure, web3_clientVersion="Geth/v1.16")).parameters is None
    with pytest.raises(CallRefused, match="internal error"):
        BridgedChain(Node(beacon_getParameters=failure, web3_clientVersion="shardnet/0.2.0"))


def test_url_with_a_new_api_key_identifies_the_same_bridge():
    stored = Settings("https://a:b@rpc.example/v1/old", 0, TO, confirmations=200)
    assert stored.has_same_options(Settings("https://rpc.example/v1/new?key=1", 0, TO))
    assert not stored.has_same_options(Settings("https://other.example/v1/old", 0, TO))
    assert not stored.has_same_options(Settings(stored.url, 1, TO))


@pytest.mark.parametrize("nonsense", [None, "zz", [], {}, -1])
def test_malformed_response_becomes_a_user_error(nonsense):
    with (
        pytest.raises(UserError, match=r"a malformed response .* check that --to and --rpc are JSON-RPC URLs"),
        catch_malformed_responses(),
    ):
        BridgedChain(Node(eth_chainId=nonsense))
    node = ready(eth_call=nonsense, eth_getBlockByNumber=nonsense)
    with pytest.raises(UserError, match="malformed response"), catch_malformed_responses():
        BridgedChain(node).read("kit/gateway", TO, "sent")
    with pytest.raises(UserError, match="malformed response"), catch_malformed_responses():
        BridgedChain(node).send(KEYS[0], TO, b"", 0, "receive")


def test_transaction_rejected_as_too_slow_fails_immediately():
    refusal = CallRefused("", -32000, "execution too slow for this network")
    slow = ready(eth_getTransactionByHash=None, eth_sendRawTransaction=["0xaa", refusal])
    with pytest.raises(NotCompleted, match="receive is too slow for a transaction on chain 7"):
        BridgedChain(slow).send(KEYS[0], TO, b"", 0, "receive")


def test_unmined_transaction_is_cancelled_and_resent_from_another_shard(monkeypatch):
    """The node builds no blocks of this shard, so it would keep the transaction forever."""
    monkeypatch.setattr("shardnet.apps.bridge.chain.SHORT_TIMEOUT_SECONDS", 0)
    monkeypatch.setattr(BridgedChain, "_send_from_another_shard", lambda *_: {"status": "0x1"})
    node = ready(beacon_getParameters=parameters_result(chainIdBase="0x7"), eth_getTransactionByHash={})
    assert BridgedChain(node).send(KEYS[0], TO, b"\1", 0, "receive") == {"status": "0x1"}
    empty = TypedTransaction.from_bytes(HexBytes(node.sent[-1])).as_dict()
    assert (empty["nonce"], bytes(empty["data"]), empty["maxFeePerGas"] > 11 * 10**8) == (0, b"", True)
    monkeypatch.setattr("shardnet.apps.bridge.chain.TRANSACTION_TIMEOUT_SECONDS", 0)
    with pytest.raises(NotCompleted, match=r"approve on shard 0 .* was not mined"):
        BridgedChain(node).send(KEYS[0], TO, b"", 0, "approve")


@pytest.mark.parametrize(("code", "message"), [(-32000, "header not found"), (-32603, "internal error"), (429, "quota used up")])
def test_reverted_exception_is_raised_only_for_execution_reverts(code, message):
    with pytest.raises(CallRefused):
        BridgedChain(Node(eth_call=CallRefused("", code, message))).read("kit/gateway", TO, "sent")
    with pytest.raises(Reverted):
        BridgedChain(Node(eth_call=CallRefused("", -32000, "execution reverted"))).read("kit/gateway", TO, "sent")


@pytest.mark.parametrize(("number", "is_own"), [(500, True), (501, True), (499, False), (21_000_000, False)])
def test_bridge_refuses_a_chain_whose_evm_block_number_differs_from_its_rpc_block_number(number, is_own):
    outputs = ["0x" + "00" * size for size in (128, 256, 32, 256)] + [f"0x{number:064x}"]
    chain = BridgedChain(Node(eth_call=outputs, eth_blockNumber=hex(500), eth_getCode="0x60"))
    with nullcontext() if is_own else pytest.raises(UserError, match=f"see block.number {number} in block 500"):
        chain.require_suitable()


@pytest.mark.parametrize(
    ("url", "program", "finalized", "expected"),
    [
        ("http://127.0.0.1:20100", "anvil/v1.7.1", BLOCK, 0),
        ("http://localhost:1", "anvil/v1.7.1", BLOCK, 0),
        ("http://127.0.0.1:20100", "Geth/v1.16", BLOCK, None),
        ("https://chain.example", "anvil/v1.7.1", BLOCK, None),
        ("https://chain.example", "Geth/v1.9", None, 64),
        ("https://chain.example", "Geth/v1.9", CallRefused("", -32602, "bad tag"), 64),
    ],
)
def test_only_a_local_anvil_defaults_to_zero_confirmations(url, program, finalized, expected):
    assert default_confirmations(BridgedChain(Node(web3_clientVersion=program, eth_getBlockByNumber=finalized)).rpc, url) == expected
