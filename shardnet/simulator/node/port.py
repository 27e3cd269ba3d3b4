"""A simulated node's end of the network."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from node.core import effects as fx
from node.faults.personas.persona import Send
from p2p.messages import ConsensusBatch, Finality, Request, decode_gossip, decode_request
from p2p.topics import Topic, TopicKind
from primitives.errors import Reason
from shardnet.simulator.environment import Environment
from shardnet.simulator.node.clock import NodeClock
from shardnet.simulator.overload import Load
from shardnet.simulator.runtime import Wait

LOOP_MS = 20
"""Interval in ms at which a simulated node processes its queued network messages. Like the real node, it handles them in batches."""


def name_of(index: int) -> str:
    """Return the peer id of the node with this index."""
    return f"node-{index}"


def _index_of(peer: str) -> int:
    return int(peer.removeprefix("node-"))


class Inbox:
    """Collects network events, and passes them to `handle` as a batch every `LOOP_MS`."""

    def __init__(self, clock: NodeClock, load: Load, handle: Callable[[list[fx.Event]], None]) -> None:
        self._clock = clock
        self._load = load
        self._handle = handle
        self._events: list[fx.Event] = []

    def add(self, event: fx.Event) -> None:
        if not self._events:
            loop_ms = self._load.scaled_ms(LOOP_MS)
            self._clock.later(loop_ms - self._clock.now_ms % loop_ms, self._drain)
        self._events.append(event)

    def _drain(self) -> None:
        events = self._events
        self._events = []
        self._handle(events)


class Port:
    """Sends one node's messages and requests into the simulated network."""

    def __init__(self, world: Environment[Any], index: int) -> None:
        self._world = world
        self._index = index
        self._name = name_of(index)

    def gossip(self, send: Send) -> None:
        """Publish a message to all nodes, except those from which a misbehaving node withholds it."""
        topic = send.publish.topic
        message = send.publish.message
        if not self._world.uses_stand_in:
            message = decode_gossip(topic.kind, message.encode())
        targets = [node.index for node in self._world.nodes if node.index not in send.withheld] if send.withheld else None
        self._world.gossip(self._index, fx.GossipReceived(self._name, topic, message), targets, send.delay_ms)

    def notify(self, peer: str, message: Finality) -> None:
        """Send a certificate to one peer, which receives it like gossip."""
        batch = ConsensusBatch(certificates=(message.certificate,))
        topic = Topic(TopicKind.CONSENSUS, message.certificate.instance.chain)
        self._world.gossip(self._index, fx.GossipReceived(self._name, topic, batch), {_index_of(peer)})

    def send_request(self, request_id: int, peer: str, request: Request) -> None:
        """Send a request of the core. The response arrives as an event."""
        self._world.send_request(self._index, _index_of(peer), request_id, request)

    def cancel_request(self, request_id: int) -> None:
        self._world.cancel_request(self._index, request_id)

    async def request(self, peer: str, payload: bytes, timeout_seconds: float) -> bytes:
        """Send an encoded request, and return the encoded response. Return empty bytes after the network's own timeout."""
        target = _index_of(peer)
        request = decode_request(payload)
        with ExitStack() as on_exit:
            response = await Wait(lambda resume: on_exit.callback(self._world.exchange(self._index, target, request, resume)))
        return b"" if response is None else bytes(response.encode())

    def penalize(self, peer: str, reason: Reason) -> None:
        self._world.checks.on_penalty(self._index, peer, reason, self._world.now_ms)
