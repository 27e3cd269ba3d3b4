"""The bounded queue of events from the network to the node."""

from __future__ import annotations

from collections import deque

import trio

from p2p.network import EVENT_BYTES_MAX, EVENTS_MAX, PEER_EVENTS_RESERVED, STRANGERS_EVENTS_MAX, GossipReceived, NetworkEvent, Observe


class EventQueue:
    """Queue of network events for the node. It drops new events when full, and reserves some slots for connects and disconnects."""

    def __init__(self, observe: Observe) -> None:
        self._outbox, self.events = trio.open_memory_channel[NetworkEvent](EVENTS_MAX)
        self._observe = observe
        self._sizes: deque[int] = deque()
        self._bytes = 0

    def put(self, event: NetworkEvent, *, by_stranger: bool = False) -> None:
        """Queue an event without blocking. As the queue fills, gossip from unconfigured peers (`by_stranger`) is dropped first."""
        waiting = self._outbox.statistics().current_buffer_used
        while len(self._sizes) > waiting:
            self._bytes -= self._sizes.popleft()
        size = 0
        if isinstance(event, GossipReceived):
            size = event.size_bytes
            if self._bytes + size > EVENT_BYTES_MAX:
                self._observe("p2p_limit_hits", {"limit": "event_bytes"}, 1)
                return
            if by_stranger and waiting >= STRANGERS_EVENTS_MAX:
                self._observe("p2p_limit_hits", {"limit": "strangers_events"}, 1)
                return
            if waiting >= EVENTS_MAX - PEER_EVENTS_RESERVED:
                self._observe("p2p_limit_hits", {"limit": "events"}, 1)
                return
        try:
            self._outbox.send_nowait(event)
        except trio.WouldBlock:
            self._observe("p2p_limit_hits", {"limit": "peer_events"}, 1)
            return
        except trio.BrokenResourceError:
            # The node has stopped reading and is about to stop the network.
            return
        self._sizes.append(size)
        self._bytes += size

    def close(self) -> None:
        self._outbox.close()
