"""Moves gossip, requests and responses over links with a bandwidth, and tells the nodes what the daemon's network would tell them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from functools import partial

from node.core import effects as fx
from p2p.topics import TopicKind
from p2p.transfers import SLOW_TRANSFER_SECONDS
from shardnet.simulator.environment import Cancel, Environment
from shardnet.simulator.exchange import Exchange
from shardnet.simulator.links.connection import Kind, Message
from shardnet.simulator.links.download import Download
from shardnet.simulator.links.wires import Bandwidth, Wires
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.transport import Transport

REPORT_INTERVAL_MS = 1000
"""Minimum time between two `SlowTransfer` events of a node."""


class LimitedTransport(Transport):
    """A transport whose messages first cross `Wires`, and then take their delay. An author sends each subscriber its own copy."""

    extends_requests = True

    def __init__(self, world: Environment[SimulatedNode], bandwidth_of: Callable[[int], Bandwidth]) -> None:
        """Create the links. `bandwidth_of` returns the present rates of the node with an index."""
        super().__init__(world)
        self._wires = Wires(world, bandwidth_of, self._on_frame)
        self._downloads: defaultdict[int, list[Download]] = defaultdict(list)
        """The running requests of each node."""
        self._quiet_until_ms: defaultdict[int, int] = defaultdict(int)
        self.slowest_ms = 0
        """The longest time so far from queueing a message to sending one of its frames."""

    def carry(self, source: int, target: SimulatedNode, event: fx.GossipReceived, delay_ms: int) -> None:
        chain = event.topic.chain
        if target.is_alive and target.core.chain(chain) is not None and chain not in target.process.shards.unsubscribed:
            kind = Kind.CONSENSUS if event.topic.kind is TopicKind.CONSENSUS else Kind.GOSSIP
            deliver = partial(super().carry, source, target, event, delay_ms)
            self._wires.send(source, target.index, kind, len(event.message.encode()), deliver)

    def _start(self, exchange: Exchange, delay_ms: int, request_id: int | None) -> Cancel:
        running = self._downloads[exchange.client.index]
        download = Download(exchange, request_id, self._wires, running.remove)
        running.append(download)
        download.start(delay_ms)
        return download.stop

    def cancel(self, source: int, request_id: int) -> None:
        for download in list(self._downloads[source]):
            if download.request_id == request_id:
                download.fail()

    def on_stop(self, node: int) -> None:
        self._wires.disconnect(node)
        for download in list(self._downloads[node]):
            download.stop()

    def _on_frame(self, source: int, target: int, message: Message, size_bytes: int) -> None:
        if message.kind is Kind.EXCHANGE:
            for download in self._downloads[target]:
                if download.server.index == source:
                    download.on_progress(size_bytes)
        now_ms = self._world.now_ms
        self.slowest_ms = max(self.slowest_ms, now_ms - message.queued_ms)
        if message.is_bulk and now_ms - message.queued_ms >= 1000 * SLOW_TRANSFER_SECONDS:
            for node in (source, target):
                if now_ms >= self._quiet_until_ms[node]:
                    self._quiet_until_ms[node] = now_ms + REPORT_INTERVAL_MS
                    self._world.nodes[node].enqueue(fx.SlowTransfer())
