"""The loop passes queued network events to the core only while their sender is connected and not banned."""

from collections import Counter

import pytest
import trio

from node.core.effects import Admit, GossipReceived, PeerConnected, PeerDisconnected
from node.driver.inbox import INBOX_EVENTS_MAX, Inbox
from node.driver.loop import CoreLoop
from node.driver.penalties import Penalties
from node.faults import chaos
from node.faults.personas.persona import Persona
from p2p import network as net
from p2p.messages import ConsensusBatch, TransactionBatch
from p2p.topics import Topic, TopicKind
from primitives.errors import EncodingReason
from tests.waiting import HANG_TIMEOUT_SECONDS

TOPIC = Topic(TopicKind.CONSENSUS, 0)
MESSAGE = ConsensusBatch()
TRANSACTIONS = TransactionBatch((b"one", b"two"))


class Core:
    deadline_ms = None

    def __init__(self):
        self.heard, self.on_event = [], lambda event: None

    def start(self):
        return []

    def is_due(self, now):
        return False

    def handle_all(self, events, now):
        self.heard += events
        for event in events:
            self.on_event(event)
        return []


class Store:
    async def write(self, records):
        await trio.lowlevel.checkpoint()


class Network:
    """A network stub that tracks disconnected and banned peers."""

    def __init__(self):
        self.put, self.events = trio.open_memory_channel(INBOX_EVENTS_MAX)
        self.connected, self.banned = {"alice", "mallory"}, set()

    def disconnect(self, peer, cause):
        is_leaving = peer in self.connected
        self.connected.discard(peer)
        return is_leaving

    def ban(self, peer, seconds, cause):
        self.banned.add(peer)
        return True

    def is_banned(self, peer):
        return peer in self.banned

    def gossip(self, *authors):
        for author in authors:
            self.hear(author, MESSAGE)

    def hear(self, author, message):
        self.put.send_nowait(net.GossipReceived(net.PeerId(author), "topic", message, 1))


class Lagging(Persona):
    def __init__(self, *seconds):
        self.left = list(seconds)

    def lag_ms(self):
        return int(self.left.pop(0) * 1000)


class World:
    def __init__(self, persona=None):
        self.core, self.network, self.counts, self.admitted = Core(), Network(), Counter(), []
        inbox, self.penalties = Inbox(self._observe), Penalties(self.network, self._observe)
        self.loop = CoreLoop(
            self.core,
            Store(),
            self.network,
            inbox,
            self.penalties,
            {},
            {"topic": TOPIC},
            self._observe,
            self.admitted.append,
            persona=persona,
        )

    def _observe(self, name, labels, value):
        self.counts[name, labels.get("limit")] += value

    @property
    def unheard(self):
        return self.counts["limit_hits", "events_of_banned_authors"]

    async def run_until(self, event):
        """Run the loop until the core receives `event`. Return the other events that it received."""
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            async with trio.open_nursery() as nursery:
                self.core.on_event = lambda heard: nursery.cancel_scope.cancel() if heard == event else None
                nursery.start_soon(self.loop.run, lambda: None)
        return [heard for heard in self.core.heard if heard != event]


def said(author):
    return GossipReceived(author, TOPIC, MESSAGE)


async def test_queued_gossip_from_a_banned_peer_does_not_reach_the_core():
    world = World()
    world.network.gossip(*["mallory"] * 500, "alice")
    for _ in range(20):
        world.penalties.penalize("mallory", EncodingReason.MALFORMED)
    assert world.network.banned == {"mallory"}
    assert await world.run_until(said("alice")) == []
    assert world.unheard == 500


async def test_gossiped_transactions_go_to_admission_and_bypass_the_core():
    world = World()
    world.network.hear("alice", TRANSACTIONS)
    world.network.banned.add("mallory")
    world.network.hear("mallory", TRANSACTIONS)
    world.network.gossip("alice")
    assert await world.run_until(said("alice")) == []
    assert world.admitted == [Admit(TOPIC.chain, "alice", TRANSACTIONS.transactions)]
    assert world.unheard == 1


async def test_simulated_lag_delays_the_admission_of_gossiped_transactions(autojump_clock):
    world = World(Lagging(3.0, 1.0, 2.0))
    for author in ("alice", "bob"):
        world.network.hear(author, TRANSACTIONS)
    world.network.gossip("carol")
    assert await world.run_until(said("carol")) == []
    assert [admit.peer for admit in world.admitted] == ["bob"]


async def test_simulated_lag_delivers_the_gossip_with_the_shortest_delay_first(autojump_clock):
    world = World(Lagging(3.0, 1.0, 0.0, 5.0))
    world.network.gossip("alice", "bob", "carol", "dave")
    began = trio.current_time()
    assert await world.run_until(said("dave")) == [said("carol"), said("bob"), said("alice")]
    assert trio.current_time() - began == 5


async def test_gossip_delayed_by_simulated_lag_is_dropped_when_its_peer_disconnects(autojump_clock):
    world = World(Lagging(3.0, 4.0, 1.0))
    world.network.gossip("mallory", "alice")
    world.network.put.send_nowait(net.PeerDisconnected(net.PeerId("mallory")))
    world.network.put.send_nowait(net.PeerConnected(net.PeerId("mallory")))
    world.network.gossip("mallory")
    assert await world.run_until(said("alice")) == [PeerDisconnected("mallory"), PeerConnected("mallory"), said("mallory")]


@pytest.mark.parametrize(("limit", "most"), [("DELAYED_GOSSIP_MAX", 2), ("DELAYED_GOSSIP_BYTES_MAX", 2)])
async def test_queue_of_gossip_delayed_by_simulated_lag_is_bounded(autojump_clock, monkeypatch, limit, most):
    monkeypatch.setattr(chaos, limit, most)
    world = World(Lagging(3.0, 1.0, 1.0, 1.0, 2.0))
    world.network.gossip("alice", "bob", "carol", "dave")
    assert await world.run_until(said("alice")) == [said("bob")]
    assert world.counts["limit_hits", "heard_late_max"] == 2
    world.network.gossip("dave")
    assert await world.run_until(said("dave")) == [said("bob"), said("alice")]


async def test_banning_a_peer_discards_its_remaining_queued_gossip():
    world = World()
    world.network.gossip(*["mallory"] * 500, "alice")
    handle_all = world.core.handle_all

    def punishing(events, now):
        for event in events:
            if event == said("mallory"):
                world.network.banned.add("mallory")
        return handle_all(events, now)

    world.core.handle_all = punishing
    heard = await world.run_until(said("alice"))
    assert 0 < len(heard) <= 64
    assert world.unheard == 500 - len(heard)


async def test_reconnecting_does_not_revive_the_queued_gossip_of_a_dropped_peer():
    world = World()
    world.network.gossip("mallory", "mallory")
    for _ in range(6):
        world.penalties.penalize("mallory", EncodingReason.MALFORMED)
    assert world.network.connected == {"alice"}
    assert not world.network.banned
    world.network.put.send_nowait(net.PeerDisconnected(net.PeerId("mallory")))
    world.network.put.send_nowait(net.PeerConnected(net.PeerId("mallory")))
    world.network.gossip("mallory", "alice")
    assert await world.run_until(said("alice")) == [PeerDisconnected("mallory"), PeerConnected("mallory"), said("mallory")]
    assert world.unheard == 2
