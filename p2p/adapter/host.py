"""The libp2p host of a node: subscriptions, requests and connection management."""

from __future__ import annotations

import functools
import logging
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, Final

import trio
from libp2p.abc import INetStream
from libp2p.peer.id import ID
from libp2p.pubsub.pubsub_notifee import PubsubNotifee
from libp2p.tools.anyio_service import background_trio_service
from multiaddr import Multiaddr

from p2p.adapter.assembly import Notifee, build_host
from p2p.adapter.closing import cut
from p2p.adapter.compat import check_libp2p, install_patches
from p2p.adapter.dialing import Connectivity, DialLog, keep_connected
from p2p.adapter.events import EventQueue
from p2p.adapter.gossip import Gossip, GossipPorts
from p2p.adapter.guard import Guard
from p2p.adapter.identity import identity_of, load_key_pair, peer_id_from
from p2p.adapter.requests import GREETING_PROTOCOL, Requests
from p2p.adapter.transport import SocketTcp, bind_exclusively
from p2p.limits import GREETING_LIMIT, STREAM_LIMIT, MessageLimit, request_limit
from p2p.network import (
    INBOUND_STREAMS_PER_PEER_MAX,
    KEPT_PEERS_MAX,
    LEARNED_PEERS_MAX,
    STRANGERS_CONNECTIONS_MIN,
    Decoder,
    GossipReceived,
    NetworkSettings,
    Observe,
    PeerAddress,
    PeerConnected,
    PeerDisconnected,
    PeerId,
    Report,
    RequestFailed,
    RequestFailure,
    RequestHandler,
    Screen,
)
from p2p.node_key import load_or_create_identity
from primitives.errors import PeerReason
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

_CONNECTIONS_PER_KEPT_PEER: Final = 2
"""Number of connection slots reserved for each configured peer. One is not enough, because both ends may dial at the same time."""


class Network:
    """One node's connections. Create it, add topics and peers, then call `await nursery.start(network.run)`.

    All methods except `run`, `request` and `greet` are synchronous and never block.
    """

    def __init__(
        self,
        identity_path: Path,
        host: str,
        port: int,
        handler: RequestHandler,
        observe: Observe,
        settings: NetworkSettings | None = None,
        *,
        report: Report = lambda peer, reason: None,
        limit_of: Callable[[bytes], MessageLimit] = request_limit,
        greeter: RequestHandler | None = None,
        screen: Screen = lambda peer, received: True,
    ) -> None:
        """Create the network without opening a socket. If `port` is 0, `run` picks a free port and stores it in `self.port`.

        The callback `report` is called when a peer misbehaves. The callback `limit_of` returns the rate limit for an encoded request.
        `greeter` serves the greeting protocol. Without it, peers take this node for an older release.

        Raises:
            UnsupportedLibp2p: the installed libp2p is not the supported version.
            InvalidNodeKey: the file at `identity_path` is not a node key.
        """
        check_libp2p()
        install_patches()
        self.peer_id = load_or_create_identity(identity_path)
        self.host = host
        self.port = port
        self._key_pair = load_key_pair(identity_path)
        self._handler = handler
        self._greeter = greeter
        self._screen = screen
        self._observe = observe
        self._settings = settings or NetworkSettings()
        self._queue = EventQueue(observe)
        self.events = self._queue.events
        self._topics: dict[str, tuple[MessageLimit, Decoder]] = {}
        self._kept: dict[PeerId, PeerAddress] = {}
        self._learned: dict[PeerId, trio.CancelScope] = {}
        self._limit_of = limit_of
        self._guard = Guard(observe, report, lambda peer: peer_id_from(peer) in self._kept)
        self._streams: dict[ID, int] = {}
        self._heard: set[ID] = set()
        self._connectivity = Connectivity()
        self._nursery: trio.Nursery | None = None
        self._libp2p: Any = None
        self._gossip: Gossip | None = None
        self._requests: Requests | None = None
        self._greetings: Requests | None = None
        self._closing = False

    # Interface for the node

    def subscribe(self, topic: str, limit: MessageLimit, decoder: Decoder) -> None:
        """Subscribe to `topic`, before or during `run`. Only messages that are within `limit` and that decode are accepted."""
        self._topics[topic] = (limit, decoder)
        if self._gossip is not None:
            self._gossip.add_topic(topic, limit, decoder)
            self._spawn(self._update_topic, self._gossip, topic)

    def unsubscribe(self, topic: str) -> None:
        self._topics.pop(topic, None)
        if self._gossip is not None:
            self._spawn(self._update_topic, self._gossip, topic)

    async def _update_topic(self, gossip: Gossip, topic: str) -> None:
        """Join or leave a topic as it is wanted now, because the tasks of a quick change and its reversal may run in any order."""
        await (gossip.join_topic(topic) if topic in self._topics else gossip.leave_topic(topic))

    def publish(self, topic: str, payload: bytes) -> None:
        """Gossip `payload` on `topic`. The message is queued for a while if the topic has no peers, and dropped if `run` is not active.

        Raises:
            PayloadTooLarge: the payload exceeds the size limit. The caller must announce its hash instead.
        """
        if self._gossip is None:
            self._observe("p2p_messages", {"topic": topic, "result": "dropped"}, 1)
            return
        self._gossip.publish_payload(topic, payload)

    async def request(self, peer: PeerId, payload: bytes, timeout_s: float) -> bytes:
        """Send a request to a connected peer and return its response. Queueing and the exchange may each take `timeout_s`.

        Raises:
            RequestFailed: see `RequestFailure`. Try the next peer.
        """
        identity = identity_of(peer)
        if self._requests is None or not self._connectivity.is_connected(identity):
            self._observe("p2p_requests", {"side": "asked", "result": RequestFailure.NOT_CONNECTED.value}, 1)
            raise RequestFailed(RequestFailure.NOT_CONNECTED)
        return await self._requests.send(identity, payload, timeout_s)

    async def greet(self, peer: PeerId, payload: bytes, timeout_s: float) -> list[bytes | RequestFailure]:
        """Send a greeting on each connection to a peer, and return each one's result. Two machines with one peer id both get it."""
        identity = identity_of(peer)
        greetings = self._greetings
        if greetings is None or not self._connectivity.is_connected(identity):
            return [RequestFailure.NOT_CONNECTED]
        return await greetings.send_on_each(identity, payload, timeout_s)

    def keep(self, addresses: Iterable[PeerAddress]) -> None:
        """Stay connected to these configured peers, skipping this node's own address. It may be called before or during `run`."""
        for address in addresses:
            if address.peer_id == self.peer_id or address.peer_id in self._kept:
                continue
            if len(self._kept) >= KEPT_PEERS_MAX:
                self._observe("p2p_limit_hits", {"limit": "kept_peers"}, 1)
                return
            self._kept[address.peer_id] = address
            if self._libp2p is not None:
                self._start_keeping(address)

    def learn(self, address: PeerAddress) -> bool:
        """Dial a discovered peer, and keep redialling it until `unlearn` is called. It does not get the privileges of a configured peer.

        Return False if the peer is already known, or if `LEARNED_PEERS_MAX` is reached.
        """
        peer = address.peer_id
        if peer == self.peer_id or peer in self._kept or peer in self._learned:
            return False
        if len(self._learned) >= LEARNED_PEERS_MAX:
            self._observe("p2p_limit_hits", {"limit": "learned_peers"}, 1)
            return False
        self._learned[peer] = trio.CancelScope()
        self._spawn(self._keep_learned, address, self._learned[peer])
        return True

    async def _keep_learned(self, address: PeerAddress, scope: trio.CancelScope) -> None:
        with scope:
            dial_log = DialLog(address, is_configured=False)
            await keep_connected(self._libp2p, address, self._connectivity, self._settings, self._observe, dial_log)

    def unlearn(self, peer: PeerId) -> None:
        """Stop redialling a discovered peer."""
        scope = self._learned.pop(peer, None)
        if scope is not None:
            scope.cancel()

    def address_of(self, peer: PeerId) -> str | None:
        """Return the IP address of a connected peer."""
        return self._guard.address_of(identity_of(peer))

    def disconnect(self, peer: PeerId) -> bool:
        """Close all connections to a peer. Return False if there are none or they are already closing. A configured peer is redialled."""
        identity = identity_of(peer)
        is_leaving = self._guard.dismiss(identity)
        if is_leaving:
            self._spawn(self._cut_peer, identity)
        return is_leaving

    def ban(self, peer: PeerId, seconds: float) -> bool:
        """Disconnect the peer and refuse its connections for `seconds` from now. Return False if it was already banned."""
        identity = identity_of(peer)
        is_new = self._guard.ban(identity, seconds)
        self._spawn(self._cut_peer, identity)
        return is_new

    def is_banned(self, peer: PeerId) -> bool:
        """Return whether the peer is banned. The check is cheap enough to run for every message's author."""
        return self._guard.is_banned(identity_of(peer))

    def pardon(self, peer: PeerId) -> None:
        """Lift a peer's ban. A configured peer is then redialled."""
        self._guard.pardon(identity_of(peer))

    def peers(self) -> list[PeerId]:
        return sorted(peer_id_from(peer) for peer in self._connectivity.peers())

    # Running

    async def run(self, *, task_status: Any = trio.TASK_STATUS_IGNORED) -> None:
        """Serve gossip and requests, and maintain connections, until cancelled. Signal `task_status` once the port is listening.

        Raises:
            PortInUse: another process listens on the port.
        """
        listening = bind_exclusively(self.host, self.port)
        transport = SocketTcp(listening, self._guard.accepts, self._settings)
        self.port = listening.getsockname()[1]
        try:
            async with trio.open_nursery() as nursery:
                stop = trio.Event()
                nursery.start_soon(_set_when_cancelled, stop)
                await nursery.start(self._serve, transport, stop)
                task_status.started()
        finally:
            transport.close_sockets()

    async def _serve(self, transport: SocketTcp, stop: trio.Event, *, task_status: Any) -> None:
        with trio.CancelScope(shield=True) as scope:
            try:
                async with self._services(transport):
                    async with trio.open_nursery() as nursery:
                        self._nursery = nursery
                        nursery.start_soon(self._maintain)
                        for address in self._kept.values():
                            self._start_keeping(address)
                        task_status.started()
                        await stop.wait()
                        self._closing = True
                        scope.deadline = trio.current_time() + self._settings.shutdown_seconds
                        nursery.cancel_scope.cancel()
                        with trio.CancelScope(shield=True):
                            # A task that is writing a frame cannot be cancelled, but stops when its socket closes.
                            await self._cut_all()
                    await self._close_sockets()
            except Exception as error:
                # libp2p starts tasks while its nursery closes, which raises. Outside shutdown, this is a real failure.
                if not self._closing:
                    raise
                log.debug(LogEvent("shutdown_noise", error=repr(error)))
            finally:
                self._nursery = None
                self._gossip = None
                self._requests = None
                self._greetings = None
                self._libp2p = None
                self._connectivity = Connectivity()
                self._queue.close()

    @asynccontextmanager
    async def _services(self, transport: SocketTcp) -> AsyncIterator[None]:
        address = Multiaddr(f"/{'ip6' if ':' in self.host else 'ip4'}/{self.host}/tcp/{self.port}")
        host = build_host(self._key_pair, transport, self._settings)
        host.get_network().set_stream_handler(self._guarded(host._swarm_stream_handler))
        make_requests = functools.partial(
            Requests,
            host=host,
            guard=self._guard,
            observe=self._observe,
            on_activity=self._on_heard,
            response_timeout_seconds=self._settings.response_timeout_seconds,
        )
        requests = make_requests(handler=self._handler, limit_of=self._limit_of)
        if self._greeter is not None:
            self._greetings = make_requests(handler=self._greeter, limit_of=lambda payload: GREETING_LIMIT, protocol=GREETING_PROTOCOL)
        ports = GossipPorts(
            self._deliver, self._guard, self._observe, self._on_heard, self._on_malformed, self._has_known_peers, self._screen
        )
        gossip = Gossip(host, self._settings, ports)
        router: Any = gossip.router
        network = host.get_network()
        network.notifees[:] = [notifee for notifee in network.notifees if isinstance(notifee, PubsubNotifee)]
        network.register_notifee(Notifee(self._on_connected, self._on_disconnected))
        for topic, (limit, decoder) in self._topics.items():
            gossip.add_topic(topic, limit, decoder)
        async with host.run([address]), background_trio_service(gossip), background_trio_service(router):
            await gossip.wait_until_ready()
            for topic in self._topics:
                await gossip.join_topic(topic)
            self._libp2p = host
            self._gossip = gossip
            self._requests = requests
            yield

    def _guarded(self, handle: Callable[[INetStream], Any]) -> Callable[[INetStream], Any]:
        """Wrap a stream handler to enforce the per-peer stream limits and catch its exceptions, which would otherwise stop the node."""

        async def guarded(stream: INetStream) -> None:
            peer = stream.muxed_conn.peer_id
            count = self._streams.get(peer, 0)
            if self._is_blocked(peer) or not self._guard.allows(peer, STREAM_LIMIT, 0):
                await stream.reset()
                return
            if count >= INBOUND_STREAMS_PER_PEER_MAX:
                # An honest peer opens at most REQUESTS_PER_PEER_MAX request streams and one gossip stream.
                self._observe("p2p_limit_hits", {"limit": "inbound_streams"}, 1)
                self._guard.blame(peer, PeerReason.OVER_RATE)
                await stream.reset()
                return
            self._streams[peer] = count + 1
            try:
                await handle(stream)
            except Exception as error:
                log.debug(LogEvent("stream_failed", peer=peer, error=repr(error)))
                self._observe("p2p_streams_failed", {}, 1)
                await stream.reset()
            finally:
                self._streams[peer] -= 1
                if not self._streams[peer]:
                    del self._streams[peer]

        return guarded

    def _start_keeping(self, address: PeerAddress) -> None:
        dial_log = DialLog(address, is_configured=True)
        self._spawn(keep_connected, self._libp2p, address, self._connectivity, self._settings, self._observe, dial_log)

    async def _maintain(self) -> None:
        """Run periodic upkeep: ping peers that have gone silent, send keep-alives, and expire bans and queued messages.

        We need our own ping, because libp2p keeps a connection open even when its pings get no response.
        """
        misses: dict[ID, int] = {}
        heard: set[ID] = set()
        while True:
            await trio.sleep(self._settings.ping_interval_seconds)
            before = heard
            heard = self._heard
            self._heard = set()
            silent = [peer for peer in self._connectivity.peers() if peer not in heard | before]
            if self._gossip is not None:
                self._gossip.keep_alive()
            misses = {peer: misses.get(peer, 0) for peer in silent}
            async with trio.open_nursery() as nursery:
                for peer in silent:
                    nursery.start_soon(self._ping, peer, misses)
            self._guard.expire_bans()
            if self._gossip is not None:
                self._gossip.flush_waiting()

    async def _ping(self, peer: ID, misses: dict[ID, int]) -> None:
        assert self._requests is not None, "pings are sent while services run"
        try:
            await self._requests.send(peer, b"", self._settings.ping_timeout_seconds)
        except RequestFailed:
            misses[peer] += 1
            if misses[peer] >= self._settings.ping_misses_max:
                log.info(LogEvent("peer_silent", peer=peer))
                self._observe("p2p_peers_silent", {}, 1)
                await self._cut_peer(peer)
        else:
            misses[peer] = 0

    # Callbacks from libp2p

    def _on_connected(self, peer: ID, address: str) -> None:
        if self._is_blocked(peer) or not self._has_room(peer) or not self._guard.admits(peer, address):
            self._observe("p2p_peers_refused", {}, 1)
            self._spawn(self._cut_peer, peer)
        elif self._connectivity.set_connected(peer, connected=True):
            self._queue.put(PeerConnected(peer_id_from(peer)))
            self._observe("p2p_peers", {}, len(self._connectivity.peers()))

    def _has_room(self, peer: ID) -> bool:
        """Return whether there is a free connection slot for a new peer. Some slots are reserved for the peers in our configuration."""
        if not self._guard.is_stranger(peer):
            return True
        connections = self._libp2p.get_network().get_connections()
        strangers = sum(self._guard.is_stranger(connection.muxed_conn.peer_id) for connection in connections)
        if strangers <= max(STRANGERS_CONNECTIONS_MIN, self._settings.connections_max - _CONNECTIONS_PER_KEPT_PEER * len(self._kept)):
            return True
        self._observe("p2p_limit_hits", {"limit": "strangers"}, 1)
        return False

    def _on_disconnected(self, peer: ID) -> None:
        if self._connectivity.set_connected(peer, connected=False):
            for requests in (self._requests, self._greetings):
                if requests is not None:
                    requests.forget(peer)
            self._guard.forget(peer)
            self._queue.put(PeerDisconnected(peer_id_from(peer)))
            self._observe("p2p_peers", {}, len(self._connectivity.peers()))

    def _deliver(self, received: GossipReceived, by_stranger: bool) -> None:
        self._queue.put(received, by_stranger=by_stranger)

    def _on_heard(self, peer: ID) -> None:
        self._heard.add(peer)

    def _on_malformed(self, peer: ID) -> None:
        self._guard.dismiss(peer)
        self._spawn(self._cut_peer, peer)

    def _is_blocked(self, peer: ID) -> bool:
        return peer == ID.from_pubkey(self._key_pair.public_key) or self._guard.is_blocked(peer)

    def _has_known_peers(self) -> bool:
        return bool(self._kept or self._connectivity.peers())

    async def _cut_peer(self, peer: ID) -> None:
        for connection in list(self._libp2p.get_network().get_connections(peer)):
            await cut(connection)

    async def _close_sockets(self) -> None:
        """Close the sockets that libp2p leaves open when it is cancelled during its own shutdown."""
        for listener in list(self._libp2p.get_network().listeners.values()):
            await listener.close()
        await self._cut_all()

    async def _cut_all(self) -> None:
        async with trio.open_nursery() as nursery:
            for connection in list(self._libp2p.get_network().get_connections()):
                nursery.start_soon(cut, connection)

    def _spawn(self, task: Callable[..., Any], *arguments: Any) -> None:
        if self._nursery is not None and not self._closing:
            self._nursery.start_soon(task, *arguments)


async def _set_when_cancelled(stop: trio.Event) -> None:
    """Set `stop` when this task is cancelled, so that a shielded task can shut down cleanly."""
    try:
        await trio.sleep_forever()
    finally:
        stop.set()
