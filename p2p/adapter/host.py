"""The network as a node sees it: subscriptions, requests and peers."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import trio
from multiaddr import Multiaddr

from p2p.adapter.assembly import build_host
from p2p.adapter.compat import check_libp2p, install_patches
from p2p.adapter.events import EventQueue
from p2p.adapter.guard import Bans, Guard
from p2p.adapter.identity import identity_of, load_key_pair, peer_id_from
from p2p.adapter.session import Handlers, Session
from p2p.adapter.targets import DialTargets
from p2p.adapter.transport import SocketTcp, bind_exclusively
from p2p.ip_addresses import parse_ip
from p2p.limits import MessageLimit
from p2p.network import Decoder, NetworkSettings, Observe, PeerAddress, PeerId, RequestFailed, RequestFailure
from p2p.node_key import load_or_create_identity
from p2p.refusals import Refusal
from p2p.resolving import opening_port


class Network:
    """One node's connections. Create it, add topics and peers, then call `await nursery.start(network.run, handlers)`.

    Topics, peers and bans can be set at any time. Everything that needs sockets belongs to a `Session`, which exists only during `run`.
    All methods except `run`, `request` and `greet` are synchronous and never block.
    """

    def __init__(self, identity_path: Path, host: str, port: int, observe: Observe, settings: NetworkSettings | None = None) -> None:
        """Create the network without opening a socket. If `port` is 0, `run` picks a free port and stores it in `self.port`.

        Raises:
            UnsupportedLibp2p: the installed libp2p is not the supported version.
            InvalidNodeKey: the file at `identity_path` is not a node key.
        """
        check_libp2p()
        install_patches()
        self.peer_id = load_or_create_identity(identity_path)
        self.host = host
        self.port = port
        self.listen_addresses: list[str] = []
        """The IP addresses of `host` on which `run` listens."""
        self._key_pair = load_key_pair(identity_path)
        self._observe = observe
        self._settings = settings or NetworkSettings()
        self._queue = EventQueue(observe)
        self.events = self._queue.events
        self._topics: dict[str, tuple[MessageLimit, Decoder]] = {}
        self._targets = DialTargets(self.peer_id, observe)
        self._bans = Bans(observe)
        self._session: Session | None = None

    # Messages

    def subscribe(self, topic: str, limit: MessageLimit, decoder: Decoder) -> None:
        """Subscribe to `topic`, before or during `run`. Only messages that are within `limit` and that decode are accepted."""
        self._topics[topic] = (limit, decoder)
        if self._session is not None:
            self._session.update_topic(topic)

    def unsubscribe(self, topic: str) -> None:
        self._topics.pop(topic, None)
        if self._session is not None:
            self._session.update_topic(topic)

    def publish(self, topic: str, payload: bytes) -> None:
        """Gossip `payload` on `topic`. The message is queued for a while if the topic has no peers, and dropped if `run` is not active.

        Raises:
            PayloadTooLarge: the payload exceeds the size limit. The caller must announce its hash instead.
        """
        if self._session is None:
            self._observe("p2p_messages", {"topic": topic, "result": "dropped"}, 1)
            return
        self._session.gossip.publish_payload(topic, payload)

    async def request(self, peer: PeerId, payload: bytes, timeout_s: float) -> bytes:
        """Send a request to a connected peer and return its response. Queueing and the exchange may each take `timeout_s`.

        Progress extends both (`p2p.transfers`). Cancelling the call stops the peer's sending.

        Raises:
            RequestFailed: see `RequestFailure`. Try the next peer.
        """
        identity = identity_of(peer)
        session = self._session
        if session is None or not session.connections.is_connected(identity):
            self._observe("p2p_requests", {"side": "asked", "result": RequestFailure.NOT_CONNECTED.value}, 1)
            raise RequestFailed(RequestFailure.NOT_CONNECTED)
        return await session.requests.send(identity, payload, timeout_s)

    async def greet(self, peer: PeerId, payload: bytes, timeout_s: float) -> list[bytes | RequestFailure]:
        """Send a greeting on each connection to a peer, and return each one's result. Two machines with one peer id both get it."""
        identity = identity_of(peer)
        session = self._session
        if session is None or session.greetings is None or not session.connections.is_connected(identity):
            return [RequestFailure.NOT_CONNECTED]
        return await session.greetings.send_on_each(identity, payload, timeout_s)

    # Peers

    def peers(self) -> list[PeerId]:
        return [] if self._session is None else sorted(map(peer_id_from, self._session.connections.peers()))

    def keep(self, addresses: Iterable[PeerAddress]) -> None:
        """Stay connected to these configured peers, skipping this node's own address. It may be called before or during `run`."""
        for address in self._targets.keep(addresses):
            if self._session is not None:
                self._session.dial_configured(address)

    def learn(self, address: PeerAddress) -> bool:
        """Dial a discovered peer, and keep redialling it until `unlearn` is called. It does not get the privileges of a configured peer.

        Return False if the peer is already known, or if `LEARNED_PEERS_MAX` is reached.
        """
        scope = self._targets.learn(address.peer_id)
        if scope is not None and self._session is not None:
            self._session.dial_discovered(address, scope)
        return scope is not None

    def unlearn(self, peer: PeerId) -> None:
        """Stop redialling a discovered peer."""
        self._targets.unlearn(peer)

    def address_of(self, peer: PeerId) -> str | None:
        """Return the IP address of a connected peer."""
        return None if self._session is None else self._session.guard.address_of(identity_of(peer))

    def disconnect(self, peer: PeerId, cause: str = "") -> bool:
        """Close all connections to a peer for a violation, and log its code `cause`. A configured peer is redialled.

        Return False if there are no connections, or they are already closing.
        """
        identity = identity_of(peer)
        if self._session is None or not self._session.guard.dismiss(identity):
            return False
        self._session.guard.refusals.dropped(identity, Refusal.VIOLATION, cause)
        self._session.cut_soon(identity)
        return True

    def ban(self, peer: PeerId, seconds: float, cause: str = "") -> bool:
        """Disconnect the peer, refuse it for `seconds` from now, and log the code `cause`. Return False if it was already banned."""
        identity = identity_of(peer)
        is_new = self._bans.add(identity, seconds)
        if self._session is not None:
            if is_new:
                self._session.guard.refusals.dropped(identity, Refusal.BANNED, cause)
            self._session.cut_soon(identity)
        return is_new

    def is_banned(self, peer: PeerId) -> bool:
        """Return whether the peer is banned. The check is cheap enough to run for every message's author."""
        return identity_of(peer) in self._bans

    def pardon(self, peer: PeerId) -> None:
        """Lift a peer's ban. A configured peer is then redialled."""
        self._bans.lift(identity_of(peer))

    # Running

    async def run(self, handlers: Handlers, *, task_status: Any = trio.TASK_STATUS_IGNORED) -> None:
        """Serve gossip and requests, and maintain connections, until cancelled. Signal `task_status` once the port is listening.

        Raises:
            PortInUse: another process listens on the port.
            UnresolvedHost: the host is a name that does not resolve.
        """
        guard = Guard(self._observe, handlers.report, lambda peer: peer_id_from(peer) in self._targets.kept, self._bans)
        async with opening_port(self.host, self.port, "--p2p-port") as addresses:
            listening = bind_exclusively(addresses, self.port)
        transport = SocketTcp(listening, guard.accepts, self._settings)
        self.port = listening[0].getsockname()[1]
        self.listen_addresses = [each.getsockname()[0] for each in listening]
        try:
            host = build_host(self._key_pair, transport, self._settings)
            session = Session(host, guard, handlers, self._topics, self._targets.kept, self._queue, self._settings, self._observe)
            async with trio.open_nursery() as nursery:
                stop = trio.Event()
                nursery.start_soon(_set_when_cancelled, stop)
                await nursery.start(self._serve, session, stop)
                task_status.started()
        finally:
            self._queue.close()
            transport.close_sockets()

    async def _serve(self, session: Session, stop: trio.Event, *, task_status: Any) -> None:
        first = parse_ip(self.listen_addresses[0])
        try:
            async with session.running(Multiaddr(f"/ip{first.version}/{first}/tcp/{self.port}")):
                self._session = session
                for address in self._targets.kept.values():
                    session.dial_configured(address)
                task_status.started()
                await stop.wait()
        finally:
            self._session = None


async def _set_when_cancelled(stop: trio.Event) -> None:
    """Set `stop` when this task is cancelled, so that a shielded task can shut down cleanly."""
    try:
        await trio.sleep_forever()
    finally:
        stop.set()
