"""Misbehaving validators that propose a bad block instead of the honest one. They vote only for the bad one, to avoid slashing."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterator
from dataclasses import replace

from msgspec import structs

from node.core.chains.tree import Status
from node.core.core import Core
from node.core.effects import Build, Effect, Publish
from node.core.records import certificate_key
from node.faults.personas.persona import Action, Persona, RandomSource, publish
from p2p.messages import ConsensusBatch
from primitives.blocks import BeaconBlock, ShardBlock
from primitives.hashing import sha256
from primitives.headers import ShardHeader
from primitives.types import Root
from primitives.votes import Certificate, Instance, Proposal, Vote, VoteKind

SUBSTITUTES_MAX = 2048
"""Maximum number of its own bad proposals that a misbehaving validator remembers. It needs them to vote for the blocks that it sent."""
INSTANCES_MAX = 128
"""Maximum number of committees for which a misbehaving validator tracks its own votes, to avoid voting twice in a view."""


class Substitute(Persona):
    """Base class for misbehaving validators that propose and vote for a bad block in place of the honest one."""

    def __init__(self, core: Core, chance: RandomSource, *, can_choose: bool = False) -> None:
        super().__init__(core, chance, can_choose=can_choose)
        self._roots: OrderedDict[tuple[Instance, int], Root | None] = OrderedDict()
        """Maps (consensus instance, view) to the root of the bad block that this validator proposed, or to None if it sent nothing."""
        self._before: OrderedDict[Instance, int] = OrderedDict()
        """Maps each consensus instance to the last view that this validator may have forgotten, through a restart or cache eviction.

        The validator may have voted for a bad block in a forgotten view. To avoid a double vote, it casts no notarize vote in such a view.
        """

    def substitute(self, proposal: Proposal) -> Proposal | None:
        """Return the proposal to send instead of this node's honest one, or None to send nothing."""
        raise NotImplementedError

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        proposals = tuple(filter(None, map(self._propose, batch.proposals)))
        newest: dict[Instance, int] = {}
        for vote in filter(self.is_own, batch.votes):
            newest[vote.instance] = max(vote.view, newest.get(vote.instance, 0))
        for instance, view in newest.items():
            self._before.setdefault(instance, view)
            self._before.move_to_end(instance)
        while len(self._before) > INSTANCES_MAX:
            self._before.popitem(last=False)
        votes = tuple(filter(None, map(self._cast, batch.votes)))
        yield from publish(honest.topic, replace(batch, proposals=proposals, votes=votes))

    def _propose(self, honest: Proposal) -> Proposal | None:
        is_again = honest.parent.root == honest.vote.root
        if not self.is_own(honest.vote) or is_again:
            return honest
        changed = self.substitute(honest)
        self._roots[honest.vote.instance, honest.vote.view] = None if changed is None else Root(changed.vote.root)
        if len(self._roots) > SUBSTITUTES_MAX:
            (instance, view), _ = self._roots.popitem(last=False)
            self._before[instance] = max(view, self._before.get(instance, 0))
        return changed

    def _cast(self, vote: Vote) -> Vote | None:
        """Rewrite an outgoing vote so that it supports the bad block, not the honest one. Return None to withhold the vote."""
        if vote.kind != VoteKind.NOTARIZE or not self.is_own(vote):
            return vote
        if (place := (vote.instance, vote.view)) in self._roots:
            root = self._roots[place]
            return None if root is None else self.vote(vote, VoteKind.NOTARIZE, root)
        return vote if vote.view > self._before[vote.instance] else None


class InvalidRootProposer(Substitute):
    """A misbehaving validator that proposes blocks with a wrong state root."""

    def substitute(self, proposal: Proposal) -> Proposal | None:
        """Return a copy of the proposal whose block has a wrong state root, or None if the proposal carries no block body."""
        if not proposal.block:  # sending the proposal unchanged would make peers fetch the honest block
            return None
        wrong = sha256(b"wrong")
        if proposal.vote.instance.chain == self._genesis.parameters.beacon:
            beacon_block = replace(BeaconBlock.decode(proposal.block), state_root=wrong)
            data = beacon_block.encode()
            root = beacon_block.hash_tree_root()
        else:
            block = ShardBlock.decode(proposal.block)
            header = replace(ShardHeader.decode(block.header), state_root=wrong)
            data = replace(block, header=header.encode()).encode()
            root = header.hash()
        return Proposal(data, proposal.parent, self.vote(proposal.vote, VoteKind.NOTARIZE, root))


class ForkBuilder(Substitute):
    """A misbehaving validator that tries to fork a shard. It ignores the head block and proposes a sibling of it."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        if isinstance(effect, Build) and effect.is_sealed and (base := self._grandparent(effect)) is not None:
            context = structs.replace(effect.context, available={})
            yield self._seconds.build(replace(effect, parent=base.root, context=context, candidates=()), effect, base)
        else:
            yield from super().alter(effect)

    def _grandparent(self, honest: Build) -> Certificate | None:
        """Return the current committee's certificate for the grandparent of the block that `honest` builds, or None if we have none."""
        chain = self._core.shards[honest.shard]
        parent = chain.tree.get(honest.parent)
        if parent is None:
            return None
        below = chain.tree.get(parent.info.parent)
        if below is not None:
            held = chain.engine.certificates(below.info.view, below.info.view) if below.status is Status.VALID else ()
        else:  # The parent is final, and the engine has pruned the blocks below it.
            stored = self._core.context.read(certificate_key(honest.shard, parent.info.height - 1)) if parent.info.height else None
            held = () if stored is None else (Certificate.decode(stored),)
        return next((one for one in held if (one.instance, one.root) == (chain.instance, parent.info.parent)), None)

    def substitute(self, proposal: Proposal) -> Proposal | None:
        """Return a proposal for a block that conflicts with the honest one. If no such block was built, return `proposal`."""
        fork = self._seconds.find(proposal)
        if fork is None:
            return proposal
        return Proposal(fork.block, fork.parent, self.vote(proposal.vote, VoteKind.NOTARIZE, fork.root))
