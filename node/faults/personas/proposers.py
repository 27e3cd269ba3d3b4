"""Misbehaving validators that propose two blocks in one view, propose late, or send proposals without the block body."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from msgspec import structs

from consensus.beacon.transition import apply_block
from node.core.effects import Build, Effect, Publish
from node.faults.personas.persona import Action, Persona, Send, publish
from node.faults.personas.second_blocks import Second
from p2p.messages import BlocksByRange, BlocksByRoot, ConsensusBatch, request_type
from primitives.blocks import BeaconBlock
from primitives.types import ZERO_ROOT
from primitives.votes import Proposal, VoteKind

SLOW_BLOCK_MS = (300, 3500)
"""(minimum, maximum) of a slow proposer's delay, in milliseconds. Some delays exceed the other nodes' proposal timeout, and some do not."""
BOTH_TO_ALL_SHARE = 0.3
"""Probability that an equivocating proposer sends both of its blocks to all nodes, rather than one block to each half."""


class EquivocatingProposer(Persona):
    """A misbehaving validator that proposes two valid blocks in one view.

    In the simulator it may send each block to a different half of the nodes. On a real network, gossip delivers both to everyone.
    """

    def alter(self, effect: Effect) -> Iterator[Action]:
        """Whenever the node builds a shard block, also build a conflicting one that has no user transactions."""
        if isinstance(effect, Build) and effect.is_sealed:
            yield self._seconds.build(replace(effect, context=structs.replace(effect.context, timestamp=0), candidates=()), effect)
        else:
            yield from super().alter(effect)

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        seconds = [second for one in batch.proposals if (second := self._second(one)) is not None]
        if not seconds:
            yield honest
            return
        some, others = (frozenset[int](), frozenset[int]()) if self._chance.random() < BOTH_TO_ALL_SHARE else self.halves()
        votes = tuple(second.vote for second in seconds)
        yield Send(honest, withheld=some)
        yield Send(replace(honest, message=ConsensusBatch(proposals=tuple(seconds), votes=votes)), withheld=others)

    def _second(self, proposal: Proposal) -> Proposal | None:
        """Return a conflicting proposal for the same view, so that this node can equivocate. Return None if there is none."""
        if not proposal.block or not self.is_own(proposal.vote):
            return None
        is_beacon = proposal.vote.instance.chain == self._genesis.parameters.beacon
        second = self._bare(proposal) if is_beacon else self._seconds.find(proposal)
        if second is None or second.root == proposal.vote.root:
            return None
        return Proposal(second.block, second.parent, self.vote(proposal.vote, VoteKind.NOTARIZE, second.root))

    def _bare(self, proposal: Proposal) -> Second | None:
        """Build a rival to a proposed beacon block by leaving out its crosslinks and slashing evidence."""
        block = BeaconBlock.decode(proposal.block)
        parent = self._core.beacon.tree.get(block.parent_root)
        if parent is None or parent.outcome is None:
            return None
        bare = replace(block, crosslinks=(), evidence=(), timestamp=parent.outcome.timestamp, state_root=ZERO_ROOT)
        bare = replace(bare, state_root=apply_block(parent.outcome, bare, self._genesis.parameters).hash_tree_root())
        return Second(bare.encode(), bare.hash_tree_root(), proposal.parent)


class BlockWithholder(Persona):
    """A misbehaving validator that proposes blocks but withholds their bodies, even when peers request them."""

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        bare = replace(batch, proposals=tuple(replace(one, block=b"") if self.is_own(one.vote) else one for one in batch.proposals))
        if bare != batch and self.leaks():
            some, others = self.halves()
            yield Send(honest, withheld=some)
            yield Send(replace(honest, message=bare), withheld=others)
        else:
            yield from publish(honest.topic, bare)

    def answer(self, request: bytes, honest: bytes) -> bytes:
        return b"" if request_type(request) in (BlocksByRange, BlocksByRoot) else honest


class SlowProposer(Persona):
    """A misbehaving validator that delays its proposals, so that they arrive just before or after the other nodes time out."""

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        is_late = any(self.is_own(proposal.vote) for proposal in batch.proposals)
        yield Send(honest, self._chance.randint(*SLOW_BLOCK_MS)) if is_late else honest
