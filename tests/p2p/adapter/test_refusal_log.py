"""The log of refused peers is bounded and quotes no peer. Reasons that are missing here are checked by the tests of their limits."""

from dataclasses import replace
from unittest.mock import Mock

import pytest
import trio
from libp2p.crypto import ed25519
from libp2p.peer.id import ID

from node.driver.penalties import Penalties
from p2p.adapter.frames import frame_of, negotiation_of
from p2p.adapter.identity import identity_of
from p2p.adapter.refusal_log import REFUSAL_INTERVAL_SECONDS, REFUSAL_LINES_MAX, RefusalLog
from p2p.network import PeerDisconnected
from p2p.refusals import Refusal
from primitives.errors import PeerReason
from tests.idle_clock import stall
from tests.p2p.adapter.harness import FAST, TOPIC, Node, attacking, connected_pair, nodes_in, running

pytestmark = pytest.mark.network


async def test_flood_is_bounded_and_hides_neither_other_reasons_nor_configured_peers(refusals):
    friend, *strangers = (ID(bytes([number])) for number in range(101))
    observe = Mock()
    log = RefusalLog(observe, lambda peer: peer == friend, lambda peer: None)
    for peer in (strangers[0], *strangers, friend, friend):
        log.refused(peer, "127.0.0.1", Refusal.BANNED)
    log.dropped(strangers[-1], Refusal.SILENT)
    assert [line["peer"] for line in refusals.lines] == list(map(str, (*strangers[:REFUSAL_LINES_MAX], friend, strangers[-1])))
    assert observe.call_count == len(strangers) - REFUSAL_LINES_MAX
    stall(REFUSAL_INTERVAL_SECONDS)
    log.refused(strangers[0], "127.0.0.1", Refusal.BANNED)
    assert refusals.lines[-1]["peer"] == str(strangers[0])


async def test_peer_that_leaves_and_node_that_stops_log_nothing(tmp_path, refusals):
    node, peer = nodes_in(tmp_path, 2)
    async with running(node):
        async with running(peer):
            peer.network.keep([node.address])
            await node.until_connected(peer)
        await node.until(lambda: PeerDisconnected(peer.peer_id) in node.received)
        unfinished = await begin_handshake(node)
    await unfinished.aclose()
    assert refusals.lines == []


async def begin_handshake(node, protocol="/noise"):
    stream = await trio.open_tcp_stream("127.0.0.1", node.network.port)
    await stream.send_all(b"".join(map(frame_of, negotiation_of(protocol))))
    await stream.receive_some()
    return stream


async def test_wrong_key_type_is_logged(tmp_path, refusals):
    (node,) = nodes_in(tmp_path, 1)
    async with running(node), attacking(ed25519.create_new_key_pair()) as stock:
        await stock.connect(node)
        await refusals.until("key_type", event="peer_refused", peer=stock.peer_id, address="127.0.0.1")


async def test_failed_handshake_is_logged_without_the_peers_text(tmp_path, refusals):
    (node,) = nodes_in(tmp_path, 1)
    async with running(node):
        await (await begin_handshake(node, "/forged\n\x1b[2J{peer} reason=forged")).aclose()
        await refusals.until("handshake", peer="-", address="127.0.0.1")
    assert "forged" not in str(refusals.lines)


async def test_unfinished_handshake_takes_a_place_until_it_times_out(tmp_path, refusals):
    node = Node(tmp_path / "node.key", settings=replace(FAST, connections_max=1))
    async with running(node), await begin_handshake(node), await trio.open_tcp_stream("127.0.0.1", node.network.port):
        await refusals.until("full", address="127.0.0.1")
        stall(FAST.handshake_timeout_seconds)
        await refusals.until("handshake", cause="timeout")


async def test_dialled_peer_that_finds_no_place_is_logged(tmp_path, refusals):
    node, first, second = nodes_in(tmp_path, 3, settings=replace(FAST, connections_max=1))
    async with running(node, first, second):
        node.network.keep([first.address])
        await node.until_connected(first)
        node.network.keep([second.address])
        await refusals.until("full", peer=second.peer_id)


async def test_peer_whose_place_is_taken_during_its_handshake_is_logged(tmp_path, refusals):
    node, peer = nodes_in(tmp_path, 2)
    async with running(node, peer):
        swarm = node.network._session._host.get_network()
        add = swarm.add_conn

        async def add_when_full(connection, direction):
            swarm.connection_config.max_connections = 0
            return await add(connection, direction)

        swarm.add_conn = add_when_full
        peer.network.keep([node.address])
        await refusals.until("full", peer=peer.peer_id)


async def test_surplus_connection_is_logged(tmp_path, refusals):
    (node,) = nodes_in(tmp_path, 1)
    async with running(node), attacking() as stock, attacking(stock.key_pair) as twin:
        config = node.network._session._host.get_network().connection_config
        config.max_connections_per_peer = 1
        config.grace_period = 0
        await stock.connect(node)
        await twin.connect(node)
        await refusals.until("surplus_connection", peer=stock.peer_id)


async def test_penalties_log_their_cause(tmp_path, refusals):
    async with connected_pair(tmp_path) as (node, peer, _):
        penalties = Penalties(node.network, Mock())
        penalties.penalize(peer.peer_id, PeerReason.MALFORMED_FRAME)
        assert not node.network._session.connections.admit(identity_of(peer.peer_id), "127.0.0.1")
        penalties.penalize(peer.peer_id, PeerReason.FORGED_MESSAGE)
        logged = [(line["reason"], line["cause"]) for line in refusals.lines]
        assert logged == [("violation", "malformed_frame"), ("closing", "-"), ("banned", "forged_message")]


async def test_timeout_of_the_kernel_is_logged(tmp_path, refusals):
    async with connected_pair(tmp_path) as (node, peer, connection):
        connection.muxed_conn._channel._send_nowait = Mock(side_effect=TimeoutError)
        node.network.publish(TOPIC, b"vote")
        await refusals.until("not_reading", peer=peer.peer_id)
