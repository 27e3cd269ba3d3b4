"""Every node reports a message's full status, although each hosts only some of the shards."""

import msgspec
import pytest

from node.rpc.limits import MESSAGES_PER_TRANSACTION_MAX
from node.rpc.methods.shard import messages
from node.rpc.transport.app import RpcRouter
from shard.system import sent_log
from tests.node.rpc.fake import FORM, RECEIPT, RECEIPT_ID, Client, FakeNode
from tests.node.rpc.late import LateShard
from tests.node.rpc.methods.shard.test_crossing import REFUND, REFUND_ID, TRANSACTION, deliver_with, life_of, sent
from tests.node.rpc.subscriptions.test_elsewhere import Peers

NAMES = [RECEIPT_ID, TRANSACTION]


@pytest.fixture
def whole() -> Client:
    """A node that runs both shards. A call from shard 1 has failed on shard 0, and its refund is back."""
    client = Client()
    source, destination = client.node.shards[1], client.shard
    source.outgoing[RECEIPT_ID] = sent(RECEIPT, RECEIPT_ID, source)
    deliver_with(client, 0, sent_log(REFUND, REFUND.identity(FORM)))
    destination.outgoing[REFUND_ID] = sent(REFUND, REFUND_ID, destination, 5, RECEIPT_ID)
    source.receipts[REFUND_ID] = source.receipts[RECEIPT_ID]
    del source.receipts[RECEIPT_ID]
    return client


def part_of(whole: Client, *shards: int) -> FakeNode:
    node = FakeNode()
    node.shards = [shard if number in shards else None for number, shard in enumerate(whole.node.shards)]
    return node


def asking(node: FakeNode, *peers: FakeNode) -> Client:
    client = Client(node=node)
    client.app = RpcRouter(node, version="t", allowed_hosts=[], observe=client.observer, remote=Peers(*peers))
    return client


@pytest.mark.parametrize("name", NAMES, ids=["message", "transaction"])
@pytest.mark.parametrize("shards", [(0,), (1,), ()], ids=["destination", "source", "none"])
async def test_message_status_is_assembled_from_the_nodes_that_host_each_shard(whole, shards, name):
    told = await life_of(asking(part_of(whole, *shards), part_of(whole, 0), part_of(whole, 1)), name)
    assert (told["state"], told["outcome"], told["returned"]["state"]) == ("delivered", "refunded", "delivered")
    assert told == await life_of(whole, name)


async def test_delivery_older_than_local_history_is_found_on_a_peer(whole):
    node = part_of(whole, 0, 1)
    node.shards[0] = LateShard()
    assert (await life_of(asking(node, part_of(whole, 0))))["state"] == "delivered"


async def test_message_status_ends_at_the_crosslink_step_when_no_node_hosts_the_destination(whole):
    told = await life_of(asking(part_of(whole, 1), part_of(whole, 1)))
    assert (told["state"], told["delivery"]) == ("crosslinked", None)


async def test_peer_returning_too_many_messages_cannot_cause_unbounded_requests(whole, monkeypatch):
    monkeypatch.setattr(messages, "MESSAGES_PER_TRANSACTION_MAX", 1000)  # the peer ignores the limit
    source, asked, call = whole.node.shards[1], [], Peers.call
    for number in range(300):
        id = number.to_bytes(32, "big")
        source.outgoing[id] = msgspec.structs.replace(source.outgoing[RECEIPT_ID], id=id)
    monkeypatch.setattr(Peers, "call", lambda *arguments: asked.append(arguments) or call(*arguments))
    client = asking(part_of(whole), part_of(whole, 0), part_of(whole, 1))
    await client.result("shard_getCrossShardTransaction", "0x" + TRANSACTION.hex())
    assert len(asked) <= MESSAGES_PER_TRANSACTION_MAX


@pytest.mark.parametrize("fault", ["few topics", "long address", "large destination"])
async def test_malformed_outbox_log_from_a_peer_is_not_treated_as_a_refund(whole, fault):
    delivered = whole.shard.receipts[RECEIPT_ID]
    log = delivered.logs[-1]
    change = {
        "few topics": {"topics": log.topics[:2]},
        "long address": {"data": b"\xff" * len(log.data)},
        "large destination": {"topics": (*log.topics[:2], b"\xff" * 32, log.topics[3])},
    }[fault]
    whole.shard.receipts[RECEIPT_ID] = msgspec.structs.replace(delivered, logs=(msgspec.structs.replace(log, **change),))
    told = await life_of(asking(part_of(whole, 1), part_of(whole, 0)))
    assert (told["outcome"], told["returned"]) == ("failed", None)
