"""Accountability checks: no honest node is penalized or slashed, and equivocation seen by an honest node is eventually slashed."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from consensus.beacon.state import SeatedState
from consensus.evidence import contradicts
from consensus.simplex import Simplex
from p2p.messages import ConsensusBatch
from primitives.errors import Fault, Reason
from primitives.votes import Instance, Vote, VoteKind
from shardnet.simulator.node import SimulatedNode


class Conduct:
    """Checks that penalties and slashing hit only misbehaving validators, and miss no equivocation."""

    def __init__(self, report: Callable[[str], None], personas: frozenset[int]) -> None:
        self._report = report
        self._personas = personas
        self._names = {f"node-{index}" for index in personas}
        self._votes: dict[int, dict[tuple[Instance, int, int], list[Vote]]] = {}
        """For each node, the votes that it has received from misbehaving validators since it last started."""
        self._caught: dict[int, set[int]] = {}
        """For each node, the validators that it has caught double-voting, while the evidence is not yet on its disk."""
        self._heights: dict[int, int] = {}
        """The highest final beacon block that each node has ever had."""
        self._sent: dict[int, dict[tuple[Instance, int, int], list[Vote]]] = {}
        """For each watched node, the votes that it has sent."""
        self._lost: dict[Vote, Sequence[SimulatedNode]] = {}
        """The finalize votes that watched nodes have lost with their stores, each with the other nodes."""
        self.guilty: set[int] = set()
        """Validators that an honest node has caught double-voting, with the evidence saved to disk. They must get slashed."""

    def watch(self, node: SimulatedNode) -> None:
        """Compare all further votes of an honest node with each other, also those that no peer would notice."""
        if node.index not in self._personas:
            self._sent.setdefault(node.index, {})

    def on_lost_votes(self, node: SimulatedNode, others: Sequence[SimulatedNode]) -> None:
        """Record that a node's store was replaced."""
        for votes in self._sent.get(node.index, {}).values():
            self._lost.update({vote: others for vote in votes if vote.kind == VoteKind.FINALIZE})

    def _is_unknowable(self, earlier: Vote) -> bool:
        """Return whether a vote is a lost finalize vote of a view that no other node has seen end. Its node must then skip that view."""
        if earlier not in self._lost:
            return False
        chains = [other.core.chain(earlier.instance.chain) for other in self._lost[earlier] if other.boot]
        reached = [(chain.instance.epoch, chain.engine.view) for chain in chains if chain is not None]
        return all(position <= (earlier.instance.epoch, earlier.view) for position in reached)

    def on_sent(self, node: int, batch: ConsensusBatch) -> None:
        """Report a violation if a watched node contradicts a vote that it has sent before."""
        if node not in self._sent:
            return
        for vote in (*batch.votes, *(proposal.vote for proposal in batch.proposals)):
            earlier = self._sent[node].setdefault((vote.instance, vote.view, vote.validator), [])
            if vote in earlier:
                continue
            if any(contradicts(vote, other) and not self._is_unknowable(other) for other in earlier):
                self._report(f"node {node} votes twice in view {vote.view} of chain {vote.instance.chain}")
            earlier.append(vote)

    def on_penalty(self, node: int, peer: str, reason: Reason) -> None:
        """Report a violation if a node blames an honest peer."""
        if reason.fault is Fault.PEER and peer not in self._names:
            self._report(f"node {node} finds {peer} guilty of {reason.code}")

    def on_votes(self, node: SimulatedNode, peer: str, number: int, batch: ConsensusBatch) -> None:
        """Record the votes that a node received from a misbehaving peer, in order to detect double votes."""
        if peer not in self._names:
            return
        chain = node.core.chain(number)
        if chain is None or chain.engine.ended:
            return
        held = self._votes.setdefault(node.index, {})
        for vote in batch.votes:
            if vote.validator not in self._personas or peer != f"node-{vote.validator}" or vote.instance != chain.instance:
                continue
            assert isinstance(chain.engine, Simplex), "simulated nodes have peers"
            if not chain.engine._state.vote_floor <= vote.view <= chain.engine.view:
                continue
            votes = held.setdefault((vote.instance, vote.view, vote.validator), [])
            if any(contradicts(vote, other) for other in votes):
                self._caught.setdefault(node.index, set()).add(vote.validator)
            votes.append(vote)

    def after_turn(self, node: SimulatedNode) -> None:
        """Record the validators that a node has caught voting twice. Call this after the node has saved its evidence."""
        if caught := self._caught.pop(node.index, None):
            self.guilty |= caught

    def after_restart(self, node: SimulatedNode) -> None:
        """Clear the checker's record of the votes that a restarted node had received, because the node has lost them too."""
        self._votes.pop(node.index, None)
        self._caught.pop(node.index, None)

    def after_final(self, node: SimulatedNode) -> None:
        """Check a node's final beacon state: no honest validator is slashed, and the node has each shard it is listed as ready for."""
        state = node.core.beacon.final_state
        for index, record in enumerate(state.validators):
            if record.slashed_at and index not in self._personas:
                self._report(f"validator {index}, which keeps the rules, is slashed at beacon height {record.slashed_at}")

        # A node that has lost its store replays old states, which list it for shards that it has since left.
        if isinstance(state, SeatedState) and state.height > self._heights.get(node.index, 0):
            self._heights[node.index] = state.height
            for shard, known in enumerate(state.successions):
                if shard not in node.disks and any(index in known.ready for index in node.core.context.local):
                    self._report(f"node {node.index} is recorded as ready for shard {shard}, whose state it does not have")

    def unslashed(self, node: SimulatedNode) -> set[int]:
        """Return the guilty validators that are not yet slashed in a node's final state."""
        state = node.core.beacon.final_state
        return {index for index in self.guilty if not state.validators[index].slashed_at}
