"""The network interface, tested with two and four honest nodes."""

import pytest

from p2p.adapter.identity import identity_of
from p2p.network import GossipReceived, PayloadTooLarge, PeerConnected, PeerDisconnected, RequestFailed, RequestFailure
from tests.p2p.adapter.harness import TOPIC, keep_each_other, nodes_in, roomy_limit, running, subscribe
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network


async def test_gossip_reaches_every_node_once_and_identifies_the_sending_peer(tmp_path):
    nodes = nodes_in(tmp_path, 4)
    subscribe(*nodes)
    async with running(*nodes):
        keep_each_other(*nodes)
        for node in nodes:
            await node.until_connected(*(other for other in nodes if other is not node))
        for node in nodes[1:]:
            await nodes[0].network._session.gossip.wait_for_subscription(identity_of(node.peer_id), TOPIC, timeout=HANG_TIMEOUT_SECONDS)
        sent = [b"%d" % number for number in range(50)]
        for payload in sent:
            nodes[0].network.publish(TOPIC, payload)
        for node in nodes[1:]:
            for payload in sent:
                await node.until_received(payload)
            assert sorted(node.payloads()) == sorted(sent)
            deliverers = {event.peer for event in node.received if isinstance(event, GossipReceived)}
            assert deliverers <= {other.peer_id for other in nodes} - {node.peer_id}
        assert nodes[0].payloads() == []


async def test_request_handler_receives_the_peer_id_of_the_requester(tmp_path):
    async def handler(peer, request):
        return peer.encode() + request

    asker, answerer = nodes_in(tmp_path, 2, handler=handler)
    async with running(asker, answerer):
        asker.network.keep([answerer.address])
        await asker.until_connected(answerer)
        big = b"x" * 500_000
        assert await asker.network.request(answerer.peer_id, big, HANG_TIMEOUT_SECONDS) == asker.peer_id.encode() + big


async def test_request_to_unconnected_peer_fails_immediately(tmp_path):
    first, second = nodes_in(tmp_path, 2)
    async with running(first):
        with pytest.raises(RequestFailed) as failed:
            await first.network.request(second.peer_id, b"?", HANG_TIMEOUT_SECONDS)
        assert failed.value.reason is RequestFailure.NOT_CONNECTED


async def test_node_receives_peer_connected_and_disconnected_events(tmp_path):
    first, second = nodes_in(tmp_path, 2)
    async with running(first):
        async with running(second):
            first.network.keep([second.address])
            await first.until(lambda: PeerConnected(second.peer_id) in first.received)
            assert first.network.peers() == [second.peer_id]
        await first.until(lambda: PeerDisconnected(second.peer_id) in first.received)
        assert first.network.peers() == []


async def test_publishing_an_oversized_payload_raises(tmp_path):
    (node,) = nodes_in(tmp_path, 1)
    subscribe(node, limit=roomy_limit(100))
    async with running(node):
        with pytest.raises(PayloadTooLarge):
            node.network.publish(TOPIC, b"x" * 101)
        with pytest.raises(PayloadTooLarge):
            node.network.publish("/another", b"x" * (256 * 1024 + 1))


async def test_persistent_peer_is_redialed_after_disconnect(tmp_path):
    first, second = nodes_in(tmp_path, 2)
    async with running(first, second):
        first.network.keep([second.address])
        await first.until_connected(second)
        second.network.disconnect(first.peer_id)
        await first.until(lambda: PeerDisconnected(second.peer_id) in first.received)
        await first.until_connected(second)


async def test_banned_peer_cannot_connect_until_the_ban_is_lifted(tmp_path):
    first, second = nodes_in(tmp_path, 2)
    async with running(first, second):
        second.network.keep([first.address])
        await first.until_connected(second)
        first.network.ban(second.peer_id, 3600)
        dials = second.count("p2p_dials", result="ok")
        await second.until(lambda: second.count("p2p_dials", result="ok") >= dials + 3)
        assert first.received == [PeerConnected(second.peer_id), PeerDisconnected(second.peer_id)]
        first.network.pardon(second.peer_id)
        await first.until_connected(second)


async def test_topic_joined_at_runtime_carries_messages_both_ways(tmp_path):
    first, second = nodes_in(tmp_path, 2)
    subscribe(first)
    async with running(first, second):
        keep_each_other(first, second)
        await first.until_connected(second)
        subscribe(second)
        first.network.publish(TOPIC, b"to the newcomer")
        await second.until_received(b"to the newcomer")
        second.network.publish(TOPIC, b"from the newcomer")
        await first.until_received(b"from the newcomer")


async def test_topic_that_is_left_and_joined_again_at_once_stays_joined(tmp_path):
    one, other = nodes_in(tmp_path, 2)
    subscribe(one, other)
    async with running(one, other):
        one.network.unsubscribe(TOPIC)
        subscribe(one)
        keep_each_other(one, other)
        await other.until_connected(one)
        assert TOPIC in one.network._session.gossip.topic_ids
        other.network.publish(TOPIC, b"heard")
        await one.until_received(b"heard")
