"""Assembles the libp2p host from our own transport, and forwards its notifications."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from libp2p import new_host
from libp2p.abc import INetConn, INetStream, INetwork, INotifee
from libp2p.crypto.keys import KeyPair
from libp2p.crypto.x25519 import create_new_key_pair as create_noise_key_pair
from libp2p.network.config import ConnectionConfig, RetryConfig
from libp2p.peer.id import ID
from libp2p.rcmgr.manager import ResourceManager
from libp2p.security.noise.transport import PROTOCOL_ID as NOISE_PROTOCOL
from libp2p.security.noise.transport import Transport as NoiseTransport
from multiaddr import Multiaddr

from p2p.adapter.locks import QuickLock
from p2p.adapter.transport import NoAutoConnector, SocketTcp
from p2p.network import NetworkSettings


def build_host(key_pair: KeyPair, transport: SocketTcp, settings: NetworkSettings) -> Any:
    """Return a libp2p host that speaks no protocol yet, and opens no connection by itself."""
    host: Any = new_host(
        key_pair=key_pair,
        sec_opt={NOISE_PROTOCOL: NoiseTransport(key_pair, noise_privkey=create_noise_key_pair().private_key)},
        transports=[transport],
        connection_config=ConnectionConfig(
            # Reserving slots for outbound dials is not enough: configured peers must also get in. See `Connections._has_room`.
            min_connections=0,
            low_watermark=0,
            high_watermark=settings.connections_max,
            max_connections=settings.connections_max,
            inbound_upgrade_timeout=settings.handshake_timeout_seconds,
            outbound_upgrade_timeout=settings.handshake_timeout_seconds,
        ),
        resource_manager=ResourceManager(
            enable_metrics=False,
            enable_memory_limits=False,
            enable_rate_limiting=False,
            enable_circuit_breaker=False,
            enable_graceful_degradation=False,
        ),
        disable_identify_address_discovery=True,
    )
    network = host.get_network()
    # libp2p's stream budget covers both directions, so one peer could exhaust ours. We count streams per peer.
    network.set_resource_manager(None)
    network.auto_connector = NoAutoConnector(network)
    network.retry_config = RetryConfig(max_retries=0)
    network._notify = partial(_notify, network._notify)
    # Identify and the other default protocols are unused. Removing them reduces the attack surface.
    for protocol in list(host.get_mux().get_protocols()):
        host.remove_stream_handler(protocol)
    return host


async def _notify(notify_all: Callable[..., Awaitable[None]], event: str, subject: Any) -> None:
    """Notify libp2p's listeners, except about streams: they all ignore those, yet each would get a task. Give new streams a cheap lock."""
    if event == "opened_stream":
        subject._state_lock = QuickLock()
    elif event != "closed_stream":
        await notify_all(event, subject)


class Notifee(INotifee):
    """Reports each new connection with its peer and IP address, and each peer whose last connection has closed."""

    def __init__(self, on_connected: Callable[[ID, str], None], on_disconnected: Callable[[ID], None]) -> None:
        self._on_connected = on_connected
        self._on_disconnected = on_disconnected

    async def connected(self, network: INetwork, conn: INetConn) -> None:
        muxed: Any = conn.muxed_conn
        endpoint = muxed.get_remote_address()
        self._on_connected(muxed.peer_id, endpoint[0] if endpoint else "")

    async def disconnected(self, network: INetwork, conn: INetConn) -> None:
        peer = conn.muxed_conn.peer_id
        if not network.get_connections(peer):
            self._on_disconnected(peer)

    async def opened_stream(self, network: INetwork, stream: INetStream) -> None: ...

    async def closed_stream(self, network: INetwork, stream: INetStream) -> None: ...

    async def listen(self, network: INetwork, multiaddr: Multiaddr) -> None: ...

    async def listen_close(self, network: INetwork, multiaddr: Multiaddr) -> None: ...
