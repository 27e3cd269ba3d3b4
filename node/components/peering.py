"""Creates the parts of a node that connect it to its peers."""

from __future__ import annotations

import functools
import logging
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import trio

from node import wiring
from node.components.base import Base
from node.driver.penalties import Penalties
from node.executors.executor import Executor
from node.executors.link import ExecutorLink
from node.faults.personas.persona import Persona
from node.monitoring.metrics import NodeMetrics
from node.open_files import scale_connections
from node.peers.addresses import AddressBook
from node.peers.greeter import Greeter
from node.peers.key_check import KeyCheck
from node.peers.serving import Server
from p2p.adapter.host import Network
from p2p.adapter.session import Handlers
from p2p.limits import GOSSIP_LIMITS
from p2p.messages import decode_gossip
from p2p.network import CONNECTIONS_MAX, NetworkSettings, PeerAddress, PeerId
from p2p.node_key import check_peer_id
from primitives.genesis import Genesis
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger("shardnet.node")


@dataclass(frozen=True, slots=True)
class Peering:
    """A node's network, and the parts that decide which peers and topics it has."""

    network: Network
    penalties: Penalties
    subscriptions: ChainSubscriptions
    book: AddressBook
    greeter: Greeter
    connected: trio.CancelScope
    """Cancelling it closes the network, while the rest of the node goes on."""

    async def run_network(self, server: Server, persona: Persona | None, *, task_status: Any) -> None:
        """Run the network until `connected` is cancelled. `server` handles the requests that the greeter allows."""

        async def respond(peer: PeerId, payload: bytes) -> bytes:
            if not self.greeter.may_serve(peer, payload):
                return b""
            honest = await server.answer(peer, payload)
            return honest if persona is None else persona.answer(payload, honest)

        handlers = Handlers(respond, report=self.penalties.penalize, greeting=self.greeter.answer, screen=self.greeter.screen)
        with self.connected:
            await self.network.run(handlers, task_status=task_status)


def create_peering(base: Base) -> Peering:
    """Create the network without opening its port, and give the configured peers to it and to the core."""
    config = base.config
    core = base.core
    observe = base.metrics.observe
    network = Network(config.node_key, config.listen_host, config.p2p_port, observe, _network_settings())
    base.metrics.peers = lambda: len(network.peers())
    subscriptions = ChainSubscriptions(network, base.identity.genesis, base.links, base.metrics)
    kept = [PeerAddress(peer.host, peer.port, PeerId(peer.peer_id)) for peer in config.peers]
    network.keep(kept)
    # `KeyCheck` reads this when it is created.
    core.context.expected_peers = frozenset(peer.peer_id for peer in config.peers) - {network.peer_id}
    connected = trio.CancelScope()
    keys = KeyCheck(core, network, base.inbox.tell, connected.cancel)
    return Peering(
        network=network,
        penalties=Penalties(network, observe),
        subscriptions=subscriptions,
        book=AddressBook(network, kept, check_peer_id),
        greeter=Greeter(core, network, base.store, keys, base.inbox.tell, observe),
        connected=connected,
    )


class ChainSubscriptions:
    """Updates the gossip subscriptions and the executor metrics when the node starts or stops hosting a shard."""

    def __init__(self, network: Network, genesis: Genesis, links: Mapping[int, Executor], metrics: NodeMetrics) -> None:
        self._network = network
        self._genesis = genesis
        self._links = links
        self._metrics = metrics
        self._subscribed: frozenset[int] = frozenset()
        for chain in (*links, genesis.parameters.beacon):
            self.host(chain)

    def set(self, chain: int, is_on: bool) -> None:
        """Subscribe to a chain's topics, or unsubscribe. Do nothing if that is already done."""
        if is_on == (chain in self._subscribed):
            return
        self._subscribed ^= {chain}
        for name, topic in wiring.topics_of_chains(self._genesis, (chain,)).items():
            if is_on:
                self._network.subscribe(name, GOSSIP_LIMITS[topic.kind], functools.partial(decode_gossip, topic.kind))
            else:
                self._network.unsubscribe(name)

    def host(self, chain: int) -> None:
        self.set(chain, True)
        self._measure()

    async def release(self, shard: int) -> None:
        self.set(shard, False)
        self._measure()

    def _measure(self) -> None:
        self._metrics.usage.executors = {shard: link for shard, link in self._links.items() if isinstance(link, ExecutorLink)}
        self._metrics.usage.hosted = dict(self._links)


def _network_settings() -> NetworkSettings:
    """Return the p2p settings. The maximum number of peers is lowered if the process may not open enough files."""
    connections = scale_connections(CONNECTIONS_MAX)
    if connections < CONNECTIONS_MAX:
        _LOG.warning(LogEvent("open_files_low", peers_max=connections, remedy="raise the hard limit to 1024 (ulimit -Hn)"))
    return NetworkSettings(connections_max=connections)
