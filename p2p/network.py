"""The network types that the rest of the node uses: peer ids, events, errors and limits.

Nothing here touches libp2p or a clock. `p2p.adapter` is the only implementation.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Final

from primitives.errors import Reason, ShardnetError, StartupRefused

GOSSIP_BYTES_MAX: Final = 256 * 1024
"""Size limit of one gossip payload. Anything larger is announced by hash and fetched."""
REQUEST_BYTES_MAX: Final = 1024 * 1024
RESPONSE_BYTES_MAX: Final = 8 * 1024 * 1024
REQUESTS_PER_PEER_MAX: Final = 16
"""Maximum number of requests in flight to one peer. The same limit applies separately to requests from that peer."""
EVENTS_MAX: Final = 4096
"""Capacity of the queue that passes network events to the node. Further events are dropped, which a metric records."""
PEER_EVENTS_RESERVED: Final = 512
"""Number of slots in the node's event queue that are reserved for connect and disconnect events. Gossip cannot fill them."""
STRANGERS_EVENTS_MAX: Final = 1024
"""Once the node's event queue holds this many events, we drop gossip from peers that are not in our configuration."""
EVENT_BYTES_MAX: Final = 64 * 1024 * 1024
"""Maximum total size of the gossip payloads in the node's event queue. Further messages are dropped, which a metric records."""
OUTBOUND_FRAMES_MAX: Final = 1024
"""Maximum number of gossip messages queued per peer and priority. Further messages are dropped, which a metric records."""
OUTBOUND_BYTES_MAX: Final = 16 * 1024 * 1024
"""Maximum total size of the gossip messages queued per peer and priority. Further messages are dropped, which a metric records."""
WAITING_MESSAGES_MAX: Final = 256
"""Capacity of the queue, one per topic, of our own gossip messages that cannot be published yet. When full, it drops the oldest."""
PUBLISH_TIMEOUT_SECONDS: Final = 10.0
"""Longest time that one of our own gossip messages may wait to be published. After that it is dropped."""
TOPICS_MAX: Final = 256
"""Maximum number of gossip topics that this node subscribes to. We also record at most this many subscriptions for each peer."""
TOPIC_CHARACTERS_MAX: Final = 128
"""Longest topic name accepted from a peer."""
CONNECTIONS_MAX: Final = 128
"""Limit of open connections, inbound and outbound together."""
STRANGERS_CONNECTIONS_MIN: Final = 16
"""Number of connection slots that always stay available to unknown peers, even if our configured peers would reserve them all."""
STRANGERS_PER_ADDRESS_MAX: Final = 16
"""Maximum number of peers connected from one IPv4 address or IPv6 /64, not counting the peers in our configuration."""
INBOUND_STREAMS_PER_PEER_MAX: Final = 64
"""Limit of inbound streams that one peer may have open."""
KEPT_PEERS_MAX: Final = 256
"""Maximum number of peers in the node's configuration. Each has a task that redials it when the connection drops."""
LEARNED_PEERS_MAX: Final = 16
"""Maximum number of discovered peers to stay connected to. Each has a task that redials it when the connection drops."""
BANNED_PEERS_MAX: Final = 1024
"""Limit of concurrent bans. At the limit, the ban that would expire first is evicted."""


PEER_ID_CHARACTERS_MAX: Final = 64
"""Longest text that is parsed as a peer id."""


class PeerId(str):
    """A libp2p peer id as base58 text, derived from the node key."""

    __slots__ = ()


@dataclass(frozen=True)
class PeerAddress:
    """A peer's id and listening address. `host` is a host name or an IP address."""

    host: str
    port: int
    peer_id: PeerId


@dataclass(frozen=True)
class GossipReceived:
    """Event for a well-formed gossip message from another node. Each message is delivered once."""

    peer: PeerId
    """The author who signed the message. It may differ from the peer that delivered it."""
    topic: str
    message: object
    """The payload as decoded by the topic's decoder."""
    size_bytes: int


@dataclass(frozen=True)
class PeerConnected:
    """Event for the first open connection to a peer, whichever side dialled."""

    peer: PeerId


@dataclass(frozen=True)
class PeerDisconnected:
    """Event for the closing of the last connection to a peer."""

    peer: PeerId


@dataclass(frozen=True)
class SlowTransfer:
    """Event for a bulk message, to or from any peer, that a link has held up (`p2p.transfers`). It comes at most once a second."""


NetworkEvent = GossipReceived | PeerConnected | PeerDisconnected | SlowTransfer

Decoder = Callable[[bytes], object]
"""A cheap, synchronous function that decodes a gossip payload once for all consumers.

If it raises `Rejection`, the peer that delivered the payload is penalised, because honest peers relay only payloads that decode.
"""
RequestHandler = Callable[[PeerId, bytes], Awaitable[bytes]]
"""Returns the response to one encoded request, or raises `Rejection` to refuse it."""
Screen = Callable[[PeerId, GossipReceived], bool]
"""Returns whether to accept and relay a gossip message, given the peer that delivered it."""
Report = Callable[[PeerId, Reason], None]
"""Callback that reports a peer's protocol violation to the node. The node may disconnect or ban the peer within the call."""
Observe = Callable[[str, Mapping[str, str], float], None]
"""Callback that records a metric: its name, its labels, and an increment or a gauge's value."""


class RequestFailure(Enum):
    """Reasons why a request got no response."""

    NOT_CONNECTED = "not_connected"
    TIMEOUT = "timeout"
    REFUSED = "refused"
    """The peer closed the stream, or does not speak the request protocol."""
    UNSUPPORTED = "unsupported"
    """The peer does not speak the greeting protocol, which is optional."""
    TOO_LARGE = "too_large"
    """The request or the response is over its limit."""
    OVER_RATE = "over_rate"
    """The request was not sent, because it would have exceeded the peer's rate limit."""


class RequestFailed(ShardnetError):
    """Raised when a request gets no response. The caller should try another peer."""

    def __init__(self, reason: RequestFailure, message: str = "") -> None:
        super().__init__(f"{reason.value}: {message}" if message else reason.value)
        self.reason = reason


class PayloadTooLarge(ShardnetError):
    """Raised when a payload is too large to publish. The caller must announce the payload by its hash instead."""

    def __init__(self, size_bytes: int, limit_bytes: int) -> None:
        super().__init__(f"{size_bytes} bytes to publish, the limit is {limit_bytes}")
        self.size_bytes = size_bytes


class PortInUse(StartupRefused):
    """Raised when the node cannot listen on its port, because another process uses the port or the address is not local."""


class InvalidNodeKey(StartupRefused):
    """Raised when the node key file does not hold a secp256k1 key."""


class UnsupportedLibp2p(StartupRefused):
    """Raised when the installed libp2p is not the version that the adapter was written for."""


@dataclass(frozen=True)
class NetworkSettings:
    """Timeouts and intervals of the network adapter. The defaults suit a testnet, and tests shorten them."""

    heartbeat_seconds: float = 1.0
    """Interval of gossip mesh maintenance."""
    heartbeat_initial_seconds: float = 0.5
    connections_max: int = CONNECTIONS_MAX
    mesh_degree: int = 3
    mesh_degree_low: int = 2
    mesh_degree_high: int = 5
    ping_interval_seconds: float = 2.0
    """Interval between liveness checks. Each check pings the peers that have sent nothing during the last two intervals."""
    ping_timeout_seconds: float = 4.0
    ping_misses_max: int = 2
    """Number of consecutive missed pings after which a peer is disconnected."""
    redial_seconds: float = 0.25
    """First pause after a failed dial. It doubles, with jitter, up to `redial_seconds_max`."""
    redial_seconds_max: float = 1.0
    """Longest pause between dials. It is short, so that the network heals soon after a partition ends."""
    dial_timeout_seconds: float = 2.0
    """Timeout of the TCP connect alone. The handshake has its own, longer timeout."""
    handshake_timeout_seconds: float = 8.0
    """Time allowed for the libp2p handshake, from the TCP connect until the connection is ready for streams."""
    unacknowledged_timeout_seconds: float = 20.0
    """A connection is closed when sent data stays unacknowledged for this long (TCP_USER_TIMEOUT).

    The kernel also applies it to a closed receive window, which a slow proxy opens only after many seconds.
    """
    retransmit_seconds_max: float = 1.0
    """Longest pause between TCP retransmissions (TCP_RTO_MAX_MS)."""
    response_timeout_seconds: float = 10.0
    """Timeout of each step in serving a request: reading it, handling it, and writing the response. Progress extends the transfers."""
    publish_timeout_seconds: float = PUBLISH_TIMEOUT_SECONDS
    shutdown_seconds: float = 5.0
    """Timeout of a clean shutdown, after which all tasks are cancelled."""
