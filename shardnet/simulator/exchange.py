"""One request between two simulated nodes, from its arrival at the server to the client's response or timeout."""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from p2p.messages import Request
from shardnet.simulator.faults import HIDES, SILENCE_MS, faulty_response, hiding_response
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.overload import EXECUTOR_FREEZE


@dataclass(slots=True, eq=False)
class Exchange:
    """A request that the network delivers in both directions. It times out if overloaded nodes delay it beyond `SILENCE_MS`."""

    client: SimulatedNode
    server: SimulatedNode
    request: Request
    on_response: Callable[[Any], None]
    sent_ms: int
    back_ms: int
    """The network's delay of the response."""

    def arrive(self) -> None:
        """Queue the request at the server. A request for a shard's data also waits for the server's executors."""
        wait_ms = self.server.load.queue_message()
        chain = getattr(self.request, "chain", getattr(self.request, "source", None))
        if wait_ms is not None and chain in self.server.process.shards.links:
            wait_ms = max(wait_ms, self.server.load.left_ms(EXECUTOR_FREEZE))
        self._after(wait_ms, self._serve)

    def _serve(self) -> None:
        server = self.server
        respond = functools.partial(server.respond, self.client.name)
        response = None
        delay_ms = 0
        if server.is_alive and server.peer_fault == HIDES:
            response = hiding_response(self.request, respond, server.core.beacon.number)
        elif server.is_alive and server.peer_fault:
            response, delay_ms = faulty_response(server.peer_fault, self.request, respond)
        elif server.is_alive:
            response = respond(self.request)
        self._send_back(response, delay_ms)

    def _send_back(self, response: Any, delay_ms: int) -> None:
        self.client.clock.later(self.back_ms + delay_ms, self._receive, response)

    def _receive(self, response: Any) -> None:
        # A client that was frozen beyond the deadline sees the timeout first.
        is_late = self.client.load.thawed_ms > self._deadline_ms()
        self._after(self.client.load.queue_message(), functools.partial(self.on_response, None if is_late else response))

    def _after(self, wait_ms: int | None, action: Callable[[], None]) -> None:
        """Run `action` after `wait_ms`. Time out instead if that is too late, or if the message was dropped (None)."""
        if wait_ms == 0:
            action()
        elif wait_ms is None or wait_ms > self._left_ms():
            self.client.clock.later(max(0, self._left_ms()), self.on_response, None)
        else:
            self.client.clock.later(wait_ms, action)

    def _left_ms(self) -> int:
        return self._deadline_ms() - self.client.world.now_ms

    def _deadline_ms(self) -> int:
        return self.sent_ms + SILENCE_MS
