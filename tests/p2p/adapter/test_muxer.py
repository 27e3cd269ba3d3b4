"""Frames are written whole, and a connection's writes and buffers are bounded (trap 23 in docs/contributing/decisions/peer-network.md)."""

import struct

import pytest
import trio
import trio.testing
from libp2p.stream_muxer.yamux import yamux

from p2p.adapter import muxer
from p2p.adapter.flow.writer import STALL_TIMEOUT_SECONDS
from p2p.adapter.frames import frame_of
from p2p.adapter.identity import identity_of
from p2p.adapter.requests import SYNC_PROTOCOL
from p2p.network import PeerDisconnected, RequestFailed
from tests.idle_clock import stall
from tests.p2p.adapter.harness import FAST, connected_pair, connections_of, hold_writes, nodes_in, running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network


async def test_cancelled_write_leaves_the_connection_usable(tmp_path):
    async with connected_pair(tmp_path) as (node, peer, connection):
        stream = await connection.new_stream()
        held, release = hold_writes(connection)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(stream.write, b"\x20")
            await held.wait()
            nursery.cancel_scope.cancel()
            release.set()
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        assert not connection.is_closed


async def test_peer_is_disconnected_when_a_frame_cannot_be_written_in_time(tmp_path, refusals):
    async def request():
        with pytest.raises(RequestFailed):
            await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS)

    async with connected_pair(tmp_path) as (node, peer, connection), trio.open_nursery() as nursery:
        held, _ = hold_writes(connection)
        nursery.start_soon(request)
        await held.wait()
        await trio.testing.wait_all_tasks_blocked()
        stall(STALL_TIMEOUT_SECONDS)
        await node.until(lambda: node.count("p2p_limit_hits", limit="write_stall") == 1)
        await node.until(lambda: PeerDisconnected(peer.peer_id) in node.received)
        await refusals.until("not_reading", peer=peer.peer_id)


async def test_shutdown_does_not_wait_for_a_blocked_write(tmp_path):
    node, peer = nodes_in(tmp_path, 2)
    async with running(peer):
        async with running(node):
            node.network.keep([peer.address])
            await node.until_connected(peer)
            # An idle connection makes sure that the held write is the ping's.
            await trio.testing.wait_all_tasks_blocked()
            held, _ = hold_writes(*connections_of(node))
            session = node.network._session
            session._liveness._misses[identity_of(peer.peer_id)] = 0
            session._spawn(session._ping, identity_of(peer.peer_id))
            await held.wait()
            stopped_at = trio.current_time()
        assert trio.current_time() - stopped_at < FAST.shutdown_seconds


async def test_peer_is_disconnected_when_its_unread_data_exceeds_the_limit(tmp_path, monkeypatch, refusals):
    async def handler(peer, request):
        return bytes(2000)

    async with connected_pair(tmp_path, handler=handler) as (node, peer, _):
        monkeypatch.setattr(muxer, "CONNECTION_BUFFER_BYTES_MAX", 1000)
        monkeypatch.setattr(muxer, "RECOUNT_INTERVAL_BYTES", 1000)
        with pytest.raises(RequestFailed):
            await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS)
        await node.until(lambda: PeerDisconnected(peer.peer_id) in node.received)
        await refusals.until("flow_control", peer=peer.peer_id)


async def test_small_frames_do_not_visit_every_stream(tmp_path):
    class CountedBuffer(bytearray):
        visits = 0

        def __len__(self):
            self.visits += 1
            return super().__len__()

    async with connected_pair(tmp_path) as (node, peer, connection):
        idle = CountedBuffer()
        connection.muxed_conn.stream_buffers[-1] = idle
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        assert idle.visits == 0


async def test_served_stream_is_dropped_although_the_peer_never_closes_it(tmp_path):
    async with connected_pair(tmp_path) as (node, peer, connection):
        (served,) = connections_of(peer)
        stream = (await connection.new_stream()).muxed_stream
        await stream.write(b"".join(map(frame_of, (b"/multistream/1.0.0\n", SYNC_PROTOCOL.encode() + b"\n", b"?"))))
        await node.until(lambda: stream.recv_closed)
        await stream.write(bytes(1000))
        # The peer reads frames in order, so it has seen the late data once it responds.
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        assert stream.stream_id not in served.muxed_conn.stream_buffers


def frame(stream_id, flags=0, data=b"", kind=yamux.TYPE_DATA):
    return struct.pack(yamux.YAMUX_HEADER_FORMAT, 0, kind, flags, stream_id, len(data)) + data


@pytest.mark.parametrize("clash", ["reset stream", "next outbound stream"])
async def test_peer_that_takes_another_streams_id_leaves_no_reader_behind(tmp_path, clash):
    async def send(frames):
        await connection.muxed_conn._write_frame(frames)
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        await trio.testing.wait_all_tasks_blocked()

    async with connected_pair(tmp_path) as (node, peer, connection):
        served = connections_of(peer)[0].muxed_conn
        gossip = peer.network._session.gossip
        readers = dict(gossip._inbound)
        negotiation = frame_of(b"/multistream/1.0.0\n") + frame_of(gossip.protocols[0].encode() + b"\n")
        stream_id = connection.muxed_conn.next_stream_id + 1000 if clash == "reset stream" else served.next_stream_id
        await send(frame(stream_id, yamux.FLAG_SYN, negotiation))
        if clash == "reset stream":
            assert gossip._inbound != readers
            await send(frame(stream_id, yamux.FLAG_RST) + frame(stream_id, yamux.FLAG_SYN))
        else:
            await served.open_stream()
        await send(frame(stream_id, yamux.FLAG_RST))
        assert gossip._inbound == readers


async def test_response_that_arrives_together_with_the_end_of_the_connection_is_read(tmp_path):
    async def handler(sender, request):
        served = connections_of(peer)[0].muxed_conn
        stream_id = connection.muxed_conn.next_stream_id - 2
        await trio.testing.wait_all_tasks_blocked()
        await served._write_frame(frame(stream_id, data=frame_of(b"goodbye")) + frame(0, kind=yamux.TYPE_GO_AWAY))
        return b""

    async with connected_pair(tmp_path, handler=handler) as (node, peer, connection):
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"goodbye"
