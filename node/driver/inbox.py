"""The queue through which all parts of a node reach the core's loop."""

from __future__ import annotations

from contextlib import suppress

import trio

from node.core.effects import Effect, Event, GossipReceived
from p2p.messages import ConsensusBatch
from p2p.network import Observe
from p2p.topics import Topic, TopicKind
from primitives.votes import Certificate

INBOX_EVENTS_MAX = 2048
"""Capacity of the core's event inbox. While it is full, senders wait, or drop the event if they cannot."""


class Inbox:
    """The events that the core has yet to handle, and the effects that its loop has yet to perform."""

    def __init__(self, observe: Observe) -> None:
        self._observe = observe
        self._send, self._receive = trio.open_memory_channel[Event | None](INBOX_EVENTS_MAX)
        self._effects: list[Effect] = []

    # For senders

    async def tell(self, event: Event) -> None:
        """Queue an event for the core, waiting if the inbox is full."""
        await self._send.send(event)

    def tell_nowait(self, event: Event) -> None:
        """Queue an event for the core. Raise `trio.WouldBlock` if the inbox is full."""
        self._send.send_nowait(event)

    def offer(self, event: Event) -> None:
        """Queue an event for the core. If the inbox is full, drop the event and count the drop."""
        try:
            self.tell_nowait(event)
        except trio.WouldBlock:
            self._observe("limit_hits", {"limit": "inbox_events_max"}, 1)

    def hear(self, peer: str, certificate: Certificate) -> None:
        """Offer a certificate that a peer sent directly, as if it were gossip."""
        topic = Topic(TopicKind.CONSENSUS, certificate.instance.chain)
        self.offer(GossipReceived(peer, topic, ConsensusBatch(certificates=(certificate,))))

    def perform_soon(self, effects: list[Effect]) -> None:
        """Queue effects for the loop's next iteration. Code that calls the core directly must pass the resulting effects here."""
        self._effects.extend(effects)
        with suppress(trio.WouldBlock):  # A full inbox triggers a turn anyway.
            self._send.send_nowait(None)

    # For the loop

    @property
    def event_count(self) -> int:
        return self._receive.statistics().current_buffer_used

    @property
    def has_effects(self) -> bool:
        return bool(self._effects)

    async def receive(self) -> Event | None:
        """Wait for the next event and return it. None only wakes the loop."""
        return await self._receive.receive()

    def receive_nowait(self) -> Event | None:
        """Return the next event, or None for a wake-up. Raise `trio.WouldBlock` if the inbox is empty."""
        return self._receive.receive_nowait()

    def take_effects(self) -> list[Effect]:
        """Remove and return the queued effects."""
        effects = self._effects
        self._effects = []
        return effects

    def clear(self) -> None:
        """Discard all queued events and effects."""
        for _ in range(self.event_count):
            self.receive_nowait()
        self._effects = []
