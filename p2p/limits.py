"""The rate limits for peers' messages, and the token buckets that enforce them.

A message counts against the peer that delivered it, not against its author. Each gossip topic has its own limit.
The limits assume this "full load": 8 nodes, 533 transactions/s, a block every 0.5 s, and all traffic arriving through one peer.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Mapping
from dataclasses import dataclass

from p2p.messages import (
    ANCESTORS_PER_RESPONSE_MAX,
    BLOCKS_PER_RESPONSE_MAX,
    CERTIFICATES_PER_RESPONSE_MAX,
    CHAINS_MAX,
    CONSENSUS_MESSAGES_MAX,
    GOSSIP_BYTES_MAX,
    HANDOVERS_PER_RESPONSE_MAX,
    OPERATION_BATCH_BYTES_MAX,
    PEERS_PER_RESPONSE_MAX,
    ROOTS_PER_REQUEST_MAX,
    SHARD_HEAD_BYTES_MAX,
    TRANSACTIONS_PER_BATCH_MAX,
    AncestryOf,
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    CertificatesByView,
    CheckpointAfter,
    Finality,
    Peers,
    Pooled,
    Request,
    RpcCall,
    StateOf,
    Status,
    request_type,
)
from p2p.network import REQUEST_BYTES_MAX
from p2p.topics import TopicKind
from primitives.blocks import OPERATIONS_PER_BLOCK_MAX
from primitives.receipts import BUNDLE_RECEIPTS_MAX

KIB = 1024
MIB = 1024 * 1024
AUTHORS_MAX = 1024
"""Size of the cache of recently seen gossip authors. Messages by authors that are not in the cache face a stricter rate limit."""
BUCKETS_MAX = 8192
"""Maximum number of token buckets kept for rate limiting. The least recently used is evicted, which resets that peer's limit."""
ADDRESS_FACTOR = 4
"""Unconfigured peers at one IP address may together send this many times one peer's rate limit. So extra peer ids gain little."""

RELAY_FACTOR = 0.5
"""Fraction of a topic's rate limit that we may use to relay gossip from configured peers. That is enough for the expected peak load."""
STRANGERS_RELAY_FACTOR = 0.125
"""Fraction of a topic's rate limit that we may spend on relaying gossip from peers that are not in our configuration."""
OWN_FACTOR = 0.375
"""Fraction of a topic's rate limit that we may spend on publishing our own messages. The rest is reserved for relaying."""
REQUEST_FACTOR = 0.5
"""We send requests at no more than this fraction of the rate that a peer allows, because network delays can bunch them up."""


@dataclass(frozen=True, slots=True)
class Rate:
    """A token bucket's refill rate and capacity."""

    per_second: float
    burst: float


@dataclass(frozen=True, slots=True)
class MessageLimit:
    """The size and rate limits for one kind of message."""

    name: str
    """Name of the message kind. The `p2p_limit_hits` metric counts violations of the rate limit under the label `<name>_rate`."""
    bytes_max: int
    """Size limit of one encoded message."""
    count_max: int
    """Maximum total number of list elements in one message. For a request type, the limit applies to the response."""
    depth_max: int
    """Deepest nesting of containers and lists in a message."""
    messages: Rate
    bytes: Rate
    """Rate limit in bytes, counting requests and their responses. One large message may overdraw whatever budget is left."""
    reason: str
    """Text that explains how this limit's rates were derived from the expected traffic."""
    is_blamed: bool = True
    """Whether exceeding the rate costs the peer penalty points. False for traffic that it only forwards, such as JSON-RPC calls."""
    is_paced: bool = False
    """Whether we throttle our own messages of this kind, to `OWN_FACTOR` of the rate limit. Needed where users can cause bursts."""
    busy_topics_max: int | None = None
    """If set, we send on all topics of this kind together at most this many times the bytes that we may send on one."""


GOSSIP_LIMITS: Mapping[TopicKind, MessageLimit] = {
    TopicKind.CONSENSUS: MessageLimit(
        name="consensus",
        bytes_max=GOSSIP_BYTES_MAX,
        count_max=CONSENSUS_MESSAGES_MAX,
        depth_max=5,
        messages=Rate(512, 2048),
        bytes=Rate(1.5 * MIB, 8 * MIB),
        reason="a node sends at most 8 messages per view and chain: 8 x 8 / 0.5 s = 128/s; votes and two blocks of 200 KiB: 0.6 MiB/s",
    ),
    TopicKind.TRANSACTIONS: MessageLimit(
        name="transactions",
        bytes_max=GOSSIP_BYTES_MAX,
        count_max=TRANSACTIONS_PER_BATCH_MAX,
        depth_max=2,
        messages=Rate(1100, 4096),
        bytes=Rate(MIB, 8 * MIB),
        reason="8 nodes with a batch every 20 ms on one shard: 8 x 50 = 400/s; 533 transactions/s of 200 bytes: 0.1 MiB/s",
        is_paced=True,
    ),
    TopicKind.RECEIPTS: MessageLimit(
        name="receipts",
        bytes_max=GOSSIP_BYTES_MAX,
        count_max=BUNDLE_RECEIPTS_MAX,
        depth_max=3,
        messages=Rate(128, 1024),
        bytes=Rate(MIB, 4 * MIB),
        reason="a block of 4,096 receipts has 64 pages and 0.6 MiB; senders drop what exceeds the rate, and destinations fetch it",
        is_paced=True,
        busy_topics_max=6,  # half of `FRAME_LIMIT`, which 32 topics at their own limits would exceed
    ),
    TopicKind.HEADS: MessageLimit(
        name="heads",
        bytes_max=SHARD_HEAD_BYTES_MAX,
        count_max=4 * CHAINS_MAX + 1,
        depth_max=4,
        messages=Rate(128, 512),
        bytes=Rate(MIB, 4 * MIB),
        reason="one per shard block from its proposer, passed on by all: 32 shards x 2 blocks/s = 64/s",
    ),
    TopicKind.OPERATIONS: MessageLimit(
        name="operations",
        bytes_max=OPERATION_BATCH_BYTES_MAX,
        count_max=OPERATIONS_PER_BLOCK_MAX,
        depth_max=2,
        messages=Rate(512, 2048),
        bytes=Rate(MIB, 4 * MIB),
        reason="one per node and beacon block until it is recorded, passed on by all: 128 nodes x 2 blocks/s = 256/s",
    ),
}
REQUEST_LIMITS: Mapping[type[Request], MessageLimit] = {
    Status: MessageLimit(
        name="status",
        bytes_max=4 * KIB,
        count_max=CHAINS_MAX,
        depth_max=3,
        messages=Rate(16, 64),
        bytes=Rate(256 * KIB, MIB),
        reason="one every two block times, and one after each range: 3/s",
    ),
    BlocksByRange: MessageLimit(
        name="blocks_by_range",
        bytes_max=64,
        count_max=BLOCKS_PER_RESPONSE_MAX,
        depth_max=1,
        messages=Rate(32, 128),
        bytes=Rate(16 * MIB, 96 * MIB),
        reason="one at a time per chain, executed before the next: 3 chains x 2/s; 6 MiB of blocks take over a second to execute",
    ),
    BlocksByRoot: MessageLimit(
        name="blocks_by_root",
        bytes_max=KIB,
        count_max=ROOTS_PER_REQUEST_MAX,
        depth_max=2,
        messages=Rate(64, 256),
        bytes=Rate(16 * MIB, 96 * MIB),
        reason="at most 64 at once, repeated after 2 network delays at the earliest: 32/s if there is only one peer",
    ),
    CertificatesByView: MessageLimit(
        name="certificates_by_view",
        bytes_max=64,
        count_max=CERTIFICATES_PER_RESPONSE_MAX,
        depth_max=2,
        messages=Rate(32, 128),
        bytes=Rate(2 * MIB, 8 * MIB),
        reason="one per chain every 2 network delays: 3 chains x 2/s",
    ),
    BundleByNonce: MessageLimit(
        name="bundle_by_nonce",
        bytes_max=64,
        count_max=BUNDLE_RECEIPTS_MAX,
        depth_max=1,
        messages=Rate(64, 256),
        bytes=Rate(8 * MIB, 32 * MIB),
        reason="senders keep to half: 32 pages of 64 receipts a second from each host, so two hosts serve a block of 4,096",
    ),
    Peers: MessageLimit(
        name="peers",
        bytes_max=16,
        count_max=PEERS_PER_RESPONSE_MAX,
        depth_max=1,
        messages=Rate(1, 8),
        bytes=Rate(16 * KIB, 64 * KIB),
        reason="one on connecting, then at most one every 10 s",
    ),
    RpcCall: MessageLimit(
        name="rpc_call",
        bytes_max=REQUEST_BYTES_MAX - 1,
        count_max=1,
        depth_max=1,
        messages=Rate(64, 256),
        bytes=Rate(8 * MIB, 64 * MIB),
        reason="calls of another node's users, which that node does not control",
        is_blamed=False,
    ),
    Finality: MessageLimit(
        name="finality",
        bytes_max=KIB,
        count_max=1,
        depth_max=3,
        messages=Rate(132, 264),
        bytes=Rate(132 * KIB, 264 * KIB),
        reason="one per chain and network delay: 33 chains / 250 ms = 132/s; the node that is behind causes them, not the sender",
        is_blamed=False,
    ),
    AncestryOf: MessageLimit(
        name="ancestry_of",
        bytes_max=64,
        count_max=ANCESTORS_PER_RESPONSE_MAX,
        depth_max=1,
        messages=Rate(1, 8),
        bytes=Rate(256 * KIB, 2 * MIB),
        reason="one or two when a node takes up a shard",
    ),
    StateOf: MessageLimit(
        name="state_of",
        bytes_max=StateOf.encoded_bytes_max,
        count_max=1,
        depth_max=3,
        messages=Rate(16, 64),
        bytes=Rate(4 * MIB, 16 * MIB),
        reason="answers of 256 KiB, each of which takes 50 ms of a processor: half of one",
    ),
    Pooled: MessageLimit(
        name="pooled",
        bytes_max=64,
        count_max=TRANSACTIONS_PER_BATCH_MAX,
        depth_max=1,
        messages=Rate(8, 64),
        bytes=Rate(MIB, 16 * MIB),
        reason="a pool of 10,000 when a node takes up a shard",
    ),
    CheckpointAfter: MessageLimit(
        name="checkpoint_after",
        bytes_max=16,
        count_max=HANDOVERS_PER_RESPONSE_MAX,
        depth_max=1,
        messages=Rate(8, 32),
        bytes=Rate(MIB, 16 * MIB),
        reason="one per 16 changes of the beacon committee, when a node joins a network that prunes",
    ),
}
PING_LIMIT = MessageLimit(
    name="ping",
    bytes_max=0,
    count_max=0,
    depth_max=0,
    messages=Rate(16, 64),
    bytes=Rate(KIB, KIB),
    reason="one per ping interval, with a wide margin",
)
GREETING_LIMIT = MessageLimit(
    name="greeting",
    bytes_max=8 * KIB,
    count_max=1024,
    depth_max=2,
    messages=Rate(4, 32),
    bytes=Rate(32 * KIB, 256 * KIB),
    reason="three on connecting, and one for each node that starts with a key of the receiver",
    is_blamed=False,
)
UNKNOWN_LIMIT = MessageLimit(
    name="unknown_request",
    bytes_max=KIB,
    count_max=0,
    depth_max=0,
    messages=Rate(1, 8),
    bytes=Rate(KIB, 8 * KIB),
    reason="no honest peer sends one",
)
STREAM_LIMIT = MessageLimit(
    name="streams",
    bytes_max=0,
    count_max=0,
    depth_max=0,
    messages=Rate(512, 2048),
    bytes=Rate(1, 1),
    reason="one per request and two for gossip: more than all kinds of requests together",
)
FRAME_LIMIT = MessageLimit(
    name="frames",
    bytes_max=GOSSIP_BYTES_MAX + 64 * KIB,
    count_max=0,
    depth_max=0,
    messages=Rate(5120, 16384),
    bytes=Rate(12 * MIB, 48 * MIB),
    reason="one per gossip message: 128 x 33 chains + 400 + 32 + 256 = 4,912/s, and a few control messages",
)
FOREIGN_LIMIT = MessageLimit(
    name="foreign_topics",
    bytes_max=0,
    count_max=0,
    depth_max=0,
    messages=Rate(16, 512),
    bytes=Rate(MIB, 8 * MIB),
    reason="messages of other topics arrive only just after unsubscribing",
)
AUTHOR_LIMIT = MessageLimit(
    name="new_authors",
    bytes_max=0,
    count_max=0,
    depth_max=0,
    messages=Rate(0.2, 256),
    bytes=Rate(1, 1),
    reason="authors that are neither connected nor recently active: the 127 other nodes once, and new ones now and then",
)
CONNECTION_LIMIT = MessageLimit(
    name="connections_per_address",
    bytes_max=0,
    count_max=0,
    depth_max=0,
    messages=Rate(8, 128),
    bytes=Rate(1, 1),
    reason="127 peers behind one address that reconnect at once",
)


def request_limit(payload: bytes) -> MessageLimit:
    """Return the limits for an encoded request, chosen by its first byte."""
    if not payload:
        return PING_LIMIT
    kind = request_type(payload)
    return UNKNOWN_LIMIT if kind is None else REQUEST_LIMITS[kind]


@dataclass(slots=True)
class _Bucket:
    messages: float
    bytes: float
    at_seconds: float


class RateLimiter:
    """Limits the rate of messages and bytes from each sender, using token buckets."""

    def __init__(self) -> None:
        self._buckets: OrderedDict[tuple[str, str], _Bucket] = OrderedDict()

    def __len__(self) -> int:
        return len(self._buckets)

    def take(self, owner: str, scope: str, limit: MessageLimit, size_bytes: int, now_seconds: float, factor: float = 1) -> bool:
        """Count one message against a rate limit. Return False, and count nothing, if the limit is already used up.

        Each sender (`owner`) has a token bucket per `scope`, such as a topic. `factor` scales the limit. `now_seconds` is monotonic time.
        """
        bucket = self._refilled(owner, scope, limit, now_seconds, factor)
        if bucket.messages < 1 or bucket.bytes <= 0:
            return False
        bucket.messages -= 1
        bucket.bytes -= size_bytes
        return True

    def has_message(self, owner: str, scope: str, limit: MessageLimit, now_seconds: float) -> bool:
        """Return whether a token bucket has a message left, without counting anything. Arguments are as in `take`."""
        return self._refilled(owner, scope, limit, now_seconds, 1).messages >= 1

    def has_bytes(self, owner: str, scope: str, limit: MessageLimit, now_seconds: float, factor: float = 1) -> bool:
        """Return whether a token bucket has bytes left, without counting anything. Arguments are as in `take`."""
        return self._refilled(owner, scope, limit, now_seconds, factor).bytes > 0

    def charge(self, owner: str, scope: str, limit: MessageLimit, size_bytes: int, now_seconds: float, factor: float = 1) -> None:
        """Deduct a response's size from the requester's (`owner`) token bucket, which may go negative. Arguments are as in `take`."""
        self._refilled(owner, scope, limit, now_seconds, factor).bytes -= size_bytes

    def _refilled(self, owner: str, scope: str, limit: MessageLimit, now_seconds: float, factor: float) -> _Bucket:
        bucket = self._buckets.get((owner, scope))
        if bucket is None:
            if len(self._buckets) >= BUCKETS_MAX:
                self._buckets.popitem(last=False)
            bucket = _Bucket(factor * limit.messages.burst, factor * limit.bytes.burst, now_seconds)
            self._buckets[owner, scope] = bucket
            return bucket
        self._buckets.move_to_end((owner, scope))
        elapsed = max(0.0, now_seconds - bucket.at_seconds)
        bucket.messages = min(factor * limit.messages.burst, bucket.messages + elapsed * factor * limit.messages.per_second)
        bucket.bytes = min(factor * limit.bytes.burst, bucket.bytes + elapsed * factor * limit.bytes.per_second)
        bucket.at_seconds = max(now_seconds, bucket.at_seconds)
        return bucket
