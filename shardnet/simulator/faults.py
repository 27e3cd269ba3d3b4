"""Fault profiles, the model of a lossy network, and faulty peers (docs/reference/simulator.md#fault-profiles)."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from p2p.messages import Blocks, BlocksByRange, BlocksByRoot, Request, StateOf, Status
from primitives.receipts import Bundle

HEALED_DELAY_MS = (2, 40)
"""Minimum and maximum delay of a message, in ms, once fault injection has ended."""
SLOW_FACTOR = 10
PEER_FAULTS = ("overstates", "drips", "silent", "stale")
"""Ways in which a peer slows down a node's sync without sending invalid data. If such a peer has validators, they vote honestly.

All four overstate their heights. `drips` serves one block or trie part at a time, just within the timeout. `silent` never responds.
`stale` says that it has pruned every range, and offers the same old checkpoint for ever."""
HIDES = "hides"
"""The fault of a peer that calls all beacon blocks pruned, and offers its true head as a checkpoint. It matters if it connects first."""
OVERSTATED_BLOCKS = 1_000_000
DRIP_MS = 5_000
SILENCE_MS = 6_000
"""The daemon's timeout of a request."""


@dataclass(frozen=True, slots=True)
class Faults:
    """A profile of network faults and crashes to inject. They are active for the first two thirds of a simulation."""

    loss: float = 0.0
    delay_ms: tuple[int, int] = (2, 10)
    """Minimum and maximum delay of a message, in ms. Each delay is drawn at random, so messages can arrive out of order."""
    slow: float = 0.0
    """Fraction of messages whose delay is multiplied by ten."""
    duplicates: float = 0.0
    """Fraction of gossip messages that arrive twice."""
    crashes: int = 0
    """Number of node crashes to inject. Half happen during a disk sync, and half at random times. A crash can lose unsynced writes."""
    down_ms: tuple[int, int] = (2000, 15_000)
    """Minimum and maximum time that a crashed node stays down, in ms."""
    partitions: int = 0
    """Number of times that the network temporarily splits in two."""
    cuts: int = 0
    """Number of times that a link temporarily drops all messages in one direction."""
    slow_links: int = 0
    """Number of times that a link is temporarily ten times slower in one direction."""
    skew_ms: int = 0
    """Maximum error of each node's wall clock, in either direction."""


FAULTS = {
    "none": Faults(),
    "light": Faults(loss=0.01, delay_ms=(5, 60), duplicates=0.01),
    "standard": Faults(loss=0.05, delay_ms=(10, 120), slow=0.02, duplicates=0.02, crashes=1, cuts=1, slow_links=1, skew_ms=100),
    "heavy": Faults(loss=0.15, delay_ms=(10, 200), slow=0.05, duplicates=0.05, crashes=4, partitions=2, cuts=2, slow_links=3, skew_ms=200),
    "crashing": Faults(loss=0.02, delay_ms=(2, 60), crashes=16, down_ms=(200, 2500)),
}


class NetworkModel:
    """Decides each message's delay, loss or duplication, using the simulation's single random generator."""

    def __init__(self, faults: Faults, rng: Random) -> None:
        self.faults = faults
        self._rng = rng
        self.is_healed = False
        self.island: frozenset[int] = frozenset()
        """Nodes that are currently partitioned from the others."""
        self.cut: set[tuple[int, int]] = set()
        """Links (from, to) that currently drop all messages."""
        self.slowed: set[tuple[int, int]] = set()
        """Links (from, to) that are ten times slower."""
        self.only_peer: dict[int, int] = {}
        """For each node that has just started and reaches a single peer so far, that peer."""
        self.late_votes_ms: dict[int, int] = {}
        """The additional delay of votes, by chain. Proposals still arrive in time."""
        self.stalled: set[int] = set()
        """Chains whose consensus messages are all lost."""
        self.distance_ms = 0
        """The additional delay of every message. It outlasts `heal`."""
        self.withheld: set[tuple[int, int, int]] = set()
        """Each (node, source, destination) whose node gets no bundles of that channel, even from its own executor. It outlasts `heal`."""

    def are_connected(self, one: int, other: int) -> bool:
        return self.only_peer.get(one, other) == other and self.only_peer.get(other, one) == one

    def withholds(self, node: int, message: object) -> bool:
        """Return whether a message is a bundle that must not reach a node's core."""
        return isinstance(message, Bundle) and (node, message.source, message.destination) in self.withheld

    def delays(self, source: int, target: int) -> list[int]:
        """Return the arrival delays of one gossip message, in ms. The list is empty if it is lost, and has two entries if duplicated."""
        first = self.delay(source, target)
        again = None
        if not self.is_healed and self._rng.random() < self.faults.duplicates:
            again = self.delay(source, target)
        return [delay for delay in (first, again) if delay is not None]

    def delay(self, source: int, target: int) -> int | None:
        """Return one message's delay in ms, or None if it is lost."""
        if self.only_peer and not self.are_connected(source, target):
            return None
        if self.is_healed:
            return self.distance_ms + self._draw(*HEALED_DELAY_MS)
        if (source in self.island) != (target in self.island) or (source, target) in self.cut or self._rng.random() < self.faults.loss:
            return None
        delay = self._draw(*self.faults.delay_ms)
        is_slow = (source, target) in self.slowed or self._rng.random() < self.faults.slow
        return self.distance_ms + (delay * SLOW_FACTOR if is_slow else delay)

    def is_reachable(self, source: int, target: int) -> bool:
        """Simulate message loss for one request and its response. Return True if both arrive."""
        return self.delay(source, target) is not None and self.delay(target, source) is not None

    def _draw(self, least: int, most: int) -> int:
        """Return the same value as `Random.randint`, with less call overhead, because this runs for every message."""
        count = most - least + 1
        bits = count.bit_length()
        draw = self._rng.getrandbits
        drawn = draw(bits)
        while drawn >= count:
            drawn = draw(bits)
        return least + drawn

    def heal(self) -> None:
        self.is_healed = True
        self.island = frozenset()
        self.cut.clear()
        self.slowed.clear()
        self.stalled.clear()


def overstated(message: Any) -> Any:
    """Return a `Status` message with its chain heights greatly exaggerated. Return any other message unchanged."""
    if not isinstance(message, Status):
        return message
    return replace(message, chains=tuple(replace(row, height=row.height + OVERSTATED_BLOCKS) for row in message.chains))


def hiding_response(request: Request, respond: Callable[[Request], Any], beacon: int) -> Any:
    """Return the response of a peer that pretends to have no block of the chain `beacon`."""
    if isinstance(request, BlocksByRange | BlocksByRoot) and request.chain == beacon:
        return Blocks((), ()) if isinstance(request, BlocksByRange) else None
    return respond(request)


def faulty_response(fault: str, request: Request, respond: Callable[[Request], Any]) -> tuple[Any, int]:
    """Return a faulty peer's response and its delay in ms. `respond` gives the honest response to a request."""
    if fault == "silent":
        return None, SILENCE_MS
    if fault == "stale" and isinstance(request, BlocksByRange):
        return Blocks((), ()), 0
    if fault == "drips" and isinstance(request, BlocksByRange):
        for count in (1, 2, 4, 8):  # a range must end at a block with its own finalization
            if (response := respond(replace(request, count=count))) is not None:
                return response, DRIP_MS
        return None, DRIP_MS
    if fault == "drips" and isinstance(request, StateOf):
        return respond(replace(request, parts=request.parts[:1])), DRIP_MS
    return overstated(respond(request)), 0
