"""Gossip on slow links. All durations are on the link's clock."""

from unittest.mock import AsyncMock

import pytest
import trio
from libp2p.pubsub.gossipsub import PROTOCOL_ID_V12
from libp2p.pubsub.pb import rpc_pb2

from p2p.adapter.frames import FrameReader
from p2p.adapter.identity import identity_of
from p2p.network import OUTBOUND_FRAMES_MAX
from p2p.topics import Topic, TopicKind
from tests.p2p.adapter.harness import TOPIC, Node, as_it_is, attacking, hello, roomy_limit, running, subscribe
from tests.p2p.adapter.slow_link import RATE, slow_events, slow_pair

pytestmark = pytest.mark.network

TRANSACTIONS = Topic(TopicKind.TRANSACTIONS, 0).name(bytes(32))


async def join_transactions(*nodes):
    for node in nodes:
        node.network.subscribe(TRANSACTIONS, roomy_limit(), as_it_is)
    await trio.sleep(1)


def router_of(node):
    return node.network._session.gossip.router


async def test_vote_overtakes_all_transactions_and_a_proposal_the_queued_ones(tmp_path):
    async with slow_pair(tmp_path) as (node, peer):
        await join_transactions(node, peer)
        for name in (b"1", b"2"):
            node.network.publish(TRANSACTIONS, name * 6 * RATE)
        await trio.sleep(1)
        assert slow_events(node) == slow_events(peer) == 1
        node.network.publish(TOPIC, b"p" * RATE)
        node.network.publish(TOPIC, b"vote")
        await trio.sleep(0.6)
        assert peer.payloads() == [b"vote"]
        await peer.until(lambda: len(peer.payloads()) == 4)
        assert [payload[:1] for payload in peer.payloads()] == [b"v", b"1", b"p", b"2"]


async def test_full_queue_of_small_transactions_neither_drops_nor_delays_a_vote(tmp_path):
    async with slow_pair(tmp_path) as (node, peer):
        await join_transactions(node, peer)
        for _ in range(OUTBOUND_FRAMES_MAX + 1):
            node.network.publish(TRANSACTIONS, b"transfer")
        for vote in (b"first", b"second"):
            node.network.publish(TOPIC, vote)
            await trio.sleep(1.5)
            assert vote in peer.payloads()


async def test_idontwant_removes_queued_copies_and_abandons_the_one_in_transit(tmp_path):
    async with slow_pair(tmp_path) as (node, peer):
        for _ in range(2):
            node.network.publish(TOPIC, bytes(10 * RATE))
        await trio.sleep(1)
        router_of(peer).mesh[TOPIC].clear()
        for message_id in router_of(node).mcache.msgs:
            router_of(peer).pubsub.seen_messages.add(message_id)
            await router_of(peer).decline_copies(None, message_id, TOPIC, 10 * RATE)
        node.network.publish(TOPIC, bytes(RATE))
        await peer.until_received(bytes(RATE))
        assert node.line.carried_bytes < 3 * RATE
        assert node.count("p2p_streams_lost") == 0
        assert not peer.blamed


async def test_iwant_for_messages_on_their_way_sends_no_second_copy(tmp_path):
    async with slow_pair(tmp_path) as (node, peer):
        for _ in range(2):
            node.network.publish(TOPIC, bytes(RATE))
        await router_of(peer).emit_iwant(list(router_of(node).mcache.msgs), identity_of(node.peer_id))
        await trio.sleep(5)
        assert len(peer.payloads()) == 2
        assert node.line.carried_bytes < 3 * RATE


@pytest.mark.parametrize(("topic", "size", "requests"), [(TRANSACTIONS, RATE, 1), (TRANSACTIONS, 1, 2), (TOPIC, RATE, 2)])
async def test_announced_transactions_are_requested_once_while_links_are_slow(tmp_path, topic, size, requests):
    async with slow_pair(tmp_path) as (node, peer):
        peer.network.publish(TOPIC, bytes(size))
        await node.until_received(bytes(size))
        router = router_of(node)
        router.emit_iwant = AsyncMock()
        for announcer in ("one", "another"):
            await router.handle_ihave(rpc_pb2.ControlIHave(topicID=topic, messageIDs=[bytes(47)]), announcer)
        assert router.emit_iwant.call_count == requests


@pytest.mark.parametrize(("topic", "size", "is_announced"), [(TRANSACTIONS, RATE, True), (TRANSACTIONS, 1, False), (TOPIC, RATE, False)])
async def test_large_transactions_are_announced_to_a_slow_peer_instead_of_relayed(tmp_path, topic, size, is_announced):
    async with attacking() as author, slow_pair(tmp_path) as (node, peer):
        await join_transactions(node, peer)
        node.network.publish(TOPIC, bytes(size))
        await peer.until_received(bytes(size))
        router_of(peer).emit_iwant = AsyncMock(wraps=router_of(peer).emit_iwant)
        await router_of(node).publish(author.host.get_id(), author.message(b"r" * RATE, topic=topic))
        await peer.until_received(b"r" * RATE)
        assert router_of(peer).emit_iwant.called == is_announced


async def test_stock_peer_gets_bulk_gossip_on_its_only_stream(tmp_path):
    node = Node(tmp_path / "node.key")
    subscribe(node)
    streams = []

    async def read(stream):
        payloads = []
        streams.append(payloads)
        reader = FrameReader(stream, 1 << 20)
        while True:
            payloads += [message.data for message in rpc_pb2.RPC.FromString(await reader.read_frame()).publish]
            node.changed()

    async with running(node), attacking() as stock:
        stock.host.set_stream_handler(PROTOCOL_ID_V12, read)
        await stock.connect(node)
        await (await stock.open_pubsub(node)).write(hello())
        for count in (1, 2, 3):
            node.network.publish(TOPIC, bytes(100_000))
            await node.until(lambda count=count: streams == [[bytes(100_000)] * count])


async def test_bulk_frames_that_outlive_their_connection_leave_no_subscription(tmp_path):
    node = Node(tmp_path / "node.key")
    async with running(node), attacking() as stranger:
        gossip = node.network._session.gossip
        stream = AsyncMock(read=AsyncMock(side_effect=[hello("late"), b""]))
        stream.muxed_conn.peer_id = stranger.host.get_id()
        await gossip._serve_bulk(stream)
        assert not gossip.peer_topics
