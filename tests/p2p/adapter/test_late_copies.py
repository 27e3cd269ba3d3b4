"""Copies of gossip that arrive after the cache of recent ids has dropped them."""

import pytest
from libp2p.pubsub.pb import rpc_pb2

from p2p.adapter import gossip
from p2p.adapter.identity import identity_of
from p2p.adapter.router import SeenMessages
from tests.p2p.adapter.harness import TOPIC, Node, attacking, connected_pair, hello, rpc, running, subscribe
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network


def expire_recent_ids(node):
    node.network._session.gossip.seen_messages = SeenMessages()


@pytest.mark.parametrize("is_relayed", [True, False])
async def test_late_copy_is_dropped_and_a_late_first_copy_is_delivered(tmp_path, monkeypatch, is_relayed):
    if not is_relayed:
        monkeypatch.setattr(gossip, "NEW_STREAM_SECONDS", 0.0)
    node = Node(tmp_path / "node.key")
    subscribe(node)
    async with running(node), attacking() as sender, attacking() as other:
        author = other if is_relayed else sender
        overtaken, first = (author.message(b"%d" % number, seqno=number.to_bytes(8)) for number in (1, 2))
        await sender.connect(node)
        stream = await sender.open_pubsub(node)
        await stream.write(hello() + rpc(publish=[first]))
        await node.until_received(first.data)
        expire_recent_ids(node)
        await stream.write(rpc(publish=[first, overtaken]))
        await node.until_received(overtaken.data)
        assert node.payloads() == [first.data, overtaken.data]
        assert not node.blamed


async def test_late_announcement_of_a_seen_message_is_not_requested(tmp_path, monkeypatch):
    async with connected_pair(tmp_path) as (node, peer, _):
        peer.network.publish(TOPIC, b"vote")
        await node.until_received(b"vote")
        router = node.network._session.gossip.router
        (seen,) = router.mcache.msgs
        expire_recent_ids(node)
        requested = []

        async def record(ids, peer):
            requested.extend(ids)

        monkeypatch.setattr(router, "emit_iwant", record)
        unseen = seen[:-8] + bytes(8)
        await router.handle_ihave(rpc_pb2.ControlIHave(topicID=TOPIC, messageIDs=[seen, unseen]), identity_of(peer.peer_id))
        assert requested == [unseen]


async def test_author_that_repeats_its_numbers_on_a_new_stream_is_heard(tmp_path, monkeypatch):
    monkeypatch.setattr(gossip, "NEW_STREAM_SECONDS", HANG_TIMEOUT_SECONDS)
    node = Node(tmp_path / "node.key")
    subscribe(node)
    async with running(node), attacking() as author:
        await author.connect(node)
        expected = []
        for life in (b"before", b"after"):
            expire_recent_ids(node)
            messages = [author.message(b"%s %d" % (life, number), seqno=number.to_bytes(8)) for number in (1, 2)]
            expected += [message.data for message in messages]
            stream = await author.open_pubsub(node)
            await stream.write(hello() + rpc(publish=[*messages, *messages, author.message(life, seqno=life.ljust(8))]))
            await node.until_received(life)
            expected.append(life)
        assert node.payloads() == expected
