"""Moves gossip and requests between simulated nodes, on links without a limit of bandwidth. `shardnet.simulator.links` adds one."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

from node.core import effects as fx
from p2p.messages import Request
from shardnet.simulator.environment import Cancel, Environment
from shardnet.simulator.exchange import Exchange
from shardnet.simulator.faults import HIDES, overstated
from shardnet.simulator.node import SimulatedNode

REQUEST_TIMEOUT_MS = 1500
"""Time after which a request fails that the network has lost, or delayed for as long."""


class Transport:
    """Delivers a message of any size after the delay that the network's model has drawn."""

    extends_requests = False
    """True if a request that makes progress can outlast its timeout. A node reads this when it starts."""

    def __init__(self, world: Environment[SimulatedNode]) -> None:
        self._world = world

    def carry(self, source: int, target: SimulatedNode, event: fx.GossipReceived, delay_ms: int) -> None:
        """Deliver one copy of a gossip message."""
        self._world.at(self._world.now_ms + delay_ms, functools.partial(target.hear, event))

    def exchange(self, source: int, target: int, request: Request, on_response: Callable[[Any], None], request_id: int | None) -> Cancel:
        """Deliver a request, and pass its response or None to `on_response`. Return a function that stops a running download.

        `request_id` is given for the core's requests.
        """
        world = self._world
        client = world.nodes[source]
        server = world.nodes[target]
        there = world.network.delay(source, target)
        back = world.network.delay(target, source)
        if there is None or back is None or there + back >= REQUEST_TIMEOUT_MS or not server.is_alive:
            client.clock.later(REQUEST_TIMEOUT_MS, on_response, None)
            return lambda: None
        sent = overstated(request) if client.peer_fault not in (None, HIDES) else request
        return self._start(Exchange(client, server, sent, on_response, world.now_ms, back), there, request_id)

    def _start(self, exchange: Exchange, delay_ms: int, request_id: int | None) -> Cancel:
        exchange.client.clock.later(delay_ms, exchange.arrive)
        return lambda: None

    def cancel(self, source: int, request_id: int) -> None:
        """Make a request of a node's core fail. Without a bandwidth, the core cancels none."""

    def on_stop(self, node: int) -> None:
        """Drop the data that waits on a node's connections. Without a bandwidth, none waits."""
