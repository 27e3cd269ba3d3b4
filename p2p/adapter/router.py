"""libp2p's GossipSub router, without the parts that block, leak memory or trust a peer (docs/contributing/decisions/peer-network.md)."""

from __future__ import annotations

import time
from collections import OrderedDict, deque
from collections.abc import Callable, Sequence
from typing import Any, Final

import trio
from libp2p.custom_types import TProtocol
from libp2p.peer.id import ID
from libp2p.pubsub.gossipsub import PROTOCOL_ID_V12, GossipSub
from libp2p.pubsub.mcache import MessageCache
from libp2p.pubsub.pb import rpc_pb2

from p2p.adapter.frames import frame_of
from p2p.adapter.relay_filter import RelayFilter, is_peer_id
from p2p.network import NetworkSettings, Observe
from p2p.topics import is_deferrable

CACHE_BYTES_MAX: Final = 32 * 1024 * 1024
"""Size of the cache of recent payloads, from which peers can fetch messages that they missed."""
SEEN_MESSAGES_MAX: Final = 65_536
"""Number of recent message ids that are cached. The oldest is evicted first."""
SEEN_SECONDS: Final = 120.0
"""Time for which a message id is cached, as the GossipSub specification recommends. `p2p.sequences` detects later copies."""
ANNOUNCED_IDS_MAX: Final = 512
"""Maximum number of message ids in one IHAVE, IWANT or IDONTWANT entry that we process, and in one IHAVE that we send."""
CONTROL_ENTRIES_MAX: Final = 256
"""Maximum number of entries of each kind (GRAFT, PRUNE, IHAVE and so on) that we process from one gossip control message."""
WANTED_BYTES_MAX: Final = 4 * 1024 * 1024
"""Limit of payload bytes sent in response to one IWANT request."""
IDONTWANT_BYTES_MIN: Final = 8 * 1024
"""When we receive a gossip payload of at least this size, we tell our other peers not to send us another copy (IDONTWANT)."""
FEW_PEERS_MAX: Final = 32
"""If a topic has at most this many subscribers, we send our own small messages to all of them, not just to our gossip mesh peers.

For large messages, the threshold is lower: the maximum size of the mesh.
"""
_MESSAGE_ID_BYTES_MAX: Final = 64
_GOSSIP_HISTORY: Final = 6
_GOSSIP_WINDOW: Final = 3
_PRUNE_BACK_OFF_SECONDS: Final = 10
_LEAVE_BACK_OFF_SECONDS: Final = 2


class SeenMessages:
    """Bounded cache of seen message ids. It replaces libp2p's cache, which is unbounded and runs a thread."""

    def __init__(self) -> None:
        self._ids: OrderedDict[bytes, bool] = OrderedDict()
        self._added = 0
        self._marks: deque[tuple[float, int]] = deque()
        """The time of each recent call of `expire`, with the number of ids that had been added by then."""

    def has(self, key: bytes) -> bool:
        return key in self._ids

    def is_from_author(self, key: bytes) -> bool:
        """Return whether the message first arrived directly from its author."""
        return self._ids.get(key, False)

    def add(self, key: bytes, *, from_author: bool = False) -> bool:
        """Mark a message as seen. Return whether it is new."""
        if key in self._ids:
            return False
        self._ids[key] = from_author
        self._added += 1
        if len(self._ids) > SEEN_MESSAGES_MAX:
            self._ids.popitem(last=False)
        return True

    def expire(self, now_seconds: float) -> None:
        """Evict the message ids seen over `SEEN_SECONDS` ago. Call this often: an id's age counts from the first call after its `add`."""
        self._marks.append((now_seconds, self._added))
        while self._marks[0][0] <= now_seconds - SEEN_SECONDS:
            younger = self._added - self._marks.popleft()[1]
            while len(self._ids) > younger:
                self._ids.popitem(last=False)

    def stop(self) -> None:
        """Do nothing. libp2p calls this to stop the thread of its own cache."""


class _BoundedCache(MessageCache):  # type: ignore[misc,unused-ignore]
    """libp2p's cache of recent gossip messages, extended with a limit on their total size in bytes."""

    def __init__(self, observe: Observe) -> None:
        super().__init__(_GOSSIP_WINDOW, _GOSSIP_HISTORY)
        self._observe = observe
        self._bytes = 0

    def put(self, msg: Any) -> None:
        if self._bytes + len(msg.data) > CACHE_BYTES_MAX:
            self._observe("p2p_limit_hits", {"limit": "gossip_cache_bytes"}, 1)
            return
        held = len(self.msgs)
        super().put(msg)
        if len(self.msgs) > held:
            self._bytes += len(msg.data)

    def shift(self) -> None:
        super().shift()
        self._bytes = sum(len(msg.data) for msg in self.msgs.values())


class Router(GossipSub):  # type: ignore[misc,unused-ignore]
    """The GossipSub mesh router. Everything that it sends goes through the peers' outbound queues."""

    def __init__(
        self, settings: NetworkSettings, observe: Observe, on_mesh_change: Callable[[], None], has_slow_links: Callable[[], bool]
    ) -> None:
        super().__init__(
            protocols=[PROTOCOL_ID_V12],
            degree=settings.mesh_degree,
            degree_low=settings.mesh_degree_low,
            degree_high=settings.mesh_degree_high,
            heartbeat_initial_delay=settings.heartbeat_initial_seconds,
            heartbeat_interval=settings.heartbeat_seconds,  # type: ignore[arg-type,unused-ignore]
            gossip_window=_GOSSIP_WINDOW,
            gossip_history=_GOSSIP_HISTORY,
            prune_back_off=_PRUNE_BACK_OFF_SECONDS,
            unsubscribe_back_off=_LEAVE_BACK_OFF_SECONDS,
            adaptive_gossip_enabled=False,
            spam_protection_enabled=False,
            eclipse_protection_enabled=False,
            max_idontwant_messages=ANNOUNCED_IDS_MAX,
        )
        self.scorer = None  # libp2p's scorer would exclude peers that graft during their back-off; we use p2p/scoring.py
        self.mcache = _BoundedCache(observe)
        self._observe = observe
        self._on_mesh_change = on_mesh_change
        self._relay_filter = RelayFilter()
        self._has_slow_links = has_slow_links
        self._requested = SeenMessages()
        """The ids of the deferrable messages that were requested while links were slow."""

    def get_protocols(self) -> list[TProtocol]:
        """Return the only pubsub protocol that we support, GossipSub 1.2."""
        return [PROTOCOL_ID_V12]

    async def publish(self, msg_forwarder: ID, pubsub_msg: Any) -> None:
        """Forward a validated message to the peers that do not have it yet."""
        pubsub = self.pubsub
        assert pubsub is not None, "the router is attached when pubsub is built"
        self.mcache.put(pubsub_msg)
        message_id = pubsub.get_message_id(pubsub_msg)
        frame = frame_of(rpc_pb2.RPC(publish=[pubsub_msg]).SerializeToString())
        recipients = self._get_peers_to_send(pubsub_msg.topicIDs, msg_forwarder, ID(pubsub_msg.from_id), message_id)
        topic = pubsub_msg.topicIDs[0]
        are_few = self.reaches_all(topic, len(pubsub_msg.data))
        if msg_forwarder == pubsub.my_id:
            for peer in list(pubsub.peer_topics.get(topic, ())) if are_few else recipients:
                self._push(peer, topic, message_id, frame)
            return
        is_costly = len(pubsub_msg.data) >= IDONTWANT_BYTES_MIN and is_deferrable(topic) and self._has_slow_links()
        for peer in recipients:
            if is_costly and self._is_slow(peer):
                self._relay_filter.announce(peer, topic, message_id)  # Otherwise the copies of all its neighbours would share its link.
            elif not (are_few and self._relay_filter.is_suppressed(peer, pubsub_msg.from_id, topic, message_id)):
                self._push(peer, topic, message_id, frame, is_relayed=True)

    def _is_slow(self, peer: ID) -> bool:
        pubsub: Any = self.pubsub
        return peer in pubsub.peer_queues and bool(pubsub.peer_queues[peer].is_slow)

    async def decline_copies(self, forwarder: ID, message_id: bytes, topic: str, size_bytes: int) -> None:
        """Tell the mesh that this node has a large message. On slow links, tell all subscribers, because any may have it queued."""
        if size_bytes < IDONTWANT_BYTES_MIN:
            return
        pubsub: Any = self.pubsub
        senders = pubsub.peer_topics if self._has_slow_links() else self.mesh
        for peer in senders.get(topic, set()) - {forwarder}:
            await self.emit_idontwant([message_id], peer)

    def reaches_all(self, topic: str, size_bytes: int) -> bool:
        """Return whether `topic` has so few subscribers that we send our own message to all of them, instead of only to mesh peers."""
        assert self.pubsub is not None, "the router is attached when pubsub is built"
        subscribers: int = len(self.pubsub.peer_topics.get(topic, ()))
        return subscribers <= (self.degree_high if size_bytes >= IDONTWANT_BYTES_MIN else FEW_PEERS_MAX)

    def on_first(self, neighbour: ID, author: bytes) -> None:
        """Handle a message whose relayed copy arrived first. If we had opted out of that relay, ask all peers to relay `author` again."""
        if self._relay_filter.on_relayed_first(neighbour, author, trio.current_time()):
            self._resume_relaying(author)

    def on_repeated(self, neighbour: ID, author: bytes) -> None:
        """Record that a neighbour relayed a redundant copy of a message, which we had already received from its author."""
        self._relay_filter.on_repeated(neighbour, author)

    def _resume_relaying(self, author: bytes) -> None:
        wish = rpc_pb2.ControlMessage(iwant=[rpc_pb2.ControlIWant(messageIDs=[author])])
        for neighbour in self._relay_filter.resume_author(author):
            self._push_control(neighbour, wish)

    def remove_peer(self, peer_id: ID) -> None:
        """Remove a disconnected peer, and ask our other neighbours to relay its gossip, which no longer reaches us directly."""
        super().remove_peer(peer_id)
        self._relay_filter.forget(peer_id)
        self._resume_relaying(peer_id.to_bytes())

    async def handle_idontwant(self, idontwant_msg: Any, sender_peer_id: ID) -> None:
        """Handle a peer's IDONTWANT: stop sending it the listed messages. A listed peer id means all messages by that author."""
        for name in filter(is_peer_id, idontwant_msg.messageIDs):
            self._relay_filter.suppress(sender_peer_id, name)
        ids = [message_id for message_id in idontwant_msg.messageIDs if not is_peer_id(message_id)]
        pubsub: Any = self.pubsub
        if (queue := pubsub.peer_queues.get(sender_peer_id)) is not None:
            for message_id in ids:
                queue.forget(message_id)
        await super().handle_idontwant(rpc_pb2.ControlIDontWant(messageIDs=ids), sender_peer_id)

    async def flush_pending_messages(self, peer_id: ID) -> None:
        """Do nothing. libp2p's version writes directly to the stream, which could corrupt the messages from our outbound queue."""

    async def send_recent_messages(self, peer_id: ID, topic: str) -> None:
        """Do nothing. This disables libp2p's replay of recent messages to new subscribers, which would bypass our send queue."""

    async def emit_control_message(self, control_msg: Any, to_peer: ID) -> None:
        self._push_control(to_peer, control_msg)

    async def handle_rpc(self, rpc: Any, sender_peer_id: ID) -> None:
        """Handle a peer's control message, after removing unknown and excess entries."""
        bounded = rpc_pb2.RPC(control=bounded_control(rpc.control, self.mesh.keys()))
        await super().handle_rpc(bounded, sender_peer_id)

    async def handle_graft(self, graft_msg: Any, sender_peer_id: ID) -> None:
        """Handle GRAFT, a peer's request to join a topic's mesh. If the mesh is too small, ignore the peer's back-off period.

        If the back-off always applied, two peers that pruned each other could keep rejecting each other's GRAFTs forever.
        """
        if len(self.mesh[graft_msg.topicID]) < self.degree_low:
            self.back_off.get(graft_msg.topicID, {}).pop(sender_peer_id, None)
        await super().handle_graft(graft_msg, sender_peer_id)

    def _check_graft_flood_protection(self, peer_id: ID, topic: str) -> bool:
        return True  # back-off serves the same purpose, and expires on both sides

    async def handle_iwant(self, iwant_msg: Any, sender_peer_id: ID) -> None:
        """Handle a peer's IWANT: send it the listed messages. A listed peer id asks us to resume relaying that author's gossip."""
        for name in filter(is_peer_id, iwant_msg.messageIDs):
            self._relay_filter.resume(sender_peer_id, name)
        if not self._check_iwant_rate_limit(sender_peer_id):
            self._observe("p2p_limit_hits", {"limit": "wanted_rate"}, 1)
            return
        sent_bytes = 0
        for message_id in dict.fromkeys(iwant_msg.messageIDs):
            message = self.mcache.get(message_id)
            if message is None:
                continue
            sent_bytes += len(message.data)
            if sent_bytes > WANTED_BYTES_MAX:
                self._observe("p2p_limit_hits", {"limit": "wanted_bytes"}, 1)
                return
            self._push(sender_peer_id, message.topicIDs[0], message_id, frame_of(rpc_pb2.RPC(publish=[message]).SerializeToString()))

    async def handle_ihave(self, ihave_msg: Any, sender_peer_id: ID) -> None:
        """Request the announced messages that this node has not seen."""
        pubsub: Any = self.pubsub
        if not self._check_ihave_rate_limit(sender_peer_id, ihave_msg.topicID):
            self._observe("p2p_limit_hits", {"limit": "announced_rate"}, 1)
            return
        wanted = [message_id for message_id in dict.fromkeys(ihave_msg.messageIDs) if not pubsub.seen_messages.has(message_id)]
        wanted = [message_id for message_id in wanted if not pubsub.seen_sequences.has(message_id)]
        if self._has_slow_links() and is_deferrable(ihave_msg.topicID):
            # Every announcer would send a copy. Votes are still requested from all, so that one peer cannot withhold them.
            wanted = [message_id for message_id in wanted if self._requested.add(message_id[:_MESSAGE_ID_BYTES_MAX])]
        if wanted:
            await self.emit_iwant(wanted, sender_peer_id)

    async def heartbeat(self) -> None:
        """Periodically maintain the mesh degree, announce recent messages and expire old state."""
        pubsub: Any = self.pubsub
        await trio.sleep(self.heartbeat_initial_delay)
        while True:
            grafts, prunes = self.mesh_heartbeat()
            self.fanout_heartbeat()
            await self._emit_control_msgs(grafts, prunes, self.gossip_heartbeat())
            for peer, authors in self._relay_filter.new_suppressions(trio.current_time()):
                await self.emit_idontwant(authors, peer)
            for peer, topic, ids in self._relay_filter.announcements():
                await self.emit_ihave(topic, ids, peer)
            self.mcache.shift()
            pubsub.seen_messages.expire(trio.current_time())
            self._requested.expire(trio.current_time())
            self._periodic_security_cleanup()
            self._prune_idontwant_entries()
            self._forget_back_offs()
            await trio.sleep(self.heartbeat_interval)

    async def _emit_control_msgs(
        self, peers_to_graft: dict[ID, list[str]], peers_to_prune: dict[ID, list[str]], peers_to_gossip: dict[ID, dict[str, list[bytes]]]
    ) -> None:
        # libp2p's version carries one peer's grafts over to the next. Here each peer gets only its own.
        for peer in dict.fromkeys([*peers_to_graft, *peers_to_prune]):
            control = rpc_pb2.ControlMessage(
                graft=[rpc_pb2.ControlGraft(topicID=topic) for topic in peers_to_graft.get(peer, ())],
                prune=[rpc_pb2.ControlPrune(topicID=topic, backoff=self.prune_back_off) for topic in peers_to_prune.get(peer, ())],
            )
            await self.emit_control_message(control, peer)
        for peer, ids_by_topic in peers_to_gossip.items():
            for topic, message_ids in ids_by_topic.items():
                await self.emit_ihave(topic, message_ids[:ANNOUNCED_IDS_MAX], peer)

    def _notify_mesh_peer_added(self, peer_id: ID, topic: str) -> None:
        super()._notify_mesh_peer_added(peer_id, topic)
        self._on_mesh_change()

    def _push(self, peer: ID, topic: str, message_id: bytes, frame: bytes, *, is_relayed: bool = False) -> None:
        pubsub: Any = self.pubsub
        queue = pubsub.peer_queues.get(peer)
        if queue is not None and not queue.push(message_id, frame, is_relayed=is_relayed, is_deferrable=is_deferrable(topic)):
            self._observe("p2p_limit_hits", {"limit": "outbound_messages"}, 1)

    def _push_control(self, peer: ID, control: Any) -> None:
        pubsub: Any = self.pubsub
        queue = pubsub.peer_queues.get(peer)
        if queue is not None and not queue.push_control(frame_of(rpc_pb2.RPC(control=control).SerializeToString())):
            self._observe("p2p_limit_hits", {"limit": "outbound_control"}, 1)

    def _forget_back_offs(self) -> None:
        now = int(time.time())
        for topic in list(self.back_off):
            kept = {peer: until for peer, until in self.back_off[topic].items() if until > now}
            if kept:
                self.back_off[topic] = kept
            else:
                del self.back_off[topic]


def bounded_control(control: Any, topics: Any) -> Any:
    """Return a sanitised copy of a peer's gossip control message, without unknown kinds, unknown topics and excess entries.

    The peers suggested in a PRUNE are removed, so that the sender cannot make us dial third parties.
    """

    def ours(entries: Sequence[Any]) -> list[Any]:
        return [entry for entry in entries[:CONTROL_ENTRIES_MAX] if entry.topicID in topics]

    return rpc_pb2.ControlMessage(
        graft=[rpc_pb2.ControlGraft(topicID=graft.topicID) for graft in ours(control.graft)],
        prune=[
            # The extra second keeps us from grafting before the sender allows it: both sides count whole seconds.
            rpc_pb2.ControlPrune(topicID=prune.topicID, backoff=min(prune.backoff, _PRUNE_BACK_OFF_SECONDS) + 1)
            for prune in ours(control.prune)
        ],
        ihave=[
            rpc_pb2.ControlIHave(topicID=ihave.topicID, messageIDs=ihave.messageIDs[:ANNOUNCED_IDS_MAX]) for ihave in ours(control.ihave)
        ],
        iwant=[rpc_pb2.ControlIWant(messageIDs=iwant.messageIDs[:ANNOUNCED_IDS_MAX]) for iwant in control.iwant[:CONTROL_ENTRIES_MAX]],
        idontwant=[
            rpc_pb2.ControlIDontWant(messageIDs=entry.messageIDs[:ANNOUNCED_IDS_MAX]) for entry in control.idontwant[:CONTROL_ENTRIES_MAX]
        ],
    )
