"""Messages that stock libp2p would silently drop or keep forever (traps 5 to 11 and 21 in docs/contributing/decisions/peer-network.md)."""

from dataclasses import replace

import pytest
import trio
from libp2p.custom_types import TProtocol
from libp2p.pubsub.pb import rpc_pb2

from p2p.adapter import router as routing
from p2p.adapter.frames import FrameReader
from p2p.adapter.router import CACHE_BYTES_MAX, SEEN_MESSAGES_MAX, SEEN_SECONDS, SeenMessages
from p2p.network import GOSSIP_BYTES_MAX, OUTBOUND_FRAMES_MAX, WAITING_MESSAGES_MAX, NetworkSettings
from tests.p2p.adapter.harness import FAST, PATIENT, TOPIC, Node, attacking, hello, keep_each_other, nodes_in, rpc, running, subscribe
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network


async def test_burst_of_1000_messages_arrives_complete_and_in_order(tmp_path):
    sender, reader = nodes_in(tmp_path, 2)
    subscribe(sender, reader)
    async with running(sender, reader):
        keep_each_other(sender, reader)
        await sender.until_meshed(reader)
        sent = [number.to_bytes(4, "big") for number in range(1000)]
        for payload in sent:
            sender.network.publish(TOPIC, payload)
        await reader.until(lambda: len(reader.payloads()) == len(sent))
        assert reader.payloads() == sent


async def test_messages_of_a_restarted_node_are_not_dropped_as_duplicates(tmp_path):
    reader = Node(tmp_path / "reader.key")
    before = Node(tmp_path / "sender.key")
    subscribe(reader, before)
    async with running(reader):
        async with running(before):
            keep_each_other(reader, before)
            await before.until_meshed(reader)
            for number in range(50):
                before.network.publish(TOPIC, b"before %d" % number)
            await reader.until(lambda: len(reader.payloads()) == 50)
        after = Node(tmp_path / "sender.key")
        assert after.peer_id == before.peer_id
        subscribe(after)
        async with running(after):
            after.network.keep([reader.address])
            after.network.publish(TOPIC, b"after")
            await reader.until_received(b"after")
            assert reader.count("p2p_messages", topic=TOPIC, result="duplicate") == 0


async def test_maximum_size_message_is_delivered_and_larger_one_is_counted_as_too_large(tmp_path):
    node = Node(tmp_path / "node.key")
    subscribe(node)
    async with running(node), attacking() as attacker:
        await attacker.connect(node)
        stream = await attacker.open_pubsub(node)
        largest = b"x" * GOSSIP_BYTES_MAX
        await stream.write(rpc(publish=[attacker.message(largest + b"x", seqno=b"1" * 8)]))
        await stream.write(rpc(publish=[attacker.message(largest, seqno=b"2" * 8)]))
        await node.until_received(largest)
        assert node.payloads() == [largest]
        assert node.count("p2p_messages", topic=TOPIC, result="too_large") == 1


async def test_messages_dropped_from_a_full_queue_are_counted(tmp_path):
    sender, reader = nodes_in(tmp_path, 2)
    subscribe(sender, reader)
    async with running(sender, reader):
        keep_each_other(sender, reader)
        await sender.until_meshed(reader)
        for number in range(OUTBOUND_FRAMES_MAX + 10):
            sender.network.publish(TOPIC, number.to_bytes(4, "big"))
        assert sender.count("p2p_limit_hits", limit="outbound_messages") == 10
        await reader.until(lambda: len(reader.payloads()) >= OUTBOUND_FRAMES_MAX)


async def test_missed_message_is_announced_by_heartbeat_and_sent_once_on_request(tmp_path):
    node = Node(tmp_path / "node.key")
    subscribe(node)
    async with running(node), attacking() as attacker:
        frames, received = trio.open_memory_channel(1000)

        async def read(stream):
            reader = FrameReader(stream, 1 << 20)
            while True:
                await frames.send(rpc_pb2.RPC.FromString(await reader.read_frame()))

        async def next_with(wanted):
            with trio.fail_after(HANG_TIMEOUT_SECONDS):
                while not wanted(packet := await received.receive()):
                    continue
            return packet

        attacker.host.set_stream_handler(TProtocol("/meshsub/1.2.0"), read)
        await attacker.connect(node)
        stream = await attacker.open_pubsub(node)
        await stream.write(hello())
        await next_with(lambda packet: packet.control.graft)
        await stream.write(rpc(control=rpc_pb2.ControlMessage(prune=[rpc_pb2.ControlPrune(topicID=TOPIC, backoff=1 << 60)])))
        await stream.write(rpc(publish=[attacker.message(b"pruned")]))
        await node.until_received(b"pruned")
        assert not node.network._session.gossip.router.mesh[TOPIC]
        # Back-off keeps the attacker out of the mesh, and out of the announcements too, until it has run out.
        node.network._session.gossip.router.back_off.clear()
        node.network._session.gossip.router.degree_low = 0
        node.network._session.gossip._send(TOPIC, b"missed")
        packet = await next_with(lambda packet: packet.control.ihave)
        # The order of the ids depends on whether a heartbeat fell between the two messages.
        cache = node.network._session.gossip.router.mcache
        (message_id,) = (each for each in packet.control.ihave[0].messageIDs if cache.get(each).data == b"missed")
        await stream.write(rpc(control=rpc_pb2.ControlMessage(iwant=[rpc_pb2.ControlIWant(messageIDs=[message_id] * 1000)])))
        answer = await next_with(lambda packet: packet.publish)
        assert [message.data for message in answer.publish] == [b"missed"]
        assert received.statistics().current_buffer_used == 0


def test_default_heartbeat_interval_is_one_second():
    assert NetworkSettings().heartbeat_seconds == 1


async def test_message_published_before_any_peer_connects_is_delivered_later(tmp_path):
    early, late = nodes_in(tmp_path, 2)
    subscribe(early, late)
    async with running(early):
        early.network.keep([late.address])
        early.network.publish(TOPIC, b"too early")
        assert early.count("p2p_messages", topic=TOPIC, result="published") == 0
        async with running(late):
            late.network.keep([early.address])
            await late.until_received(b"too early")
            assert early.count("p2p_messages", topic=TOPIC, result="published") == 1


async def test_messages_waiting_for_peers_are_bounded_by_count_and_time(tmp_path):
    settings = replace(PATIENT, ping_interval_seconds=0.05, publish_timeout_seconds=0.05)
    node, nobody = nodes_in(tmp_path, 2, settings=settings)
    subscribe(node)
    async with running(node):
        node.network.keep([nobody.address])
        for number in range(WAITING_MESSAGES_MAX + 3):
            node.network.publish(TOPIC, b"%d" % number)
        assert node.count("p2p_limit_hits", limit="waiting_messages") == 3
        await node.until(lambda: node.count("p2p_messages", topic=TOPIC, result="dropped") == WAITING_MESSAGES_MAX + 3)
        assert not node.network._session.gossip._waiting


async def test_peers_rejoin_the_gossip_mesh_after_pruning_each_other_and_lose_no_messages(tmp_path):
    node, other = nodes_in(tmp_path, 2)
    subscribe(node, other)
    async with running(node, other):
        keep_each_other(node, other)
        await node.until_meshed(other)
        await other.until_meshed(node)
        routers = [each.network._session.gossip.router for each in (node, other)]
        names = [each.network._session.gossip.my_id for each in (node, other)]
        for router, name in zip(routers, reversed(names), strict=True):
            await router.handle_prune(rpc_pb2.ControlPrune(topicID=TOPIC, backoff=1000), name)
            assert not router.mesh[TOPIC]
        node.network.publish(TOPIC, b"without a mesh")
        assert node.count("p2p_messages", topic=TOPIC, result="published") == 1
        await other.until_received(b"without a mesh")
        routers[0].back_off.clear()  # this peer's back-off ends first, while the other's continues
        await node.until_meshed(other)
        await other.until_meshed(node)


async def test_router_retains_no_state_for_sent_and_received_messages(tmp_path):
    sender, reader, outsider = nodes_in(tmp_path, 3)
    subscribe(sender, reader)
    async with running(sender, reader, outsider):
        keep_each_other(sender, reader, outsider)
        await sender.until_connected(reader, outsider)
        await sender.until_meshed(reader)
        for number in range(200):
            sender.network.publish(TOPIC, b"%d" % number)
        await reader.until(lambda: len(reader.payloads()) == 200)
        for node in (sender, reader):
            router = node.network._session.gossip.router
            assert not router._pending_messages
            assert not router.equivocation_detection
            assert not router.recent_message_deliveries
            assert not node.network._session.gossip.validation_cache.cache


def test_seen_message_cache_is_bounded():
    seen = SeenMessages()
    assert seen.add(b"first")
    assert not seen.add(b"first")
    for number in range(SEEN_MESSAGES_MAX):
        seen.add(number.to_bytes(4, "big"))
    assert not seen.has(b"first")
    assert seen.has((SEEN_MESSAGES_MAX - 1).to_bytes(4, "big"))


def test_seen_messages_expire():
    seen = SeenMessages()
    for second in range(1000):
        seen.add(second.to_bytes(4, "big"))
        seen.expire(second)
    assert [second for second in range(1000) if seen.has(second.to_bytes(4, "big"))] == list(range(1000 - int(SEEN_SECONDS), 1000))


async def test_the_heartbeat_expires_seen_messages(tmp_path, monkeypatch):
    monkeypatch.setattr(routing, "SEEN_SECONDS", 0.01)
    node = Node(tmp_path / "node.key", settings=FAST)
    async with running(node):
        seen = node.network._session.gossip.seen_messages
        seen.add(b"old")
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            while seen.has(b"old"):  # noqa: ASYNC110
                await trio.sleep(0.01)


async def test_gossip_message_cache_is_bounded_in_bytes(tmp_path):
    node = Node(tmp_path / "node.key", settings=FAST)
    subscribe(node)
    async with running(node):
        cache = node.network._session.gossip.router.mcache
        for number in range(CACHE_BYTES_MAX // GOSSIP_BYTES_MAX + 5):
            cache.put(rpc_pb2.Message(data=b"x" * GOSSIP_BYTES_MAX, topicIDs=[TOPIC], from_id=b"a", seqno=number.to_bytes(8, "big")))
        assert sum(len(message.data) for message in cache.msgs.values()) == CACHE_BYTES_MAX
        assert node.count("p2p_limit_hits", limit="gossip_cache_bytes") == 5
