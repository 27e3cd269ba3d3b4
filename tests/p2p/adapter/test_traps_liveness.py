"""Stalled peers, stale addresses and shutdown (traps 12 to 20 in docs/contributing/decisions/peer-network.md)."""

import logging
import signal
import subprocess
import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest
import trio
from libp2p import new_host
from libp2p.crypto.secp256k1 import create_new_key_pair
from libp2p.crypto.x25519 import create_new_key_pair as create_noise_key_pair
from libp2p.custom_types import TProtocol
from libp2p.host.exceptions import StreamFailure
from libp2p.network.stream.exceptions import StreamError
from libp2p.peer.peerinfo import PeerInfo
from libp2p.security.insecure.transport import PLAINTEXT_PROTOCOL_ID, InsecureTransport
from libp2p.security.noise.transport import PROTOCOL_ID as NOISE_PROTOCOL
from libp2p.security.noise.transport import Transport as NoiseTransport
from libp2p.stream_muxer.mplex.mplex import MPLEX_PROTOCOL_ID, Mplex
from libp2p.stream_muxer.yamux.yamux import PROTOCOL_ID as YAMUX_PROTOCOL
from libp2p.stream_muxer.yamux.yamux import Yamux
from multiaddr import Multiaddr

from p2p.adapter.flow.stream import CREDIT_TIMEOUT_SECONDS
from p2p.adapter.frames import FrameReader, frame_of
from p2p.adapter.identity import identity_of
from p2p.adapter.requests import SYNC_PROTOCOL
from p2p.network import (
    GOSSIP_BYTES_MAX,
    REQUESTS_PER_PEER_MAX,
    PeerAddress,
    PeerConnected,
    PeerDisconnected,
    PortInUse,
    RequestFailed,
    RequestFailure,
)
from primitives.errors import EncodingReason, InvalidEncoding
from tests.idle_clock import stall
from tests.p2p.adapter.harness import (
    FAST,
    PATIENT,
    TOPIC,
    Node,
    attacking,
    hello,
    keep_each_other,
    nodes_in,
    reserved_port,
    rpc,
    running,
    subscribe,
)
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network


@pytest.mark.long
async def test_peer_that_stops_reading_does_not_block_others_and_recovers_later(tmp_path):
    sender, reader = nodes_in(tmp_path, 2)
    subscribe(sender, reader)
    async with running(sender, reader), attacking() as attacker:
        reading = trio.Event()
        frames, received = trio.open_memory_channel(10_000)

        async def handler(stream):
            await reading.wait()
            while chunk := await stream.read(65536):
                await frames.send(chunk)

        attacker.host.set_stream_handler(TProtocol("/meshsub/1.2.0"), handler)
        keep_each_other(sender, reader)
        await attacker.connect(sender)
        await (await attacker.open_pubsub(sender)).write(hello())
        await sender.until(lambda: len(sender.network._session.gossip.router.mesh[TOPIC]) == 2)
        for number in range(30):
            sender.network.publish(TOPIC, number.to_bytes(2, "big") * 50_000)
            await reader.until(lambda number=number: len(reader.payloads()) == number + 1)
        stall(CREDIT_TIMEOUT_SECONDS)
        await sender.until(lambda: sender.count("p2p_streams_lost") == 1)
        reading.set()
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            await received.receive()
        assert PeerDisconnected(attacker.peer_id) not in sender.received


STOPPABLE = """
import sys
from pathlib import Path
import trio
import trio.testing
from p2p.adapter.host import Network
from p2p.adapter.session import Handlers
from p2p.network import NetworkSettings
from tests.waiting import HANG_TIMEOUT_SECONDS

async def handler(peer, request):
    return request

async def main():
    settings = NetworkSettings(unacknowledged_timeout_seconds=HANG_TIMEOUT_SECONDS)
    network = Network(Path(sys.argv[1]), "127.0.0.1", 0, lambda name, labels, value: None, settings)
    async with trio.open_nursery() as nursery:
        await nursery.start(network.run, Handlers(handler))
        print(network.port, network.peer_id, flush=True)

# The clock is so slow that no timeout expires while the test's process stalls.
trio.run(main, clock=trio.testing.MockClock(rate=5 / HANG_TIMEOUT_SECONDS))
"""


def start_stoppable(key_path):
    return subprocess.Popen(
        [sys.executable, "-c", STOPPABLE, str(key_path)],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        cwd=Path(__file__).parents[3],
    )


async def test_frozen_peer_is_disconnected_after_ping_timeout_without_error_output(tmp_path, refusals):
    settings = replace(
        PATIENT,
        ping_interval_seconds=0.2,
        ping_timeout_seconds=HANG_TIMEOUT_SECONDS,
        handshake_timeout_seconds=HANG_TIMEOUT_SECONDS,
        redial_seconds_max=0.5,
    )
    node = Node(tmp_path / "node.key", settings=settings)
    child = await trio.to_thread.run_sync(start_stoppable, tmp_path / "child.key")
    try:
        port, peer_id = (await trio.to_thread.run_sync(child.stdout.readline)).split()
        async with running(node), attacking() as attacker:
            node.network.keep([PeerAddress("localhost", int(port), peer_id)])
            await node.until(lambda: PeerConnected(peer_id) in node.received)
            await node.until(lambda: node.count("p2p_requests", side="asked", result="ok") >= 2)
            # The timeout is short only while the child cannot respond. No ping is in flight now.
            child.send_signal(signal.SIGSTOP)
            node.network._session._liveness._settings = replace(settings, ping_timeout_seconds=0.5)
            await node.until(lambda: PeerDisconnected(peer_id) in node.received)
            assert node.count("p2p_peers_silent") == 1
            await refusals.until("silent", event="peer_dropped", peer=peer_id)
            node.network._session._liveness._settings = settings
            child.send_signal(signal.SIGCONT)
            await node.until(lambda: node.received.count(PeerConnected(peer_id)) == 2)
            await attacker.connect(Stranger(int(port), peer_id))
            await (await attacker.open_pubsub(Stranger(int(port), peer_id))).write(b"\xff" * 100)
            assert await node.network.request(peer_id, b"still there", HANG_TIMEOUT_SECONDS) == b"still there"
    finally:
        child.kill()
        _, errors = child.communicate()
    assert errors == ""


class Stranger:
    """A minimal stand-in for a node, with only the address that a test peer needs to connect."""

    def __init__(self, port, peer_id):
        self.network = self
        self.port, self.peer_id = port, peer_id


async def test_persistent_peer_that_starts_late_is_connected(tmp_path):
    keeper = Node(tmp_path / "keeper.key")
    with reserved_port() as (port, release_port):
        late = Node(tmp_path / "late.key", port=port)
        async with running(keeper):
            keeper.network.keep([late.address])
            await keeper.until(lambda: keeper.count("p2p_dials", result="failed") >= 2)
            release_port()
            async with running(late):
                await keeper.until_connected(late)


async def test_connection_slot_is_freed_when_a_peer_disconnects(tmp_path):
    node = Node(tmp_path / "node.key")
    async with running(node):
        node.network._session._host.get_network()._inbound_limiter.total_tokens = 2
        for _ in range(5):
            async with attacking() as peer:
                await peer.connect(node)
                await node.until(lambda peer=peer: PeerConnected(peer.peer_id) in node.received)
                node.network.disconnect(peer.peer_id)
                await node.until(lambda peer=peer: PeerDisconnected(peer.peer_id) in node.received)


async def test_second_node_on_the_same_port_fails_with_port_in_use(tmp_path):
    first, second = nodes_in(tmp_path, 2)
    async with running(first):
        second.network.port = first.network.port
        with pytest.raises(PortInUse, match=f"port {first.network.port} on 127.0.0.1 is in use"):
            await second.network.run(second.handlers)


async def test_node_does_not_dial_itself_or_connect_to_a_node_with_its_own_key(tmp_path):
    node, other = nodes_in(tmp_path, 2)
    twin = Node(tmp_path / "node0.key")
    async with running(node, other, twin):
        node.network.keep([node.address, PeerAddress("127.0.0.1", twin.network.port, node.peer_id)])
        node.network.keep([PeerAddress("127.0.0.1", node.network.port, other.peer_id)])
        await node.until(lambda: node.count("p2p_dials", result="failed") >= 2)
        async with attacking() as attacker:
            await attacker.connect(node)
            await node.until(lambda: PeerConnected(attacker.peer_id) in node.received)
        assert node.network.peers() in ([], [attacker.peer_id])
        assert twin.network.peers() == []
        assert not any(event == PeerConnected(node.peer_id) for event in node.received + twin.received)


async def test_inbound_connection_using_the_nodes_own_key_is_refused(tmp_path, refusals):
    node = Node(tmp_path / "node.key")
    async with running(node), attacking() as thief:
        node.network._session.connections._own_id = thief.host.get_id()
        await thief.connect(node)
        await node.until(lambda: node.count("p2p_peers_refused") == 1)
        await refusals.until("own_key")
        assert node.network.peers() == []
        assert node.received == []


async def test_shutdown_under_load_is_clean(tmp_path):
    nodes = nodes_in(tmp_path, 3)
    subscribe(*nodes)

    async def publish_for_ever(node):
        while True:
            node.network.publish(TOPIC, trio.current_time().hex().encode() * 1000)
            await trio.lowlevel.checkpoint()

    async def ask_for_ever(node, peer):
        while True:
            try:
                await node.network.request(peer.peer_id, b"?", HANG_TIMEOUT_SECONDS)
            except RequestFailed:
                await trio.lowlevel.checkpoint()

    async with trio.open_nursery() as nursery:
        async with running(*nodes):
            keep_each_other(*nodes)
            for node in nodes:
                await node.until_connected(*(other for other in nodes if other is not node))
            for node in nodes:
                nursery.start_soon(publish_for_ever, node)
                nursery.start_soon(ask_for_ever, node, nodes[0] if node is not nodes[0] else nodes[1])
            await nodes[0].until(lambda: len(nodes[0].payloads()) >= 50)
            await nodes[0].until(lambda: nodes[0].count("p2p_requests", side="answered", result="ok") >= 5)
        nursery.cancel_scope.cancel()
    again = Node(tmp_path / "node0.key", port=nodes[0].network.port)
    async with running(again):
        assert again.network.peers() == []


async def test_rejecting_a_large_message_logs_a_short_line(tmp_path, caplog):
    def decoder(payload):
        raise InvalidEncoding(EncodingReason.MALFORMED, "no")

    caplog.set_level(logging.DEBUG)
    node = Node(tmp_path / "node.key")
    subscribe(node, decoder=decoder)
    async with running(node), attacking() as attacker:
        await attacker.connect(node)
        stream = await attacker.open_pubsub(node)
        for number, size in enumerate((GOSSIP_BYTES_MAX, GOSSIP_BYTES_MAX + 1000)):
            await stream.write(rpc(publish=[attacker.message(b"x" * size, seqno=bytes(7) + bytes([number]))]))
        await node.until(lambda: len(node.blamed) == 2)
        assert [reason for _, reason in node.blamed] == [EncodingReason.MALFORMED, EncodingReason.TOO_LARGE]
    assert max(len(record.getMessage()) for record in caplog.records if record.name.startswith("p2p")) < 1000


@pytest.mark.parametrize("weakness", ["plaintext", "mplex"])
async def test_plaintext_and_mplex_connections_are_refused(tmp_path, weakness, refusals):
    node = Node(tmp_path / "node.key")
    key_pair = create_new_key_pair()
    muxers = {TProtocol(MPLEX_PROTOCOL_ID): Mplex} if weakness == "mplex" else {TProtocol(YAMUX_PROTOCOL): Yamux}
    noise = NoiseTransport(key_pair, noise_privkey=create_noise_key_pair().private_key)
    security = {PLAINTEXT_PROTOCOL_ID: InsecureTransport(key_pair)} if weakness == "plaintext" else {NOISE_PROTOCOL: noise}
    stranger = new_host(key_pair=key_pair, sec_opt=security, muxer_opt=muxers)
    async with running(node), stranger.run([]):
        with pytest.raises(Exception, match="unable to connect"):
            await stranger.connect(PeerInfo(identity_of(node.peer_id), [Multiaddr(f"/ip4/127.0.0.1/tcp/{node.network.port}")]))
        assert node.network.peers() == []
        await refusals.until("multiplexer" if weakness == "mplex" else "handshake", address="127.0.0.1")


async def test_request_succeeds_after_300_unanswered_requests(tmp_path):
    node = Node(tmp_path / "node.key", settings=replace(PATIENT, ping_interval_seconds=60))
    answering = trio.Event()
    heard = 0

    async def handler(stream):
        nonlocal heard
        with suppress(StreamError):
            await FrameReader(stream, 1000).read_frame()
            heard += 1
            node.changed()
            if not answering.is_set():
                # Wait until the requester cancels. A stock host reserves a slot for each open stream.
                await stream.read(1)
            await stream.write(frame_of(b"at last"))
            await stream.close()

    async with running(node), attacking() as attacker:
        attacker.host.set_stream_handler(SYNC_PROTOCOL, handler)
        await attacker.connect(node)
        await node.until(lambda: node.network.peers() == [attacker.peer_id])
        for asked in range(REQUESTS_PER_PEER_MAX, 300 + REQUESTS_PER_PEER_MAX, REQUESTS_PER_PEER_MAX):
            # Cancel the requests only after all have arrived. A stock host closes the connection if a stream is reset earlier.
            async with trio.open_nursery() as nursery:
                for _ in range(REQUESTS_PER_PEER_MAX):
                    nursery.start_soon(node.network.request, attacker.peer_id, b"?", HANG_TIMEOUT_SECONDS)
                await node.until(lambda: heard == asked)  # noqa: B023
                nursery.cancel_scope.cancel()
        (connection,) = node.network._session._host.get_network().get_connections()
        muxed = connection.muxed_conn
        assert muxed.stream_backlog_semaphore.value >= 256 - 2
        answering.set()
        assert await node.network.request(attacker.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"at last"


@pytest.mark.long
async def test_idle_streams_opened_by_a_peer_are_bounded_and_cleaned_up(tmp_path):
    # The first stream must still be open when the last one is, and no failed ping may disconnect the silent peer meanwhile.
    settings = replace(PATIENT, response_timeout_seconds=8.0, ping_interval_seconds=600.0)
    node, friend = nodes_in(tmp_path, 2, settings=settings)
    async with running(node, friend), attacking() as attacker:
        friend.network.keep([node.address])
        await friend.until_connected(node)
        await attacker.connect(node)
        streams = [await attacker.open(node, SYNC_PROTOCOL) for _ in range(REQUESTS_PER_PEER_MAX)]
        with suppress(StreamFailure):
            # Reset, perhaps before the negotiation of the stream is over.
            await attacker.open(node, SYNC_PROTOCOL)
        await node.until(lambda: node.count("p2p_limit_hits", limit="requests_per_peer") == 1)
        assert await friend.network.request(node.peer_id, b"?", HANG_TIMEOUT_SECONDS) == b"echo:?"
        await node.until(lambda: node.count("p2p_requests", side="answered", result="timeout") == REQUESTS_PER_PEER_MAX)
        for stream in streams:
            with pytest.raises(StreamError), trio.fail_after(HANG_TIMEOUT_SECONDS):
                await stream.read(1)
        assert identity_of(attacker.peer_id) not in node.network._session._streams._open


async def test_slow_request_handler_times_out_and_the_request_is_refused(tmp_path):
    async def handler(peer, request):
        await trio.sleep_forever()

    asker, answerer = nodes_in(tmp_path, 2, handler=handler, settings=replace(PATIENT, response_timeout_seconds=0.2))
    async with running(asker, answerer):
        asker.network.keep([answerer.address])
        await asker.until_connected(answerer)
        with pytest.raises(RequestFailed) as failed:
            await asker.network.request(answerer.peer_id, b"?", HANG_TIMEOUT_SECONDS)
        assert failed.value.reason is RequestFailure.REFUSED


async def test_request_to_a_peer_without_the_protocol_is_refused(tmp_path):
    node = Node(tmp_path / "node.key", settings=FAST)
    async with running(node), attacking() as stranger:
        await stranger.connect(node)
        await node.until(lambda: node.network.peers() == [stranger.peer_id])
        with pytest.raises(RequestFailed, match="does not speak") as failed:
            await node.network.request(stranger.peer_id, b"?", HANG_TIMEOUT_SECONDS)
        assert failed.value.reason is RequestFailure.REFUSED


async def test_streams_per_peer_never_exceed_the_limit(tmp_path):
    node = Node(tmp_path / "node.key", settings=FAST)
    async with running(node), attacking() as attacker:
        await attacker.connect(node)
        await node.until(lambda: node.network.peers() == [attacker.peer_id])
        (connection,) = attacker.host.get_network().get_connections()
        for _ in range(70):
            await connection.new_stream()
        await node.until(lambda: node.count("p2p_limit_hits", limit="inbound_streams") >= 6)
        assert max(node.network._session._streams._open.values()) <= 64
