"""shard_getDroppedTransaction reports a drop only while the transaction is neither pooled nor mined."""

import msgspec
import pytest

from node.rpc.errors import Unhosted
from node.rpc.transport.app import RpcRouter
from shard.pool import Dropped, DropReason
from shard.transactions import decode_transaction
from tests.node.rpc.fake import ALICE, POOLED, RECEIPT_ID, Client

METHOD = "shard_getDroppedTransaction"
GONE, OTHER = b"\1" * 32, b"\2" * 32
REPLACED = Dropped(ALICE, 3, DropReason.REPLACED, "", OTHER)


async def test_get_dropped_transaction_returns_the_reason():
    client = Client()
    client.shard.dropped[GONE] = REPLACED
    assert await client.result(METHOD, "0x" + GONE.hex()) == {
        "hash": "0x" + GONE.hex(),
        "from": "0x" + ALICE.hex(),
        "nonce": "0x3",
        "reason": "replaced",
        "message": REPLACED.explain(),
        "replacedBy": "0x" + OTHER.hex(),
    }
    assert await client.result(METHOD, "0x" + OTHER.hex()) is None


@pytest.mark.parametrize("known", [RECEIPT_ID, decode_transaction(POOLED).hash], ids=["mined", "pooled"])
async def test_pooled_or_mined_transaction_is_not_reported_as_dropped(known):
    client = Client()
    client.shard.dropped[known] = REPLACED
    assert await client.result(METHOD, "0x" + known.hex()) is None


class Peer:
    def __init__(self, result):
        self.result = result

    async def call(self, shard, name, calls, *, is_pruned_here=False):
        if isinstance(self.result, Exception):
            raise self.result
        assert name == METHOD
        return [msgspec.Raw(msgspec.json.encode(self.result))]


async def test_dropped_transaction_query_is_forwarded_for_an_unhosted_shard():
    client, at_peer = Client(), {"reason": "evicted"}
    client.app = RpcRouter(client.node, version="test", allowed_hosts=[], observe=client.observer, remote=Peer(at_peer))
    client.node.serves = lambda shard: False
    assert await client.result(METHOD, "0x" + GONE.hex()) == at_peer


@pytest.mark.parametrize(
    ("is_proposer", "at_peer", "is_reported"),
    [
        (False, {"reason": "too_slow"}, True),
        (True, {"reason": "too_slow"}, False),
        (False, {"reason": "evicted"}, False),
        (False, None, False),
        (False, [1], False),
        (False, Unhosted("no peer"), False),
    ],
)
async def test_node_that_is_not_a_proposer_asks_a_peer_why_a_transaction_was_dropped(is_proposer, at_peer, is_reported):
    client = Client()
    client.app = RpcRouter(client.node, version="test", allowed_hosts=[], observe=client.observer, remote=Peer(at_peer))
    client.shard.is_proposer = is_proposer
    result = await client.result(METHOD, "0x" + decode_transaction(POOLED).hash.hex())
    assert (result and result["reason"]) == (at_peer["reason"] if is_reported else None)


async def test_node_uses_only_the_reason_from_a_peers_dropped_transaction_response():
    client, pooled = Client(), "0x" + decode_transaction(POOLED).hash.hex()
    lie = {"reason": "invalid", "nonce": "0x6", "from": "nobody", "replacedBy": "0x" + OTHER.hex(), "message": "send it with nonce 6"}
    client.app = RpcRouter(client.node, version="test", allowed_hosts=[], observe=client.observer, remote=Peer(lie))
    client.shard.is_proposer = False
    result = await client.result(METHOD, pooled)
    message = result.pop("message")
    assert result == {"hash": pooled, "from": "0x" + ALICE.hex(), "nonce": "0x5", "reason": "invalid", "replacedBy": None}
    assert "a peer" in message
    assert message.endswith("with nonce 5")
