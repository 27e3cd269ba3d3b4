"""Requests on slow links. All durations are on the link's clock."""

from contextlib import ExitStack
from unittest.mock import Mock

import pytest
import trio
from libp2p.stream_muxer.yamux import yamux

from p2p import transfers
from p2p.adapter.flow import quotas, writer
from p2p.adapter.flow.meter import BURST_BYTES_MIN, ArrivalMeter
from p2p.adapter.flow.stream import HEADER
from p2p.messages import REQUEST_TYPES, BlocksByRange, BlocksByRoot, RpcCall, Status
from p2p.network import REQUESTS_PER_PEER_MAX, PeerDisconnected, RequestFailed
from p2p.transfers import BYTES_PER_SECOND_MIN, REQUEST_TIMEOUT_SECONDS
from tests.p2p.adapter.harness import TOPIC, connected_pair, connections_of, hold_writes
from tests.p2p.adapter.slow_link import RATE, slow_events, slow_pair

pytestmark = pytest.mark.network


async def sized(peer, request):
    return bytes(int.from_bytes(request[1:5]))


async def fetch(node, peer, size, kind=BlocksByRange, upload=0):
    """Request `size` bytes, and return the seconds that it took."""
    began = trio.current_time()
    request = bytes([REQUEST_TYPES.index(kind)]) + size.to_bytes(4) + bytes(upload)
    assert len(await node.network.request(peer.peer_id, request, REQUEST_TIMEOUT_SECONDS)) == size
    return trio.current_time() - began


@pytest.mark.parametrize("buffer_bytes", [0, 1 << 20])
@pytest.mark.parametrize(("size", "upload"), [(30 * RATE, 0), (0, 30 * RATE)])
async def test_transfer_that_makes_progress_outlasts_all_timeouts(tmp_path, size, upload, buffer_bytes):
    async with slow_pair(tmp_path, handler=sized, buffer_bytes=buffer_bytes) as (node, peer):
        seconds = await fetch(node, peer, size, RpcCall, upload)
        assert node.count("p2p_peers_silent") == peer.count("p2p_peers_silent") == 0
        assert 20 < slow_events(node if size else peer) <= seconds + 1


async def test_packet_that_takes_longer_than_the_timeout_is_progress(tmp_path):
    async with slow_pair(tmp_path, handler=sized, rate=6000) as (node, peer):
        connections_of(peer)[0].muxed_conn._writer._frame_bytes = writer.FRAME_BYTES_MAX  # as in release 0.6.0
        assert await fetch(node, peer, 60_000) > REQUEST_TIMEOUT_SECONDS


@pytest.mark.parametrize(
    ("kind", "rate", "seconds"), [(BlocksByRange, BYTES_PER_SECOND_MIN / 2, 13), (Status, RATE, 7), (RpcCall, RATE, 21)]
)
async def test_request_fails_if_it_drips_or_cannot_be_bulk_or_reaches_the_time_limit(tmp_path, monkeypatch, kind, rate, seconds):
    monkeypatch.setattr(transfers, "TRANSFER_SECONDS_MAX", 20)
    async with slow_pair(tmp_path, handler=sized, rate=rate) as (node, peer):
        began = trio.current_time()
        with pytest.raises(RequestFailed, match="timeout"):
            await fetch(node, peer, 30 * RATE, kind)
        assert trio.current_time() - began < seconds


async def test_window_updates_for_unsent_data_are_no_progress(tmp_path):
    async def only_widen_the_window(sender, request):
        served = connections_of(peer)[0].muxed_conn
        while True:
            await served.streams[max(served.streams)].send_window_update(100_000)
            await trio.sleep(4)

    async with slow_pair(tmp_path, handler=only_widen_the_window) as (node, peer):
        began = trio.current_time()
        with pytest.raises(RequestFailed):
            await fetch(node, peer, 1)
        assert trio.current_time() - began < REQUEST_TIMEOUT_SECONDS + 1


async def test_many_downloads_in_both_directions_all_finish_and_starve_nothing(tmp_path):
    async with slow_pair(tmp_path, handler=sized) as (node, peer), trio.open_nursery() as nursery:
        for _ in range(REQUESTS_PER_PEER_MAX + 1):
            nursery.start_soon(fetch, node, peer, RATE)
            nursery.start_soon(fetch, peer, node, RATE, BlocksByRoot)
        await trio.sleep(1)
        assert await fetch(node, peer, 100, BlocksByRoot) < 2
        assert await fetch(peer, node, 100, Status) < 2
        for _ in range(2):  # Together they exceed the allowance, so one waits for a turn.
            node.network.publish(TOPIC, bytes(5000))
        await trio.sleep(2)
        assert len(peer.payloads()) == 2


async def test_many_uploads_do_not_time_out_in_their_negotiation(tmp_path):
    async with slow_pair(tmp_path, handler=sized, rate=4500) as (node, peer), trio.open_nursery() as nursery:
        for _ in range(quotas.BULK_REQUESTS_MAX):
            nursery.start_soon(fetch, node, peer, 0, BlocksByRoot, 9000)


async def test_frames_shrink_on_a_congested_link_and_grow_on_a_free_one(tmp_path):
    async with slow_pair(tmp_path, handler=sized) as (node, peer), trio.open_nursery() as nursery:
        connections_of(peer)[0].muxed_conn._writer._frame_bytes = writer.FRAME_BYTES_MAX
        nursery.start_soon(fetch, node, peer, 10 * RATE)
        await trio.sleep(4)
        assert await fetch(node, peer, 100, Status) < 1
    free = writer.Writer(Mock(), Mock())
    assert [await free.wait_turn(1 << 20, is_bulk=True) for _ in range(50)][-1] == writer.FRAME_BYTES_MAX


async def test_flood_of_small_gossip_does_not_starve_a_download(tmp_path):
    async with slow_pair(tmp_path, handler=sized) as (node, peer):
        for _ in range(100):
            peer.network.publish(TOPIC, bytes(3000))
        assert await fetch(node, peer, RATE) < 8


async def test_cancelled_request_stops_the_server_although_its_socket_is_full(tmp_path):
    async with slow_pair(tmp_path, handler=sized) as (node, peer):
        with trio.move_on_after(2):  # expires: to cancel the request
            await fetch(node, peer, 100 * RATE)
        assert slow_events(node) > 0
        assert slow_events(peer) > 0
        peer.line.rate = 0
        await trio.sleep(0.5)
        assert peer.count("p2p_requests", side="answered", result="aborted") == 1
        peer.line.rate = RATE
        await trio.sleep(5)
        assert peer.line.carried_bytes < 3 * RATE


async def test_response_beyond_the_memory_limit_gets_no_extra_time(tmp_path, monkeypatch):
    monkeypatch.setattr(quotas, "PEER_HELD_BYTES_MAX", RATE)
    async with slow_pair(tmp_path, handler=sized) as (node, peer):
        await fetch(node, peer, 2 * RATE)
        with pytest.raises(RequestFailed):
            await fetch(node, peer, 20 * RATE)
        assert peer.count("p2p_limit_hits", limit="held_response_bytes") == 2


def test_strangers_share_a_memory_limit_that_spares_configured_peers():
    held = quotas.HeldResponses(Mock())
    for _ in range(2):
        with ExitStack() as stack:
            results = [stack.enter_context(held.hold(peer, quotas.PEER_HELD_BYTES_MAX, is_stranger=peer < 5)) for peer in range(6)]
        assert results == [True, True, True, True, False, True]


async def test_reader_continues_while_its_replies_wait_until_their_queue_is_full(tmp_path, refusals):
    ping = HEADER.pack(0, yamux.TYPE_PING, yamux.FLAG_SYN, 0, 1)
    async with connected_pair(tmp_path) as (node, peer, connection):
        hold_writes(*connections_of(peer))
        await connection.new_stream()
        await connection.muxed_conn._write_frame(ping)
        node.network.publish(TOPIC, b"vote")
        await peer.until_received(b"vote")
        assert PeerDisconnected(node.peer_id) not in peer.received
        await connection.muxed_conn._write_frame(ping * 10_000)
        await peer.until(lambda: PeerDisconnected(node.peer_id) in peer.received)
        assert peer.count("p2p_limit_hits", limit="unsent_replies") == 1
        await refusals.until("not_reading", peer=node.peer_id)


async def test_think_time_and_small_messages_are_no_slow_transfer(tmp_path):
    async def think(sender, request):
        for _ in range(10):
            peer.network.publish(TOPIC, b"vote")
            await trio.sleep(0.2)
        return bytes(9000)

    async with slow_pair(tmp_path, handler=think, rate=10**7) as (node, peer):
        connections_of(peer)[0].muxed_conn._writer._frame_bytes = writer.FRAME_BYTES_MAX
        await fetch(node, peer, 9000)
        assert slow_events(node) == slow_events(peer) == 0


@pytest.mark.parametrize(("reads", "is_slow"), [([1000], False), ([BURST_BYTES_MIN, 36] * 9, False), ([1000, 1000], True)])
def test_stalled_or_busy_process_is_no_slow_link(reads, is_slow):
    meter = ArrivalMeter(Mock(), Mock())
    for size in reads:
        meter.on_read(size, 5.0, 60_000)
    assert meter.is_slow == is_slow
