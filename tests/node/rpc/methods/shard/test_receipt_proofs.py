"""`shard_getReceiptProof`: its results, its errors, and forwarding to peers."""

import msgspec
import pytest

from node.rpc.errors import RpcError
from node.rpc.transport.app import RpcRouter
from primitives.errors import InvalidProof, ProofReason
from tests.node.rpc.fake import RECEIPT, RECEIPT_ID, Client
from tests.node.rpc.methods.shard.test_crossing import sent

WANTED = "0x" + RECEIPT_ID.hex()


@pytest.fixture
def client():
    client = Client()
    source = client.node.shards[1]
    source.outgoing[RECEIPT_ID] = sent(RECEIPT, RECEIPT_ID, source)
    return client


@pytest.mark.parametrize("path", ["/shard/0", "/shard/1", "/beacon"])
async def test_receipt_proof_is_the_same_at_every_endpoint(client, path):
    answer = await client.result("shard_getReceiptProof", WANTED, path=path)
    assert answer == {"id": WANTED, "source": "0x1", "destination": "0x0", "nonce": "0x4", "proof": "0x0102"}


async def test_receipt_proof_accepts_a_transaction_hash_only_if_it_sent_one_receipt(client):
    source = client.node.shards[1]
    (receipt,) = source.outgoing.values()
    transaction = "0x" + receipt.transaction_hash.hex()
    assert (await client.result("shard_getReceiptProof", transaction))["id"] == WANTED
    source.outgoing[b"\7" * 32] = sent(RECEIPT, b"\7" * 32, source)
    code, message = await client.error("shard_getReceiptProof", transaction)
    assert (code, "sent 2 messages" in message) == (-32602, True)


async def test_unknown_or_unfinalized_receipt_has_no_proof(client):
    assert await client.result("shard_getReceiptProof", "0x" + "00" * 32) is None
    client.node.proof = None
    assert await client.result("shard_getReceiptProof", WANTED) is None


async def test_error_for_an_oversized_proof_states_the_limit(client):
    async def refuse(receipt):
        raise InvalidProof(ProofReason.TOO_LARGE, "40000 ids, at most 32768")

    client.node.receipt_proof = refuse
    error = await client.error("shard_getReceiptProof", WANTED)
    advice = "check it with shard_getCrossShardTransaction on a node of your own"
    assert error == (-32000, f"this message cannot be proved: 40000 ids, at most 32768; {advice}")
    assert client.observer.limits == ["receipt_proof_max"]


class Elsewhere:
    """A peer that hosts shard 1."""

    def __init__(self, told):
        self.told, self.asked = told, []

    async def call(self, shard, name, calls, *, is_pruned_here=False):
        self.asked.append((shard, name, calls))
        return [self.told]


async def test_receipt_proof_for_an_unhosted_shard_comes_from_a_peer(client):
    proof = {"id": WANTED, "proof": "0x03"}
    client.node.shards[1] = None
    peers = Elsewhere(msgspec.Raw(msgspec.json.encode(proof)))
    client.app = RpcRouter(client.node, version="test", allowed_hosts=["node.example"], observe=client.observer, remote=peers)
    assert await client.result("shard_getReceiptProof", WANTED) == proof
    assert peers.asked == [(1, "shard_getReceiptProof", [[WANTED]])]
    peers.told = msgspec.Raw(b"null")
    assert await client.result("shard_getReceiptProof", WANTED) is None
    peers.told = RpcError(-32005, "busy: try again")
    assert (await client.error("shard_getReceiptProof", WANTED))[0] == -32005
