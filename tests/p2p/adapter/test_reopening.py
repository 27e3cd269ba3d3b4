"""A peer that keeps closing its gossip stream, or reconnecting, costs a bounded amount of work and still gets gossip."""

import logging
from itertools import pairwise

import pytest
import trio
import trio.testing
from libp2p.pubsub.gossipsub import PROTOCOL_ID_V12
from multiaddr import Multiaddr

from p2p.adapter.closing import cut
from p2p.adapter.flow import reopening
from p2p.adapter.identity import identity_of
from p2p.network import PeerAddress
from tests.p2p.adapter.harness import TOPIC, attacking, nodes_in, reserved_port, running, subscribe
from tests.waiting import HANG_TIMEOUT_SECONDS

INTERVAL_SECONDS = 0.1


def watch_subscriptions(peer):
    """Return a channel that gets each gossip stream on which the peer has read the node's subscriptions."""
    send, receive = trio.open_memory_channel(100)

    async def handler(stream):
        assert TOPIC.encode() in await stream.read(65536)
        send.send_nowait(stream)
        await stream.swarm_conn.event_closed.wait()

    peer.host.set_stream_handler(PROTOCOL_ID_V12, handler)
    return receive


@pytest.mark.parametrize("treatment", ["close", "reset", "decline"])
async def test_failing_stream_is_reopened_at_intervals_and_logged_once(tmp_path, monkeypatch, caplog, treatment):
    monkeypatch.setattr(reopening, "STREAM_INTERVAL_SECONDS", INTERVAL_SECONDS)
    openings = []
    propose = reopening.propose_protocol

    async def record(stream, protocol):
        openings.append(trio.current_time())
        node.changed()
        return await propose(stream, protocol)

    monkeypatch.setattr(reopening, "propose_protocol", record)
    (node,) = nodes_in(tmp_path, 1)
    subscribe(node)
    with reserved_port() as (port, _):
        async with running(node), attacking() as peer:
            if treatment != "decline":
                peer.host.set_stream_handler(PROTOCOL_ID_V12, lambda stream: getattr(stream, treatment)())
            await peer.connect(node)
            node.network.keep([PeerAddress("127.0.0.1", port, peer.peer_id)])
            await node.until(lambda: len(openings) > reopening.FAILURES_BEFORE_LOGGING + 1)
            assert min(later - earlier for earlier, later in pairwise(openings)) > 0.9 * INTERVAL_SECONDS
            with trio.fail_after(HANG_TIMEOUT_SECONDS):
                await watch_subscriptions(peer).receive()
    warnings = [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING]
    assert warnings == [f"gossip_stream_failing peer={peer.peer_id}"]


async def test_each_new_connection_gets_gossip_without_a_pause_and_the_old_one_leaves_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr(reopening, "STREAM_INTERVAL_SECONDS", 2 * HANG_TIMEOUT_SECONDS)
    (node,) = nodes_in(tmp_path, 1)
    subscribe(node)
    async with running(node), attacking() as peer:
        streams = watch_subscriptions(peer)
        swarm = node.network._session._host.get_network()
        idle_tasks = swarm.manager.stats.tasks.pending_count
        address = Multiaddr(f"/ip4/127.0.0.1/tcp/{node.network.port}")
        old = None
        for _ in range(10):
            new = await peer.host.get_network().dial_addr(address, identity_of(node.peer_id))
            if old is not None:
                await cut(old)
            with trio.fail_after(HANG_TIMEOUT_SECONDS):
                assert (await streams.receive()).swarm_conn is new
            old = new
        await cut(old)
        await node.until(lambda: not node.network.peers())
        await trio.testing.wait_all_tasks_blocked()
        assert swarm.manager.stats.tasks.pending_count == idle_tasks
        assert not swarm.auto_connector._recent_disconnects
        assert not node.network._session.gossip.peer_queues
        assert not node.network._session._gossip_streams._served
