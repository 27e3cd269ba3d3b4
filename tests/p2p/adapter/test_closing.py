"""Connections and streams are released even if a deadline interrupts a close or open.

See trap 22 in docs/contributing/decisions/peer-network.md.
"""

import pytest
import trio
import trio.testing

from p2p.adapter.identity import identity_of
from p2p.network import PeerDisconnected
from tests.idle_clock import stall
from tests.p2p.adapter.harness import TOPIC, connected_pair, connections_of, hold_writes, keep_each_other
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network

STALL_SECONDS = 6.0
"""Longer than the timeouts for closing a connection and for opening a stream."""


@pytest.mark.parametrize("moment", ["closing", "removed"])
async def test_peer_is_unlisted_and_can_reconnect_after_a_stall_during_its_disconnection(tmp_path, moment):
    async with connected_pair(tmp_path) as (node, peer, connection):
        assert node.network._session.guard.dismiss(identity_of(peer.peer_id))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(node.network._session.connections.cut_peer, identity_of(peer.peer_id))
            await connection.event_closed.wait()
            while moment == "removed" and connection in connections_of(node):
                await trio.lowlevel.checkpoint()
            stall(STALL_SECONDS)
        assert node.network.peers() == []
        assert connection not in connections_of(node)
        await node.until(lambda: PeerDisconnected(peer.peer_id) in node.received)
        keep_each_other(node, peer)
        await node.until_connected(peer)
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        node.network.publish(TOPIC, b"again")
        await peer.until_received(b"again")


async def stall_while_congested(connection, start):
    """Call `start`, and let all timeouts for streams expire while no frame can be written to the connection."""
    _, release = hold_writes(connection)
    start()
    await trio.testing.wait_all_tasks_blocked()
    stall(STALL_SECONDS)
    await trio.testing.wait_all_tasks_blocked()
    release.set()


async def test_stream_is_opened_however_long_the_connection_is_congested(tmp_path):
    async def request():
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"

    async with connected_pair(tmp_path) as (node, peer, connection):
        slots = connection.muxed_conn.stream_backlog_semaphore
        free = slots.value
        async with trio.open_nursery() as nursery:
            await stall_while_congested(connection, lambda: nursery.start_soon(request))
        assert slots.value == free


async def test_stream_that_is_reset_on_a_congested_connection_releases_its_slot(tmp_path):
    received = trio.Event()

    async def handler(peer, request):
        received.set()
        await trio.sleep_forever()

    async def request(scope):
        with scope:
            await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS)

    async with connected_pair(tmp_path, handler=handler) as (node, peer, connection):
        slots = connection.muxed_conn.stream_backlog_semaphore
        free = slots.value
        streams = set(connection.streams)
        scope = trio.CancelScope()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(request, scope)
            await received.wait()
            await stall_while_congested(connection, scope.cancel)
        assert slots.value == free
        assert connection.streams == streams


async def test_gossip_stream_is_reset_however_long_the_connection_is_congested(tmp_path):
    async with connected_pair(tmp_path) as (node, peer, connection):
        identity = identity_of(peer.peer_id)
        gossip = node.network._session.gossip
        stream = gossip.peers[identity]
        await stall_while_congested(connection, gossip.peer_queues[identity].close)
        assert node.count("p2p_streams_lost") == 1
        node.network.publish(TOPIC, b"on a new stream")
        await peer.until_received(b"on a new stream")
        assert stream not in connection.streams
        assert peer.network._session.gossip._inbound == {identity_of(node.peer_id): 1}
