"""Personas that propose another block in place of their honest one, and vote for it consistently, so that nothing can be proven."""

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
"""Own proposals whose substitute is remembered, so that later votes match it."""
INSTANCES_MAX = 128
"""Instances for which the persona remembers where it began."""


class Substitute(Persona):
    """Replaces its own proposals and the votes for them.

    After a restart the persona does not know what it voted for before. So it withholds the first notarize vote of each instance, and
    older ones: they may be for an honest block that it had replaced.
    """

    def __init__(self, core: Core, chance: RandomSource, *, can_choose: bool = False) -> None:
        """See `Persona`."""
        super().__init__(core, chance, can_choose=can_choose)
        self._roots: OrderedDict[tuple[Instance, int], Root | None] = OrderedDict()
        """Proposed root by instance and view of an own proposal. None: the proposal was withheld."""
        self._before: OrderedDict[Instance, int] = OrderedDict()
        """View up to which notarize votes are withheld, unless `_roots` has their view."""

    def substitute(self, proposal: Proposal) -> Proposal | None:
        """Returns what is proposed in place of an own proposal. None: nothing."""
        raise NotImplementedError

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        """See `Persona`."""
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
        """Returns what is sent in place of a vote. None: nothing."""
        if vote.kind != VoteKind.NOTARIZE or not self.is_own(vote):
            return vote
        if (place := (vote.instance, vote.view)) in self._roots:
            root = self._roots[place]
            return None if root is None else self.vote(vote, VoteKind.NOTARIZE, root)
        return vote if vote.view > self._before[vote.instance] else None


class InvalidRootProposer(Substitute):
    """Proposes blocks whose state root is wrong."""

    def substitute(self, proposal: Proposal) -> Proposal | None:
        """See `Substitute`. A block that is too large to gossip is withheld, because peers would fetch the honest one."""
        if not proposal.block:
            return None
        wrong = sha256(b"wrong")
        if proposal.vote.instance.chain == self._genesis.parameters.beacon:
            beacon_block = replace(BeaconBlock.decode(proposal.block), state_root=wrong)
            data, root = beacon_block.encode(), beacon_block.hash_tree_root()
        else:
            block = ShardBlock.decode(proposal.block)
            header = replace(ShardHeader.decode(block.header), state_root=wrong)
            data, root = replace(block, header=header.encode()).encode(), header.hash()
        return Proposal(data, proposal.parent, self.vote(proposal.vote, VoteKind.NOTARIZE, root))


class ForkBuilder(Substitute):
    """Builds shard blocks on the parent of the block that it should build on, as if that one had been nullified."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        """See `Persona`."""
        if isinstance(effect, Build) and effect.is_sealed and (base := self._grandparent(effect)) is not None:
            context = structs.replace(effect.context, available={})
            yield self._seconds.build(replace(effect, parent=base.root, context=context, candidates=()), effect, base)
        else:
            yield from super().alter(effect)

    def _grandparent(self, honest: Build) -> Certificate | None:
        """Returns a certificate of the block below the one that is built on, if the instance has one."""
        chain = self._core.shards[honest.shard]
        parent = chain.tree.get(honest.parent)
        if parent is None:
            return None
        below = chain.tree.get(parent.info.parent)
        if below is not None:
            held = chain.engine.certificates(below.info.view, below.info.view) if below.status is Status.VALID else ()
        else:  # the block built on is final, and the engine has forgotten what is below
            stored = self._core.context.read(certificate_key(honest.shard, parent.info.height - 1)) if parent.info.height else None
            held = () if stored is None else (Certificate.decode(stored),)
        return next((one for one in held if (one.instance, one.root) == (chain.instance, parent.info.parent)), None)

    def substitute(self, proposal: Proposal) -> Proposal | None:
        """See `Substitute`. Without a fork it proposes the honest block."""
        fork = self._seconds.find(proposal)
        if fork is None:
            return proposal
        return Proposal(fork.block, fork.parent, self.vote(proposal.vote, VoteKind.NOTARIZE, fork.root))
