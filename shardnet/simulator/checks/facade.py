"""All checks of a world behind one object, and what they found."""

from __future__ import annotations

from collections.abc import Iterable

from node.core import effects as fx
from p2p.messages import ConsensusBatch
from primitives.errors import Reason
from shardnet.simulator.checks.agreement import Agreement
from shardnet.simulator.checks.conduct import Conduct
from shardnet.simulator.checks.progress import Progress
from shardnet.simulator.checks.value import Value
from shardnet.simulator.node import SimulatedNode

VIOLATIONS_MAX = 20
"""Remembered of one run; the first is what matters."""


class Checks:
    """Looks at honest nodes only: what a persona believes is nobody's promise."""

    def __init__(self, personas: frozenset[int] = frozenset()) -> None:
        self.violations: list[str] = []
        self.personas = personas
        self.now_ms = 0
        self.tampered: set[int] = set()
        """Nodes whose numbers a script has made wrong: that they do not add up is no violation."""
        self.corrupted: set[int] = set()
        """Shards with a committee that a script has made too bad to agree: nothing is promised of their blocks."""
        self.value = Value(self.report)
        self.agreement = Agreement(self.report, self.value, self.corrupted)
        self.conduct = Conduct(self.report, personas)
        self.progress = Progress(self.report, self.corrupted)

    def report(self, what: str) -> None:
        """Something that must hold does not."""
        if len(self.violations) < VIOLATIONS_MAX and all(not known.endswith(what) for known in self.violations):
            self.violations.append(f"{self.now_ms / 1000:.3f} s: {what}")

    def after_turn(self, node: SimulatedNode, now_ms: int) -> None:
        """A node has carried out the effects of a turn."""
        self.now_ms = now_ms
        if node.index in self.personas:
            return
        if node.core.context.imbalance and node.index not in self.tampered:
            self.report(f"node {node.index}: {node.core.context.imbalance}")
        if self.agreement.after_turn(node):
            self.conduct.after_final(node)
        self.conduct.after_turn(node)
        self.progress.after_turn(node)

    def after_restart(self, node: SimulatedNode, now_ms: int) -> None:
        """A node runs again."""
        self.now_ms = now_ms
        if node.index not in self.personas:
            self.agreement.after_restart(node)
            self.conduct.after_restart(node)

    def on_release(self, node: SimulatedNode, shard: int) -> None:
        """A node has given a shard up; should it take it up again, it begins anew."""
        self.agreement.on_release(node, shard)

    def after_events(self, node: SimulatedNode, events: Iterable[fx.Event]) -> None:
        """A node's core has handled events; what that leads to is not on disk yet."""
        if not self.personas or node.index in self.personas:
            return
        for event in events:
            if isinstance(event, fx.GossipReceived) and isinstance(event.message, ConsensusBatch):
                self.conduct.on_votes(node, event.peer, event.topic.chain, event.message)

    def on_penalty(self, node: int, peer: str, reason: Reason, now_ms: int) -> None:
        """A node finds a peer guilty."""
        self.now_ms = now_ms
        if node not in self.personas:
            self.conduct.on_penalty(node, peer, reason)

    def heal(self, nodes: Iterable[SimulatedNode]) -> None:
        """The faults have ended."""
        self.progress.heal(node for node in nodes if node.index not in self.personas)

    @property
    def blocks(self) -> dict[tuple[int, int], bytes]:
        """Final block by (chain, height)."""
        return self.agreement.blocks

    @property
    def voided(self) -> set[bytes]:
        """Shard blocks that were final and that a forced close undid."""
        return self.agreement.voided
