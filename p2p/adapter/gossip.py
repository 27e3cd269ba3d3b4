"""Gossip (publish and subscribe) on libp2p. Malformed data from one peer can break only that peer's stream, never the node."""

from __future__ import annotations

import logging
import time
from collections import deque
from collections.abc import Callable, KeysView
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

import trio
from google.protobuf.message import DecodeError
from libp2p.abc import IHost, INetStream
from libp2p.crypto.secp256k1 import Secp256k1PublicKey
from libp2p.io.exceptions import IOException
from libp2p.peer.id import ID
from libp2p.pubsub.gossipsub import PROTOCOL_ID_V12
from libp2p.pubsub.pb import rpc_pb2
from libp2p.pubsub.pubsub import Pubsub
from libp2p.pubsub.validators import PUBSUB_SIGNING_PREFIX

from p2p import limits
from p2p.adapter.flow.lanes import BULK_PROTOCOL, write_gossip
from p2p.adapter.flow.outbound import OutboundQueue
from p2p.adapter.flow.stream import muxed
from p2p.adapter.frames import FrameReader, MalformedFrameError, StreamEndedError, frame_of
from p2p.adapter.guard import Guard
from p2p.adapter.identity import peer_id_from
from p2p.adapter.router import SEEN_SECONDS, Router, SeenMessages
from p2p.network import (
    GOSSIP_BYTES_MAX,
    TOPIC_CHARACTERS_MAX,
    TOPICS_MAX,
    WAITING_MESSAGES_MAX,
    Decoder,
    GossipReceived,
    NetworkSettings,
    Observe,
    PayloadTooLarge,
    PeerId,
    Screen,
)
from p2p.sequences import SEQUENCE_BYTES, SeenSequences
from primitives.errors import EncodingReason, PeerReason, Rejection
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

RPC_BYTES_MAX: Final = limits.FRAME_LIMIT.bytes_max
"""Size limit of a pubsub frame. It fits the largest gossip message together with its signature and other metadata."""
MESSAGES_BETWEEN_PAUSES_MAX: Final = 16
"""Maximum number of gossip messages to validate in a row before yielding to other tasks. One frame may hold many messages."""
NEW_STREAM_SECONDS: Final = SEEN_SECONDS / 4
"""A peer's queue starts empty with its stream. For this long, any duplicate of the peer's own messages on it is a recent one."""
_SIGNATURE_BYTES_MAX: Final = 128
_SIGNING_PREFIX: Final = PUBSUB_SIGNING_PREFIX.encode()


@dataclass(frozen=True)
class _Topic:
    limit: limits.MessageLimit
    decoder: Decoder


@dataclass(frozen=True)
class _Waiting:
    payload: bytes
    until_seconds: float


@dataclass(frozen=True)
class GossipPorts:
    """The callbacks and services that the host provides to the gossip layer."""

    deliver: Callable[[GossipReceived, bool], None]
    """Callback that passes a gossip message to the node. The second argument is True if an unconfigured peer delivered it."""
    guard: Guard
    observe: Observe
    on_activity: Callable[[ID], None]
    """Called whenever a peer sends a frame, which shows that it is alive."""
    on_malformed: Callable[[ID, PeerReason], None]
    """Callback that closes a peer's connections. It is called when the peer violates the protocol."""
    known_peers: Callable[[], bool]
    """Callback that returns whether the node has any connected or configured peers. If it has none, publishing is skipped."""
    screen: Screen
    has_slow_links: Callable[[], bool]


class Gossip(Pubsub):  # type: ignore[misc,unused-ignore]
    """Our subclass of libp2p's Pubsub. It inherits the records of peers and topics, but none of its tasks: it never runs as a service."""

    peer_queues: dict[ID, OutboundQueue]  # type: ignore[assignment]
    router: Router
    seen_messages: SeenMessages  # type: ignore[assignment]

    def __init__(self, host: IHost, settings: NetworkSettings, ports: GossipPorts) -> None:
        self._topics: dict[str, _Topic] = {}
        self._waiting: dict[str, deque[_Waiting]] = {}
        self._inbound: dict[ID, int] = {}
        self._new_until_seconds: dict[ID, float] = {}
        """The time until which each peer's inbound stream counts as new."""
        self._publish_timeout_seconds = settings.publish_timeout_seconds
        self._ports = ports
        router = Router(settings, ports.observe, self.flush_waiting, ports.has_slow_links)
        super().__init__(host, router, strict_signing=True, max_inbound_rpc_size=RPC_BYTES_MAX)
        host.set_stream_handler(BULK_PROTOCOL, self._serve_bulk)
        self.seen_messages.stop()
        self.seen_messages = SeenMessages()
        self.seen_sequences = SeenSequences(ports.observe)
        # With libp2p's counter, which starts at the time in seconds, a restarted node would repeat numbers and be ignored.
        self.counter = time.time_ns()

    @property
    def topic_ids(self) -> KeysView[str]:
        return self._topics.keys()

    # Subscribing

    def add_topic(self, topic: str, limit: limits.MessageLimit, decoder: Decoder) -> None:
        """Start accepting messages on `topic`. This does not announce the subscription to peers; `join_topic` does that."""
        assert topic in self._topics or len(self._topics) < TOPICS_MAX, "more topics than TOPICS_MAX"
        assert limit.bytes_max <= GOSSIP_BYTES_MAX, "a frame holds a message of GOSSIP_BYTES_MAX"
        self._topics[topic] = _Topic(limit, decoder)

    async def join_topic(self, topic: str) -> None:
        """Announce the subscription and join the mesh."""
        self._announce(topic, subscribe=True)
        await self.router.join(topic)

    async def leave_topic(self, topic: str) -> None:
        """Unsubscribe from the topic, notify the peers and leave the mesh."""
        self._topics.pop(topic, None)
        self._announce(topic, subscribe=False)
        await self.router.leave(topic)

    def _announce(self, topic: str, *, subscribe: bool) -> None:
        packet = rpc_pb2.RPC(subscriptions=[rpc_pb2.RPC.SubOpts(subscribe=subscribe, topicid=topic)])
        for queue in self.peer_queues.values():
            if not queue.push_control(frame_of(packet.SerializeToString())):
                self._ports.observe("p2p_limit_hits", {"limit": "outbound_control"}, 1)

    def get_hello_packet(self) -> Any:
        """Return the packet with our subscriptions, which is the first one sent to a new peer."""
        return rpc_pb2.RPC(subscriptions=[rpc_pb2.RPC.SubOpts(subscribe=True, topicid=topic) for topic in self._topics])

    # Publishing

    def publish_payload(self, topic: str, payload: bytes) -> None:
        """Publish `payload`. Queue it while the topic has no peers, or while sending would exceed the rate that peers allow.

        Raises:
            PayloadTooLarge: it exceeds the size limit of gossip or of the topic.
        """
        subscribed = self._topics.get(topic)
        limit = GOSSIP_BYTES_MAX if subscribed is None else subscribed.limit.bytes_max
        if len(payload) > limit:
            raise PayloadTooLarge(len(payload), limit)
        if not self._ports.known_peers():
            # A node without peers skips signing.
            self._count(topic, "published")
            return
        if self._has_recipients(topic, len(payload)) and self._within_rate(topic, len(payload)):
            self._send(topic, payload)
            return
        waiting = self._waiting.setdefault(topic, deque())
        if len(waiting) >= WAITING_MESSAGES_MAX:
            waiting.popleft()
            self._ports.observe("p2p_limit_hits", {"limit": "waiting_messages"}, 1)
            self._count(topic, "dropped")
        waiting.append(_Waiting(payload, trio.current_time() + self._publish_timeout_seconds))

    def flush_waiting(self) -> None:
        """Send the queued messages that can be published now, and drop those that have expired."""
        now = trio.current_time()
        for topic in list(self._waiting):
            waiting = self._waiting[topic]
            while waiting and waiting[0].until_seconds <= now:
                waiting.popleft()
                self._count(topic, "dropped")
            while waiting and self._has_recipients(topic, size := len(waiting[0].payload)) and self._within_rate(topic, size):
                self._send(topic, waiting.popleft().payload)
            if not waiting:
                del self._waiting[topic]

    def keep_alive(self) -> None:
        """Send an empty keep-alive frame to each peer that we have not written to since the last call."""
        for queue in self.peer_queues.values():
            queue.keep_alive()

    def _within_rate(self, topic: str, size_bytes: int) -> bool:
        subscribed = self._topics.get(topic)
        if subscribed is None or self._ports.guard.may_publish(subscribed.limit, size_bytes, topic):
            return True
        self._ports.observe("p2p_limit_hits", {"limit": f"{subscribed.limit.name}_own_rate"}, 1)
        return False

    def _has_recipients(self, topic: str, size_bytes: int) -> bool:
        through_mesh = topic in self._topics and not self.router.reaches_all(topic, size_bytes)
        candidates = self.router.mesh.get(topic) if through_mesh else self.peer_topics.get(topic)
        return any(peer in self.peer_queues for peer in candidates or ())

    def _send(self, topic: str, payload: bytes) -> None:
        key = self.sign_key
        assert key is not None, "strict signing is on"
        message = rpc_pb2.Message(data=payload, topicIDs=[topic], from_id=self.my_id.to_bytes(), seqno=self._next_seqno())
        message.signature = key.sign(_SIGNING_PREFIX + message.SerializeToString())
        self.seen_messages.add(self.get_message_id(message))
        self._count(topic, "published")
        self._forward(self.my_id, message)

    def _forward(self, forwarder: ID, message: Any) -> None:
        # The coroutine never suspends, so it is driven by hand and publishing stays synchronous.
        forwarding = self.router.publish(forwarder, message)
        try:
            forwarding.send(None)
        except StopIteration:
            return
        raise AssertionError("the gossip router's publish() coroutine suspended, but it must finish synchronously")

    # Receiving

    async def stream_handler(self, stream: INetStream) -> None:
        """Read a peer's frames until its stream ends. A malformed frame disconnects that peer and affects no other."""
        peer = stream.muxed_conn.peer_id
        self._inbound[peer] = self._inbound.get(peer, 0) + 1
        self._new_until_seconds[peer] = trio.current_time() + NEW_STREAM_SECONDS
        try:
            await self._read_frames(peer, stream)
        finally:
            # Keep our outbound stream open. If each end closed one stream when it lost the other, they would reopen in a loop.
            self._inbound[peer] -= 1
            if not self._inbound[peer]:
                del self._inbound[peer], self._new_until_seconds[peer]
                self._leave_topics(peer)

    def _leave_topics(self, peer: ID) -> None:
        self._forget_all_subscriptions(peer)
        for members in self.router.mesh.values():
            members.discard(peer)

    async def _serve_bulk(self, stream: INetStream) -> None:
        """Read a peer's stream of bulk messages. The peer keeps its subscriptions for as long as it has a main stream."""
        peer = stream.muxed_conn.peer_id
        try:
            await self._read_frames(peer, stream)
        finally:
            if peer not in self._inbound:  # Buffered frames can subscribe a peer that has disconnected.
                self._leave_topics(peer)
        await stream.reset()

    async def _read_frames(self, peer: ID, stream: INetStream) -> None:
        reader = FrameReader(stream, self.max_inbound_rpc_size, muxed(stream).meter)
        try:
            while True:
                await self._on_frame(peer, await reader.read_frame())
                if reader.has_more:
                    await trio.lowlevel.checkpoint()
        except (MalformedFrameError, DecodeError) as error:
            log.debug(LogEvent("malformed_frame", peer=peer, error=error))
            self._ports.observe("p2p_messages", {"topic": "", "result": "malformed"}, 1)
            self._ports.guard.blame(peer, PeerReason.MALFORMED_FRAME)
            self._ports.on_malformed(peer, PeerReason.MALFORMED_FRAME)
        except (StreamEndedError, IOException) as error:
            log.debug(LogEvent("stream_ended", peer=peer, error=repr(error)))

    async def _on_frame(self, peer: ID, content: bytes) -> None:
        if self._ports.guard.is_blocked(peer) or not self._ports.guard.allows(peer, limits.FRAME_LIMIT, len(content)):
            return
        rpc = rpc_pb2.RPC()
        rpc.ParseFromString(content)
        self._ports.on_activity(peer)
        for subscription in rpc.subscriptions[:TOPICS_MAX]:
            await self._on_subscription(peer, subscription)
        for number, message in enumerate(rpc.publish):
            if number and number % MESSAGES_BETWEEN_PAUSES_MAX == 0:
                await trio.lowlevel.checkpoint()
                if self._ports.guard.is_blocked(peer):
                    return
            await self.push_msg(peer, message)
        if rpc.HasField("control"):
            await self.router.handle_rpc(rpc, peer)

    async def _on_subscription(self, peer: ID, subscription: Any) -> None:
        topic = subscription.topicid
        if not isinstance(topic, str):
            # protobuf returns bytes for text that is not UTF-8.
            return
        if not subscription.subscribe:
            self._forget_subscription(peer, topic)
            self.router.mesh.get(topic, set()).discard(peer)
            return
        if peer in self.peer_topics.get(topic, ()):
            return
        if self._peer_subscription_count.get(peer, 0) >= TOPICS_MAX or len(topic) > TOPIC_CHARACTERS_MAX:
            self._ports.observe("p2p_limit_hits", {"limit": "peer_topics"}, 1)
            return
        self.peer_topics.setdefault(topic, set()).add(peer)
        self._peer_subscription_count[peer] = self._peer_subscription_count.get(peer, 0) + 1
        waiter = self._subscription_events.pop((peer, topic), None)
        if waiter is not None:
            waiter.set()
        await self.router.on_peer_subscribed(peer, topic)
        self.flush_waiting()

    async def push_msg(self, msg_forwarder: ID, msg: Any) -> None:
        """Validate one gossip message, deliver it to the node and relay it. The cheapest checks come first.

        If the message does not decode, the peer that forwarded it is penalised, because honest peers decode before relaying. If the node
        later finds the content invalid, the author is penalised instead, because a forwarder cannot run those checks.
        """
        guard = self._ports.guard
        topic = msg.topicIDs[0] if len(msg.topicIDs) == 1 else ""
        subscribed = self._topics.get(topic)
        if subscribed is None:
            guard.allows(msg_forwarder, limits.FOREIGN_LIMIT, len(msg.data))
            return
        if not guard.allows(msg_forwarder, subscribed.limit, len(msg.data), topic):
            self._count(topic, "over_rate")
            return
        message_id = self.get_message_id(msg)
        if self.seen_messages.has(message_id) or self._is_late_copy(msg_forwarder, msg.from_id, message_id):
            self._count(topic, "duplicate")
            if (queue := self.peer_queues.get(msg_forwarder)) is not None:
                queue.forget(message_id)
            if self.seen_messages.is_from_author(message_id):
                self.router.on_repeated(msg_forwarder, msg.from_id)
            return
        if len(msg.data) > subscribed.limit.bytes_max:
            self._count(topic, "too_large")
            guard.blame(msg_forwarder, EncodingReason.TOO_LARGE)
            return
        if not guard.accepts_author(msg_forwarder, ID(msg.from_id)):
            self._count(topic, "author_refused")
            return
        if not _is_authentic(msg):
            self._count(topic, "bad_signature")
            guard.blame(msg_forwarder, PeerReason.FORGED_MESSAGE)
            self._ports.on_malformed(msg_forwarder, PeerReason.FORGED_MESSAGE)
            return
        received = self._decode(msg_forwarder, msg, topic, subscribed.decoder)
        if received is not None and not self._ports.screen(peer_id_from(msg_forwarder), received):
            self._count(topic, "other_history")
            return
        # Mark the id as seen only after the signature check and the screen. Otherwise a peer could suppress another node's messages.
        is_from_author = msg_forwarder.to_bytes() == msg.from_id
        self.seen_messages.add(message_id, from_author=is_from_author)
        self.seen_sequences.add(message_id)
        if not is_from_author:
            self.router.on_first(msg_forwarder, msg.from_id)
        if received is None:
            return
        self._count(topic, "accepted")
        await self.router.decline_copies(msg_forwarder, message_id, topic, len(msg.data))
        self._ports.deliver(received, guard.is_stranger(msg_forwarder))
        if guard.may_relay(msg_forwarder, subscribed.limit, len(msg.data), topic):
            await self.router.publish(msg_forwarder, msg)

    def _is_late_copy(self, forwarder: ID, author: bytes, message_id: bytes) -> bool:
        """Return whether a message that is not among the recent ones has arrived earlier.

        An author that sends such an id on a new stream is using its numbers again, as after a virtual machine was reset to a snapshot.
        Its earlier numbers are forgotten, because it would otherwise be ignored until it has passed them.
        """
        if not self.seen_sequences.has(message_id):
            return False
        if forwarder.to_bytes() == author and trio.current_time() < self._new_until_seconds.get(forwarder, 0.0):
            self.seen_sequences.forget(author)
            return False
        return True

    def _decode(self, forwarder: ID, message: Any, topic: str, decoder: Decoder) -> GossipReceived | None:
        """Decode an authentic message. Return None if it is this node's own, or does not decode."""
        if message.from_id == self.my_id.to_bytes():
            self._count(topic, "own")
            return None
        try:
            content = decoder(message.data)
        except Rejection as error:
            self._count(topic, "bad_form")
            self._ports.guard.blame(forwarder, error.reason)
            return None
        except Exception:
            # A bug in our decoder must not let one message stop the node.
            log.exception(LogEvent("decoder_failed", topic=topic, peer=forwarder))
            self._count(topic, "decoder_failed")
            return None
        return GossipReceived(_author_id(message.from_id), topic, content, len(message.data))

    def _count(self, topic: str, result: str) -> None:
        self._ports.observe("p2p_messages", {"topic": topic, "result": result}, 1)

    # Sending

    async def write_to(self, peer: ID, stream: INetStream) -> None:
        """Send our subscriptions and then our gossip to a peer, until `stream` or the bulk stream ends. The caller resets `stream`."""
        queue = OutboundQueue()
        queue.push_control(frame_of(self.get_hello_packet().SerializeToString()))
        self.router.add_peer(peer, PROTOCOL_ID_V12)
        self.peers[peer] = stream
        self.peer_queues[peer] = queue
        try:
            for topic in [topic for topic, peers in self.peer_topics.items() if peer in peers]:
                await self.router.on_peer_subscribed(peer, topic)
            self.flush_waiting()
            await write_gossip(stream, queue)
        except* (IOException, ValueError) as error:
            log.debug(LogEvent("write_failed", peer=peer, error=repr(error)))
        finally:
            self._ports.observe("p2p_streams_lost", {}, 1)
            del self.peers[peer], self.peer_queues[peer]
            queue.close()
            self.router.remove_peer(peer)


@lru_cache(maxsize=1024)
def _author_key(name: bytes) -> Secp256k1PublicKey | None:
    """Return the secp256k1 public key in a peer id, or None if it has none."""
    try:
        key = ID(name).extract_public_key()
    except Exception as error:
        # The bytes are untrusted, and libp2p raises many kinds of exceptions on them.
        log.debug(LogEvent("unreadable_author", error=repr(error)))
        return None
    return key if isinstance(key, Secp256k1PublicKey) else None


@lru_cache(maxsize=1024)
def _author_id(name: bytes) -> PeerId:
    """Return the text of an authentic author's peer id. Cached, because Base58 is slow."""
    return peer_id_from(ID(name))


def _is_authentic(message: Any) -> bool:
    """Return whether the message has a valid signature of its author. This never raises, whatever the bytes."""
    if len(message.seqno) != SEQUENCE_BYTES or len(message.signature) > _SIGNATURE_BYTES_MAX:
        return False
    key = _author_key(message.from_id)
    if key is None:
        return False
    signed = rpc_pb2.Message(data=message.data, topicIDs=message.topicIDs, from_id=message.from_id, seqno=message.seqno)
    try:
        return key.verify(_SIGNING_PREFIX + signed.SerializeToString(), message.signature)
    except Exception as error:
        # libp2p also raises on signatures that it cannot parse.
        log.debug(LogEvent("unreadable_signature", error=repr(error)))
        return False
