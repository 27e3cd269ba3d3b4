"""Shares each simulated node's bandwidth equally between its busy connections, as TCP roughly does."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

from shardnet.simulator.environment import Environment
from shardnet.simulator.links.connection import Connection, Kind, Message

MBIT = 125_000
"""1 Mbit/s, in bytes per second."""
STEP_MS = 20
"""Interval at which connections get their shares."""
ROUNDS_MAX = 3
"""Number of times that one step divides the bandwidth that connections have left unused."""
ENVELOPE_BYTES = 250
"""Size of a message's topic, author, signature and packet headers."""


class Bandwidth(NamedTuple):
    """The rates of a node's link, in bytes per second."""

    up: int
    down: int


class Wires:
    """All connections of a network. Every byte counts against its sender's uplink and its receiver's downlink."""

    def __init__(
        self, world: Environment[Any], bandwidth_of: Callable[[int], Bandwidth], on_frame: Callable[[int, int, Message, int], None]
    ) -> None:
        """Create idle links. `on_frame` gets the sender, the receiver, the message and the size of each frame."""
        self._world = world
        self._bandwidth_of = bandwidth_of
        self._on_frame = on_frame
        self._busy: dict[tuple[int, int], Connection] = {}
        self._is_scheduled = False

    def send(self, source: int, target: int, kind: Kind, payload_bytes: int, on_sent: Callable[[], None]) -> Callable[[], None]:
        """Queue a message, and return a function that cancels it. `on_sent` is called at its last byte, and must not send at once."""
        if (source, target) not in self._busy:
            self._busy[source, target] = Connection(partial(self._on_frame, source, target))
        connection = self._busy[source, target]
        message = Message(kind, payload_bytes + ENVELOPE_BYTES, self._world.now_ms, on_sent)
        connection.add(message)
        self._schedule()
        return partial(connection.cancel, message)

    def disconnect(self, node: int) -> None:
        """Drop all messages from and to a node."""
        self._busy = {ends: connection for ends, connection in self._busy.items() if node not in ends}

    def _schedule(self) -> None:
        if self._busy and not self._is_scheduled:
            self._is_scheduled = True
            self._world.at(self._world.now_ms + STEP_MS, self._step)

    def _step(self) -> None:
        links = {node: self._bandwidth_of(node) for node in {node for ends in self._busy for node in ends}}
        up_bytes = {node: link.up * STEP_MS / 1000 for node, link in links.items()}
        down_bytes = {node: link.down * STEP_MS / 1000 for node, link in links.items()}
        for _ in range(ROUNDS_MAX):
            ready = [(source, target) for source, target in self._busy if up_bytes[source] >= 1 and down_bytes[target] >= 1]
            if not ready:
                break
            sending = Counter([source for source, _ in ready])
            receiving = Counter([target for _, target in ready])
            shares = [min(up_bytes[source] / sending[source], down_bytes[target] / receiving[target]) for source, target in ready]
            for (source, target), share in zip(ready, shares, strict=True):
                sent_bytes = self._busy[source, target].send(share)
                up_bytes[source] -= sent_bytes
                down_bytes[target] -= sent_bytes
                if self._busy[source, target].is_idle:
                    del self._busy[source, target]
        self._is_scheduled = False
        self._schedule()
