"""Real nodes and misbehaving peers on the loopback interface. Tests wait for events and never sleep."""

import socket
from collections import Counter
from contextlib import asynccontextmanager, contextmanager
from dataclasses import replace

import trio
import trio.testing
from libp2p import new_host
from libp2p.crypto.secp256k1 import create_new_key_pair
from libp2p.crypto.x25519 import create_new_key_pair as create_noise_key_pair
from libp2p.custom_types import TProtocol
from libp2p.peer.peerinfo import PeerInfo
from libp2p.pubsub.gossipsub import PROTOCOL_ID_V12
from libp2p.pubsub.pb import rpc_pb2
from libp2p.security.noise.transport import PROTOCOL_ID as NOISE_PROTOCOL
from libp2p.security.noise.transport import Transport as NoiseTransport
from libp2p.stream_muxer.yamux.yamux import PROTOCOL_ID as YAMUX_PROTOCOL
from libp2p.stream_muxer.yamux.yamux import Yamux
from multiaddr import Multiaddr

from p2p.adapter.frames import frame_of
from p2p.adapter.host import Network
from p2p.adapter.identity import identity_of, peer_id_from
from p2p.adapter.session import Handlers
from p2p.adapter.transport import NoAutoConnector, SocketTcp, bind_exclusively
from p2p.limits import MessageLimit, Rate
from p2p.network import GossipReceived, NetworkSettings, PeerAddress, PeerId
from tests.waiting import HANG_TIMEOUT_SECONDS

TOPIC = "/shardnet/test"
PATIENT = NetworkSettings(unacknowledged_timeout_seconds=HANG_TIMEOUT_SECONDS)
"""The default settings, except for the timeout that the kernel measures in real time."""
FAST = replace(
    PATIENT, heartbeat_seconds=0.2, heartbeat_initial_seconds=0.1, redial_seconds=0.05, redial_seconds_max=0.2, ping_misses_max=1000
)
"""Stock hosts answer no ping. They must stay connected however long a test takes on a busy machine."""


async def echo(peer, request):
    return b"echo:" + request


def as_it_is(payload):
    return payload


ROOMY = Rate(1e9, 1e9)


def roomy_limit(bytes_max=256 * 1024):
    return MessageLimit("test", bytes_max, 0, 0, ROOMY, ROOMY, "")


@contextmanager
def reserved_port():
    """Yield a port that refuses connections and that no other program can take, and a function that releases it."""
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        yield holder.getsockname()[1], holder.close


class Node:
    """A network under test, with the metrics and events that it produced."""

    def __init__(self, identity_path, *, settings=FAST, handler=echo, host="127.0.0.1", port=0, request_limit=None):
        self.counts = Counter()
        self._changed = trio.Event()
        self.blamed = []
        limit = request_limit or roomy_limit(1 << 20)
        self.network = Network(identity_path, host, port, self._observe, settings)
        self.handlers = Handlers(handler, report=self._blame, limit_of=lambda request: limit)
        self.received = []

    @property
    def peer_id(self):
        return self.network.peer_id

    @property
    def address(self):
        return PeerAddress("127.0.0.1", self.network.port, self.peer_id)

    def _observe(self, name, labels, value):
        self.counts[name, *sorted(labels.items())] += value
        self.changed()

    def _blame(self, peer, reason):
        self.blamed.append((peer, reason))
        self.changed()

    def changed(self):
        self._changed.set()
        self._changed = trio.Event()

    def count(self, name, **labels):
        return self.counts[name, *sorted(labels.items())]

    async def until(self, condition):
        """Wait until `condition()` holds. It is checked again after each metric or event of the node."""
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            while not condition():
                await self._changed.wait()

    async def until_connected(self, *peers):
        await self.until(lambda: {other.peer_id for other in peers} <= set(self.network.peers()))

    async def until_received(self, payload):
        await self.until(lambda: payload in self.payloads())

    async def until_meshed(self, *peers):
        router = self.network._session.gossip.router
        for identity in (identity_of(other.peer_id) for other in peers):
            with trio.fail_after(HANG_TIMEOUT_SECONDS):
                while identity not in router.mesh[TOPIC]:
                    # libp2p drops its waiters when a stream is replaced, so retry the wait.
                    with trio.move_on_after(1):  # expires: only to wait again
                        await router.wait_for_mesh(identity, TOPIC, timeout=HANG_TIMEOUT_SECONDS)

    def payloads(self):
        return [event.message for event in self.received if isinstance(event, GossipReceived)]

    async def _collect(self):
        async for event in self.network.events:
            self.received.append(event)
            self.changed()


@asynccontextmanager
async def running(*nodes):
    """Run the nodes; each is listening when the body starts."""
    async with trio.open_nursery() as nursery:
        for node in nodes:
            nursery.start_soon(node._collect)
            await nursery.start(node.network.run, node.handlers)
        yield
        nursery.cancel_scope.cancel()


def nodes_in(folder, count, **options):
    return [Node(folder / f"node{index}.key", **options) for index in range(count)]


def subscribe(*nodes, decoder=as_it_is, limit=None):
    for node in nodes:
        node.network.subscribe(TOPIC, limit or roomy_limit(), decoder)


def keep_each_other(*nodes):
    for node in nodes:
        node.network.keep([other.address for other in nodes])


def connections_of(node):
    return node.network._session._host.get_network().get_connections()


@asynccontextmanager
async def connected_pair(folder, **options):
    """Run two nodes, and yield them with the first node's end of their only connection, once all gossip streams are open."""
    node, peer = nodes_in(folder, 2, **options)
    subscribe(node, peer)
    async with running(node, peer):
        node.network.keep([peer.address])
        await node.until_meshed(peer)
        await peer.until_meshed(node)
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            for each in (node, peer):
                (queue,) = each.network._session.gossip.peer_queues.values()
                while queue._bulk_signal is queue._main_signal:
                    await trio.testing.wait_all_tasks_blocked()
        (connection,) = connections_of(node)
        yield node, peer, connection


def hold_writes(connection):
    """Make a connection's socket take no bytes. Return the events `held`, which a refused write sets, and `release`."""
    held = trio.Event()
    release = trio.Event()
    channel = connection.muxed_conn._channel
    send = channel._send_nowait
    wait_writable = channel.wait_writable

    def send_once_released(packets):
        held.set()
        return send(packets) if release.is_set() else 0

    async def wait_until_released():
        await wait_writable()
        await release.wait()

    channel._send_nowait = send_once_released
    channel.wait_writable = wait_until_released
    return held, release


class Attacker:
    """A stock libp2p host that sends arbitrary data, and dials only on request."""

    def __init__(self, key_pair=None):
        self.key_pair = key_pair or create_new_key_pair()
        self.transport = SocketTcp(bind_exclusively(["127.0.0.1"], 0), lambda address: True, PATIENT)
        self.host = new_host(
            key_pair=self.key_pair,
            sec_opt={NOISE_PROTOCOL: NoiseTransport(self.key_pair, noise_privkey=create_noise_key_pair().private_key)},
            muxer_opt={TProtocol(YAMUX_PROTOCOL): Yamux},
            transports=[self.transport],
        )
        # A stock host looks for connections every ten seconds, and would take the place that a test frees for another.
        self.host.get_network().auto_connector = NoAutoConnector(self.host.get_network())
        self.host.get_network().connection_config.outbound_stream_protocol_negotiation_timeout = HANG_TIMEOUT_SECONDS
        self.host.get_network().connection_config.outbound_upgrade_timeout = HANG_TIMEOUT_SECONDS
        # A stock host crashes on the first stream that is reset during negotiation.
        self.host.get_network().set_stream_handler(self._survive)

    async def _survive(self, stream):
        try:
            await self.host._swarm_stream_handler(stream)
        except Exception:
            await stream.reset()

    @property
    def peer_id(self) -> PeerId:
        return peer_id_from(self.host.get_id())

    async def connect(self, node):
        address = Multiaddr(f"/ip4/127.0.0.1/tcp/{node.network.port}")
        await self.host.connect(PeerInfo(identity_of(node.peer_id), [address]))

    async def open(self, node, protocol):
        return await self.host.new_stream(identity_of(node.peer_id), [protocol])

    async def open_pubsub(self, node):
        return await self.open(node, PROTOCOL_ID_V12)

    def message(self, payload, *, topic=TOPIC, seqno=b"\0" * 8):
        message = rpc_pb2.Message(data=payload, topicIDs=[topic], from_id=self.host.get_id().to_bytes(), seqno=seqno)
        message.signature = self.key_pair.private_key.sign(b"libp2p-pubsub:" + message.SerializeToString())
        return message


@asynccontextmanager
async def attacking(key_pair=None):
    attacker = Attacker(key_pair)
    try:
        async with attacker.host.run([]):
            yield attacker
    finally:
        attacker.transport.close_sockets()


def rpc(**fields):
    """Return a framed pubsub RPC."""
    return frame_of(rpc_pb2.RPC(**fields).SerializeToString())


def hello(topic=TOPIC):
    return rpc(subscriptions=[rpc_pb2.RPC.SubOpts(subscribe=True, topicid=topic)])
