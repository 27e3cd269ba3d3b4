"""The single object through which a simulation runs all its checks and collects violations."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from node.core import effects as fx
from node.driver.pruning import Step
from p2p.messages import ConsensusBatch
from primitives.errors import Reason
from shardnet.simulator.checks.agreement import Agreement
from shardnet.simulator.checks.conduct import Conduct
from shardnet.simulator.checks.history import History
from shardnet.simulator.checks.progress import Progress
from shardnet.simulator.checks.repeats import Repeats
from shardnet.simulator.checks.value import Value
from shardnet.simulator.checks.versions import Versions
from shardnet.simulator.node import SimulatedNode

VIOLATIONS_MAX = 20
"""Maximum number of invariant violations recorded per simulation. Later ones are dropped, since the first matters most."""


class Checks:
    """Runs all invariant checks and collects violations. Misbehaving nodes are not checked."""

    def __init__(self, personas: frozenset[int] = frozenset()) -> None:
        self.violations: list[str] = []
        self.personas = personas
        self.now_ms = 0
        self.tampered: set[int] = set()
        """Nodes whose balances a test has falsified on purpose. A supply mismatch on them is no violation."""
        self.corrupted: set[int] = set()
        """Shards whose committee a test has corrupted (a third or more). Forks, stalls and misordered receipts there are tolerated."""
        self.value = Value(self.report)
        self.versions = Versions(self.report, personas, self.corrupted)
        self.agreement = Agreement(self.report, self.value, self.versions, self.corrupted)
        self.conduct = Conduct(self.report, personas)
        self.progress = Progress(self.report, self.corrupted)
        self.history = History(self.report)
        self.repeats: Repeats | None = None
        """Only a network with low limits sets this check."""

    def report(self, what: str) -> None:
        """Record a violation with the current simulated time, unless it is a duplicate."""
        if len(self.violations) < VIOLATIONS_MAX and all(not known.endswith(what) for known in self.violations):
            self.violations.append(f"{self.now_ms / 1000:.3f} s: {what}")

    def after_turn(self, node: SimulatedNode, now_ms: int) -> None:
        """Run the checks after a node has handled a batch of events and applied the resulting effects."""
        self.now_ms = now_ms
        if node.index in self.personas:
            return
        if node.core.context.imbalance and node.index not in self.tampered:
            self.report(f"node {node.index}: {node.core.context.imbalance}")
        self.versions.after_turn(node)
        if self.agreement.after_turn(node):
            self.conduct.after_final(node)
            self.history.after_final(node)
        self.conduct.after_turn(node)
        self.progress.after_turn(node)

    def after_restart(self, node: SimulatedNode, now_ms: int) -> None:
        """Run the checks after a node has started or restarted."""
        self.now_ms = now_ms
        if node.index not in self.personas:
            self.agreement.after_restart(node)
            self.conduct.after_restart(node)
            if self.repeats is not None:
                self.repeats.after_restart(node.index)

    def after_pruning(self, node: SimulatedNode, step: Step, now_ms: int) -> None:
        """Run the checks after a node has completed one pruning step."""
        self.now_ms = now_ms
        if node.index not in self.personas:
            self.history.after_step(node, step)

    def on_release(self, node: SimulatedNode, shard: int) -> None:
        """Record that a node stopped hosting a shard. If it hosts the shard again, its blocks are checked again from the start."""
        self.agreement.on_release(node, shard)

    def after_events(self, node: SimulatedNode, events: Sequence[fx.Event]) -> None:
        """Record the votes and data that a node just received, to detect equivocation and repeats. Called before it writes to disk."""
        if self.repeats is not None and node.index not in self.personas:
            self.repeats.after_events(node.index, events)
        if not self.personas or node.index in self.personas:
            return
        for event in events:
            if isinstance(event, fx.GossipReceived) and isinstance(event.message, ConsensusBatch):
                self.conduct.on_votes(node, event.peer, event.topic.chain, event.message)

    def on_penalty(self, node: int, peer: str, reason: Reason, now_ms: int) -> None:
        """Report a violation if an honest node blames an honest peer."""
        self.now_ms = now_ms
        if node not in self.personas:
            self.conduct.on_penalty(node, peer, reason)

    def heal(self, nodes: Iterable[SimulatedNode]) -> None:
        """Start the liveness checks, because the faults have ended."""
        self.progress.heal(node for node in nodes if node.index not in self.personas)

    @property
    def blocks(self) -> dict[tuple[int, int], bytes]:
        return self.agreement.blocks

    @property
    def voided(self) -> set[bytes]:
        """Roots of finalized shard blocks that were later reverted. This happens when the beacon chain replaces a committee by force."""
        return self.agreement.voided
