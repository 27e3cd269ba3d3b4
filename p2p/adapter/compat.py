"""Patches libp2p 0.8.1 process-wide, and checks at start-up that the private libp2p names that the adapter uses exist."""

from __future__ import annotations

import logging
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, version
from typing import Any, Final

import trio
from libp2p.host.basic_host import BasicHost
from libp2p.io.exceptions import ConnectionClosedError
from libp2p.io.trio import TrioTCPStream
from libp2p.network import swarm
from libp2p.network.auto_connector import AutoConnector
from libp2p.network.connection import swarm_connection
from libp2p.network.connection.swarm_connection import SwarmConn
from libp2p.network.stream.net_stream import NetStream
from libp2p.network.swarm import Swarm
from libp2p.pubsub.gossipsub import GossipSub
from libp2p.pubsub.mcache import MessageCache
from libp2p.pubsub.pubsub import Pubsub
from libp2p.security.secure_session import SecureSession
from libp2p.stream_muxer.yamux.yamux import Yamux, YamuxStream
from libp2p.transport.tcp.tcp import TCPListener
from libp2p.transport.upgrader import TransportUpgrader

from p2p.ip_addresses import parse_ip
from p2p.network import UnsupportedLibp2p

LIBP2P_VERSION: Final = "0.8.1"
RECEIVE_WINDOW_BYTES: Final = 1024 * 1024
"""Maximum number of unread bytes that a peer may send on one stream (the flow-control window). libp2p's default grows to 16 MiB."""
_LOW_CREDIT_BYTES: Final = 192 * 1024

_METHODS: Final[tuple[tuple[type[Any], tuple[str, ...]], ...]] = (
    (BasicHost, ("_swarm_stream_handler",)),
    (Swarm, ("dial_peer", "set_resource_manager", "set_stream_handler", "register_notifee", "get_connections")),
    (Swarm, ("remove_conn", "notify_disconnected", "_notify")),
    (Swarm, ("_handle_inbound_connection", "add_conn", "_close_connection_async")),
    (TransportUpgrader, ("upgrade_security", "upgrade_connection")),
    (AutoConnector, ("maybe_connect", "record_disconnect")),
    (SwarmConn, ("close", "new_stream", "_add_stream", "remove_stream")),
    (NetStream, ("read", "write", "close", "reset")),
    (Yamux, ("_write_frame", "_finalize_stream_locked", "get_remote_address", "open_stream")),
    (Yamux, ("handle_incoming", "_cleanup_on_error")),
    (SecureSession, ("_drain",)),
    (YamuxStream, ("_auto_tune_and_send_window_update", "send_window_update")),
    (TCPListener, ("close", "get_addrs")),
    (TrioTCPStream, ("read", "get_remote_address")),
    (MessageCache, ("put", "get", "window", "shift")),
    (Pubsub, ("_forget_all_subscriptions", "_forget_subscription", "get_hello_packet", "get_message_id", "stream_handler")),
    (
        GossipSub,
        (
            "_check_back_off",
            "_check_graft_flood_protection",
            "_check_iwant_rate_limit",
            "_emit_control_msgs",
            "_get_peers_to_send",
            "_notify_mesh_peer_added",
            "_periodic_security_cleanup",
            "_prune_idontwant_entries",
            "emit_control_message",
            "fanout_heartbeat",
            "gossip_heartbeat",
            "handle_graft",
            "handle_rpc",
            "heartbeat",
            "mesh_heartbeat",
            "on_peer_subscribed",
        ),
    ),
)
# Instance attributes, which are looked up among the names that the class's code mentions.
_ATTRIBUTES: Final[tuple[tuple[type[Any], tuple[str, ...]], ...]] = (
    (Swarm, ("_negative_peer_cache", "auto_connector", "retry_config", "notifees", "listeners", "background_nursery", "_inbound_limiter")),
    (TransportUpgrader, ("muxer_multistream",)),
    (Yamux, ("stream_buffers", "secured_conn", "event_shutting_down", "_ping_event", "new_stream_send_channel")),
    (NetStream, ("_state_lock",)),
    (SwarmConn, ("event_closed",)),
    (Yamux, ("stream_backlog_semaphore", "next_stream_id", "streams", "streams_lock", "stream_events", "_nursery")),
    (YamuxStream, ("recv_window", "send_window", "window_lock", "close_lock", "stream_id", "conn", "_owns_backlog_slot")),
    (TCPListener, ("listeners", "handler")),
    (TrioTCPStream, ("stream", "read_lock", "_cached_remote_address")),
    (Swarm, ("has_public_ipv6",)),
    (Pubsub, ("peers", "peer_queues", "peer_topics", "_peer_subscription_count", "seen_messages", "counter", "sign_key")),
    (GossipSub, ("mesh", "fanout", "mcache", "back_off", "peer_protocol", "heartbeat_initial_delay", "heartbeat_interval", "scorer")),
)
READ_BYTES: Final = 64 * 1024
"""Size of the read-ahead buffer of one connection."""


def check_libp2p(installed_version: str | None = None) -> None:
    """Check that the installed libp2p is the version that the adapter was written and tested against.

    Raises:
        UnsupportedLibp2p: another version is installed, or a private name is missing.
    """
    found = installed_version or _installed_version()
    if found != LIBP2P_VERSION:
        raise UnsupportedLibp2p(
            f"libp2p {LIBP2P_VERSION} is needed, but {found} is installed: install the version in requirements/runtime.lock"
        )
    for owner, names in _METHODS:
        _require(owner, [name for name in names if not callable(getattr(owner, name, None))])
    for owner, names in _ATTRIBUTES:
        mentioned = _names_mentioned(owner)
        _require(owner, [name for name in names if name not in mentioned])


def install_patches() -> None:
    """Patch the parts of libp2p that subclassing cannot change. Calling this again has no further effect.

    This also silences libp2p's logging, which would reach stderr through both its own logger and the root logger. The adapter reports
    important events as metrics instead.
    """
    logger = logging.getLogger("libp2p")
    logger.setLevel(logging.CRITICAL + 1)
    if not logger.handlers:
        logger.addHandler(logging.NullHandler())
    logger.propagate = False
    swarm_connection.logging = logging.getLogger("libp2p.network.connection")  # type: ignore[assignment]
    YamuxStream._auto_tune_and_send_window_update = _send_window_update  # type: ignore[method-assign]
    TrioTCPStream.read = read_buffered  # type: ignore[method-assign]
    TrioTCPStream.get_remote_address = _remote_address  # type: ignore[method-assign]
    SwarmConn.new_stream = _new_stream  # type: ignore[method-assign]
    # libp2p guesses from the interfaces whether an IPv6 address can be reached. Only the kernel knows the routes.
    swarm.has_public_ipv6 = lambda: True  # type: ignore[assignment,attr-defined,unused-ignore]


def _remote_address(self: TrioTCPStream) -> tuple[str, int] | None:
    """Return the other end's normalized IP address and port, or None if it left before the first call. libp2p handles only IPv4 sockets."""
    if self._cached_remote_address is None:
        with suppress(OSError):
            host, port, *_ = self.stream.socket.getpeername()
            self._cached_remote_address = (str(parse_ip(host)), port)
    return self._cached_remote_address


async def _new_stream(self: SwarmConn) -> NetStream:
    """Open and return a stream. Once the stream is open, ignore cancellation, because only the caller can close it."""
    muxed_stream = await self.muxed_conn.open_stream()
    with trio.CancelScope(shield=True):
        stream = await self._add_stream(muxed_stream)
    return stream


async def _send_window_update(self: YamuxStream, *, bytes_read: int = 0) -> None:
    """Send a Yamux window update only when the receive window is low. This avoids sending one after every small read."""
    async with self.window_lock:
        if self.recv_window > _LOW_CREDIT_BYTES:
            return
        buffered = len(self.conn.stream_buffers.get(self.stream_id, b""))
        increment = RECEIVE_WINDOW_BYTES - self.recv_window - buffered
        if increment < _LOW_CREDIT_BYTES:
            return
        self.recv_window += increment
    await self.send_window_update(increment)


def _installed_version() -> str:
    try:
        return version("libp2p")
    except PackageNotFoundError:
        return "nothing"


def _require(owner: type[Any], missing: list[str]) -> None:
    if missing:
        raise UnsupportedLibp2p(f"libp2p's {owner.__name__} lacks {', '.join(sorted(missing))}: reinstall libp2p {LIBP2P_VERSION}")


def _names_mentioned(owner: type[Any]) -> set[str]:
    """Return every attribute name used by the methods of the class `owner` and its bases."""
    names: set[str] = set()
    for base in owner.__mro__:
        for member in vars(base).values():
            code = getattr(member, "__code__", None)
            if code is not None:
                names.update(code.co_names)
    return names


async def read_buffered(self: TrioTCPStream, n: int | None = None) -> bytes:
    """Return up to `n` bytes, or empty bytes at the end of the stream. This replaces `TrioTCPStream.read`.

    libp2p reads each length prefix and each message separately. After the handshake, `Channel` takes over the buffer and the socket.

    Raises:
        ConnectionClosedError: the peer has reset the connection.
    """
    stream: Any = self
    async with self.read_lock:
        held: memoryview = getattr(stream, "held_bytes", memoryview(b""))
        if n != 0 and not held:
            try:
                held = memoryview(await self.stream.receive_some(READ_BYTES))
            except trio.BrokenResourceError as error:
                raise ConnectionClosedError(f"the peer has reset the connection: {error}", transport="tcp") from error
            except trio.ClosedResourceError:
                return b""
        taken = held if n is None else held[:n]
        stream.held_bytes = held[len(taken) :]
        return bytes(taken)
