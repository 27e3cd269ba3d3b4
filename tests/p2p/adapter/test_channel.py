"""A small frame is cheap, many frames do not block the event loop, and an invalid packet or frame closes its connection."""

import struct

import pytest
import trio
import trio.testing
from libp2p.stream_muxer.yamux import yamux

from p2p.adapter.channel import STEPS_BETWEEN_PAUSES_MAX
from p2p.adapter.locks import QuickLock
from p2p.adapter.muxer import FRAME_READ_TIMEOUT_SECONDS
from tests.idle_clock import stall
from tests.p2p.adapter.harness import TOPIC, connected_pair, connections_of
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network

UNKNOWN_STREAM = 9999


class Steps(trio.abc.Instrument):
    count = 0

    def before_task_step(self, task):
        self.count += 1


def count_steps():
    steps = Steps()
    trio.lowlevel.add_instrument(steps)
    return steps


def header(kind, length=0):
    return struct.pack(yamux.YAMUX_HEADER_FORMAT, 0, kind, 0, UNKNOWN_STREAM, length)


async def until_closed(connection):
    with trio.fail_after(FRAME_READ_TIMEOUT_SECONDS / 2):  # expires: on the idle clock, before a read would time out
        await connection.muxed_conn.event_closed.wait()


async def test_gossip_message_takes_few_task_steps(tmp_path):
    async with connected_pair(tmp_path) as (node, peer, _):
        steps = count_steps()
        for number in range(50):
            node.network.publish(TOPIC, bytes([number]))
            await peer.until_received(bytes([number]))
        assert steps.count / 50 < 9


async def test_many_frames_in_one_packet_do_not_block_other_tasks(tmp_path):
    async with connected_pair(tmp_path) as (node, peer, connection):
        served = connections_of(peer)[0].muxed_conn
        steps = count_steps()
        handled_in = []
        handle = served._on_stream_frame
        served._on_stream_frame = lambda *frame: handled_in.append(steps.count) or handle(*frame)
        await connection.muxed_conn._write_frame(header(yamux.TYPE_WINDOW_UPDATE) * 1000)
        assert await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        assert max(map(handled_in.count, handled_in)) <= STEPS_BETWEEN_PAUSES_MAX + 1


@pytest.mark.parametrize("size", [1, 2, 17])
async def test_partly_sent_and_partly_received_packets_arrive_whole(tmp_path, monkeypatch, size):
    async with connected_pair(tmp_path) as (node, peer, connection):
        monkeypatch.setattr("p2p.adapter.channel.READ_BYTES", size)
        channel = connection.muxed_conn._channel
        send = channel._send_nowait
        channel._send_nowait = lambda packets: send(packets[:size])
        assert await node.network.request(peer.peer_id, bytes(range(256)), HANG_TIMEOUT_SECONDS) == b"echo:" + bytes(range(256))


@pytest.mark.parametrize("fault", ["forged", "empty", "oversized", "go away"])
async def test_invalid_packet_or_frame_closes_the_connection(tmp_path, fault, refusals):
    async with connected_pair(tmp_path) as (_, peer, connection):
        (served,) = connections_of(peer)
        channel = connection.muxed_conn._channel
        frames = {"oversized": header(yamux.TYPE_DATA, yamux.MAX_WINDOW_SIZE + 1), "go away": header(yamux.TYPE_GO_AWAY), "empty": b""}
        packet = bytes(28) if fault == "forged" else channel._noise.encrypt(frames[fault])
        assert channel._send_nowait(len(packet).to_bytes(2, "big") + packet)
        await until_closed(served)
        reasons = {"forged": ["bad_packet"], "empty": ["bad_packet"], "oversized": ["flow_control"], "go away": []}
        assert [line["reason"] for line in refusals.lines] == reasons[fault]


async def test_frame_whose_data_never_arrives_closes_the_connection(tmp_path, refusals):
    async with connected_pair(tmp_path) as (_, peer, connection):
        (served,) = connections_of(peer)
        await connection.muxed_conn._write_frame(header(yamux.TYPE_DATA, 500_000))
        while served.muxed_conn._uncounted_bytes < 500_000:
            await trio.testing.wait_all_tasks_blocked()
        stall(FRAME_READ_TIMEOUT_SECONDS)
        await until_closed(served)
        await refusals.until("incomplete_frame")


async def test_quick_lock_serves_waiters_in_order_and_skips_a_cancelled_one():
    lock = QuickLock()
    scopes = [trio.CancelScope() for _ in range(3)]
    holders = []

    async def hold(number):
        with scopes[number]:
            async with lock:
                holders.append(number)
                await trio.lowlevel.checkpoint()
                holders.append(number)

    async with trio.open_nursery() as nursery:
        async with lock:
            for number in range(3):
                nursery.start_soon(hold, number)
                await trio.testing.wait_all_tasks_blocked()
            scopes[0].cancel()
        async with lock:
            assert holders == [1, 1, 2, 2]
