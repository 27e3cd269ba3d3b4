"""A shard whose history starts after genesis forwards older queries to peers, and refuses them only if no peer has the data."""

import pytest

from node.executors.requests.reads import Block
from node.rpc.forwarding.routing import PEER_METHODS
from node.rpc.remote_shards import request_remote
from primitives.errors import InvalidQuery, QueryReason
from tests.node.peers.test_forwarding import Guest, call, elsewhere, host, silent
from tests.node.rpc.fake import ALICE, POOLED, RECEIPT_ID, FakeNode
from tests.node.rpc.late import BEGINS, LaggingShard, LateShard, late_node
from tests.node.rpc.subscriptions.test_elsewhere import Peers
from tests.node.rpc.subscriptions.test_subscriptions import outgoing

WHOLE = FakeNode().shards[0]
OLD = WHOLE.blocks[5]
DELIVERED = "0x" + OLD.transactions[1].hash.hex()
UNKNOWN = "0x" + "77" * 32
PRUNED = {"code": 4444, "message": f"pruned history unavailable: {BEGINS}: request later blocks, or use a node with a longer history"}


def guest(**peers) -> Guest:
    """Return a node that hosts shard 0 from block 8 on."""
    made = Guest(**peers)
    made.client.node.shards[0] = LateShard()
    return made


async def answer(node: Guest, method: str, *params, path: str = "/shard/0"):
    (found,) = await node.ask(call(1, method, *params), path=path)
    return found["error"] if "error" in found else found["result"]


BY_NUMBER = [("eth_getBlockByNumber", "0x5", False), ("eth_getBlockReceipts", "0x5"), ("eth_getBalance", "0x" + ALICE.hex(), "0x5")]
ASKED = [
    *BY_NUMBER,
    ("eth_getLogs", {"fromBlock": "0x5", "toBlock": "0xa"}),
    ("eth_getBlockByHash", "0x" + OLD.hash.hex(), True),
    ("eth_getBalance", "0x" + ALICE.hex(), {"blockHash": "0x" + OLD.hash.hex()}),
    ("eth_getTransactionByHash", DELIVERED),
    ("eth_getTransactionReceipt", DELIVERED),
    ("eth_getRawTransactionByHash", DELIVERED),
]


@pytest.mark.parametrize("asked", ASKED, ids=lambda asked: asked[0])
@pytest.mark.parametrize("path", ["/shard/0", "/shard/1"])
async def test_query_for_old_history_is_tried_on_each_peer_until_one_can_answer(asked, path):
    """The first path is a shard hosted here from block 8 on. The second is hosted only by peers."""
    node = guest(a=host(late_node()), b=elsewhere, c=host(late_node()), d=host())
    found = await answer(node, *asked, path=path)
    assert found == await answer(Guest(), *asked)
    assert found not in (None, [], PRUNED)
    assert node.network.asked == ["a", "b", "c", "d"]
    node.network.asked.clear()
    assert await answer(node, *asked, path=path) == found
    assert node.network.asked == ["a", "d"], "the one with the longer history is remembered"


async def test_query_within_local_history_is_not_forwarded():
    node = guest(a=host())
    assert (await answer(node, "eth_getBlockByNumber", "0x8", False))["number"] == "0x8"
    assert await answer(node, "eth_getBalance", "0x" + ALICE.hex(), "latest") == hex(10**18)
    assert await answer(node, "eth_getBlockByNumber", "0x63", False) is None
    pooled = "0x" + next(iter(node.client.node.shards[0].pooled)).hex()
    assert await answer(node, "eth_getTransactionReceipt", pooled) is None, "it waits in the pool"
    assert (await answer(node, "eth_getRawTransactionByHash", pooled)) == "0x" + POOLED.hex()
    assert node.network.asked == []


async def test_dropped_transaction_lookup_does_not_fall_back_to_peers_for_older_history():
    """A lagging or lying peer could call a transaction dropped that this node has seen mined."""
    node = guest(a=host(late_node()), b=host())
    assert await answer(node, "shard_getDroppedTransaction", UNKNOWN) is None
    assert node.network.asked == []
    assert await answer(node, "shard_getDroppedTransaction", UNKNOWN, path="/shard/1") is None
    assert node.network.asked == ["a"]


async def test_unknown_hash_is_not_forwarded_when_local_history_is_complete():
    node = Guest(a=host())
    assert await answer(node, "eth_getTransactionReceipt", UNKNOWN) is None
    assert node.network.asked == []


@pytest.mark.parametrize("peers", [{}, {"a": silent}, {"a": host(late_node())}], ids=["none", "silent", "late"])
async def test_query_older_than_the_history_of_every_peer_gets_a_pruned_history_error(peers):
    node = guest(**peers)
    assert await answer(node, "eth_getBlockByNumber", "0x7", False) == PRUNED
    assert await answer(node, "eth_getBalance", "0x" + ALICE.hex(), "0x1") == PRUNED
    assert await answer(node, "eth_getTransactionReceipt", UNKNOWN) is None
    assert await answer(node, "eth_getBalance", "0x" + ALICE.hex(), UNKNOWN) == {"code": -32000, "message": "header not found"}


@pytest.mark.parametrize("asked", BY_NUMBER, ids=lambda asked: asked[0])
async def test_pruned_block_is_not_reported_as_unknown_when_the_peer_has_not_reached_it(asked):
    lagging = FakeNode()
    lagging.shards[0] = LaggingShard()
    node = guest(a=host(lagging))
    assert await answer(node, *asked) == PRUNED
    assert node.network.asked == ["a"]
    assert await answer(guest(a=host(lagging), b=host()), *asked) == await answer(Guest(), *asked)


async def test_logs_are_not_reported_as_pruned_when_the_peer_lacks_only_the_end_of_the_range():
    lagging = FakeNode()
    lagging.shards[0] = LaggingShard()
    assert (await answer(guest(a=host(lagging)), "eth_getLogs", {"fromBlock": "0x1", "toBlock": "0xa"}))["code"] == -32602


async def test_transaction_index_past_the_end_of_a_pruned_block_gives_null():
    assert await answer(guest(a=host()), "eth_getTransactionByBlockNumberAndIndex", "0x5", "0x63") is None


async def test_peer_timeout_is_not_reported_as_pruned_history():
    assert (await answer(guest(a=silent, b=host()), "eth_getLogs", {"fromBlock": "0x1"}))["code"] == -32002


async def test_query_for_a_block_that_the_hosting_peer_has_pruned_gets_a_pruned_history_error():
    node = guest(a=host(late_node()))
    assert await answer(node, "eth_getBlockByNumber", "0x7", False, path="/shard/1") == PRUNED
    assert await answer(node, "eth_getTransactionReceipt", UNKNOWN, path="/shard/1") is None
    assert (await answer(node, "eth_getBalance", "0x" + ALICE.hex(), UNKNOWN, path="/shard/1"))["message"] == "header not found"


async def test_batch_forwards_only_calls_older_than_local_history():
    node = guest(a=host())
    calls = [call(i, "eth_getBalance", "0x" + ALICE.hex(), hex(height)) for i, height in enumerate((5, 8, 6, 99))]
    told = await node.ask(*calls, path="/shard/0")
    assert [found.get("result") for found in told] == [hex(10**18)] * 3 + [None]
    assert told[3]["error"]["message"] == "header not found"
    assert len(node.network.asked) == 2


async def test_get_filter_logs_uses_peers_for_older_history():
    node = guest(a=host())
    id = await answer(node, "eth_newFilter", {"fromBlock": "0x1"})
    assert len(await answer(node, "eth_getFilterLogs", id)) == len(WHOLE.receipts)
    alone = guest()
    assert await answer(alone, "eth_getFilterLogs", await answer(alone, "eth_newFilter", {"fromBlock": "0x1"})) == PRUNED


async def test_eth_capabilities_reports_the_oldest_stored_blocks():
    told = await answer(guest(), "eth_capabilities")
    assert {name: held["oldestBlock"] for name, held in told.items() if name != "head"} == {
        "state": "0x7",
        "stateproofs": "0x7",
        "blocks": "0x8",
        "tx": "0x8",
        "logs": "0x8",
        "receipts": "0x8",
    }
    assert (await answer(Guest(), "eth_capabilities"))["state"]["oldestBlock"] == "0x0"


async def test_message_older_than_local_history_is_found_on_a_peer():
    peer = FakeNode()
    peer.shards[0].outgoing[RECEIPT_ID] = outgoing(id=RECEIPT_ID, block_number=5, block_hash=OLD.hash)
    found = await answer(guest(a=host(peer)), "shard_getCrossShardTransaction", "0x" + RECEIPT_ID.hex())
    assert found["receipts"][0]["id"] == "0x" + RECEIPT_ID.hex()


async def test_pruned_history_error_from_a_peer_is_raised_locally_with_the_same_reason():
    with pytest.raises(InvalidQuery, match=BEGINS) as caught:
        await request_remote(Peers(late_node()), 0, Block(7))
    assert caught.value.reason is QueryReason.HISTORY_BEGINS


async def test_request_from_a_peer_is_never_forwarded_again():
    late = guest(a=host())
    body = b'[{"jsonrpc":"2.0","id":0,"method":"eth_getBlockByNumber","params":["0x5",false]}]'
    assert b'"code":4444' in await late.client.app.handle_peer_request(0, body)
    assert late.network.asked == []
    assert "eth_getBlockByNumber" in PEER_METHODS
