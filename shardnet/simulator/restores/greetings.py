"""Plays the daemon's greeter for all simulated nodes, around the real `Restores`. Greetings arrive at once."""

from __future__ import annotations

import functools

from node.core import effects as fx
from node.core.records import RESTORE_KEY
from node.peers.restores import Restores, Standing
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.world import World

REVIEW_MS = 500
REFUSAL_MS = 10_000
KEY_CHECK_MS = (5, 400)
"""Minimum and maximum time for which a starting node withholds its votes."""


class Greetings:
    """Decides which simulated nodes are connected, and whose messages reach whom."""

    def __init__(self, world: World) -> None:
        """Take over the connections of a world whose nodes are all stopped."""
        self._world = world
        self._restores: dict[SimulatedNode, Restores] = {}
        self._links: dict[SimulatedNode, dict[SimulatedNode, bool]] = {}
        """Each running node's connected peers, and whether its core knows of them."""
        self.silent_nodes: set[SimulatedNode] = set()
        """Nodes that exchange no greetings, and listen to everybody."""
        self.refused: set[int] = set()
        """The nodes that some peer has refused as stale."""
        world.greetings = self
        self._review_all()

    def on_start(self, node: SimulatedNode) -> None:
        """Connect a node that has just started."""
        self._links[node] = {}
        if node not in self.silent_nodes:
            self._restores[node] = Restores(node.core, self._world.now_ms)
            node.core.withhold_votes()
            node.clock.later(self._world.rng.randint(*KEY_CHECK_MS), node.receive, fx.KeysChecked(are_in_use=False))
        for other in list(self._links):
            self._connect(node, other)

    def on_stop(self, node: SimulatedNode) -> None:
        for other in list(self._links.get(node, ())):
            self._disconnect(node, other)
        self._links.pop(node, None)
        self._restores.pop(node, None)

    def passes(self, source: SimulatedNode, target: SimulatedNode, message: object) -> bool:
        """Return whether gossip of `source` reaches the core of `target`."""
        if source not in self._links.get(target, ()):
            return False
        return target not in self._restores or self._restores[target].accepts(source.name, source.name, message)

    def _connect(self, one: SimulatedNode, other: SimulatedNode) -> None:
        if one is other or one not in self._links or other not in self._links or other in self._links[one]:
            return
        for node, peer in ((one, other), (other, one)):
            self._links[node][peer] = False
            if node in self._restores:
                self._restores[node].on_connected(peer.name)
                self._greet(node, peer)

    def _greet(self, node: SimulatedNode, peer: SimulatedNode) -> None:
        self._restores[node].on_hello(peer.name, self._restores[peer].hello(node.name) if peer in self._restores else None)

    def _disconnect(self, one: SimulatedNode, other: SimulatedNode) -> None:
        for node, peer in ((one, other), (other, one)):
            del self._links[node][peer]
            node.receive(fx.PeerDisconnected(peer.name))
            if node in self._restores:
                self._restores[node].on_disconnected(peer.name)

    def _review_all(self) -> None:
        for node in list(self._links):
            self._review(node)
        self._world.at(self._world.now_ms + REVIEW_MS, self._review_all)

    def _review(self, node: SimulatedNode) -> None:
        world = self._world
        restores = self._restores.get(node)
        if restores is not None and (chosen := restores.advance(world.now_ms)) is not None:
            node.store.database.write_batch([(RESTORE_KEY, chosen)], sync=True)
            restores.join(chosen)
            for peer in self._links[node]:
                if peer in self._restores:
                    self._greet(peer, node)
        for peer, is_known in list(self._links[node].items()):
            if restores is not None:
                restores.on_status(peer.name, peer.core.status())
            standing = Standing.MEMBER if restores is None else restores.standing(peer.name)
            if standing is Standing.STALE:
                self.refused.add(peer.index)
                self._disconnect(node, peer)
                world.at(world.now_ms + REFUSAL_MS, functools.partial(self._connect, node, peer))
            elif is_known != (standing is Standing.MEMBER):
                self._links[node][peer] = not is_known
                node.receive(fx.PeerDisconnected(peer.name) if is_known else fx.PeerConnected(peer.name))
