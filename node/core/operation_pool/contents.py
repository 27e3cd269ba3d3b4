"""Gathers what a new beacon block can include: crosslinks, staking messages, `Ready` messages and validators' requests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from consensus.beacon.readiness import enables_close
from consensus.beacon.state import BeaconState
from node.core.chains.shard.chain import ShardChain
from node.core.context import Context
from node.core.operation_pool.instructions import InstructionPool
from node.core.operation_pool.readiness import ReadinessPool
from node.core.operation_pool.shard_heads import ShardHeads
from node.core.receipts.beacon_inbound import BeaconInbound
from primitives.blocks import Crosslink
from primitives.operations import Operation


class BeaconContents:
    """The pools from which the beacon chain fills its blocks. Implements `node.core.chains.beacon.proposer.Contents`."""

    def __init__(self, context: Context, state: BeaconState, shards: Mapping[int, ShardChain]) -> None:
        """Create empty pools at the final `state`. `shards` is not copied, so later changes to it are seen."""
        self._context = context
        self._shards = shards
        self.heads = ShardHeads(context)
        self.readiness = ReadinessPool(context, state)
        self.instructions = InstructionPool(context, state)
        self.inbox = BeaconInbound(context, shards, state)

    def follow(self, state: BeaconState) -> None:
        """Drop what the new final `state` has included or made invalid."""
        self.readiness.follow(state)
        self.instructions.follow(state)
        self.inbox.follow_state(state)

    def crosslinks(self, state: BeaconState) -> list[Crosslink]:
        links = self.heads.crosslinks(state) | {number: shard.crosslink(state) for number, shard in self._shards.items()}
        return [link for link in links.values() if link is not None]

    def with_all_votes(self, link: Crosslink) -> Crosslink:
        chain = self._shards.get(link.shard)
        return link if chain is None else replace(link, finalization=chain.engine.with_all_votes(link.finalization))

    def operations(self, state: BeaconState) -> tuple[Operation, ...]:
        return (*self.inbox.pages(state), *self.readiness.pending(state), *self.instructions.pending(state))

    def has_urgent_operations(self, state: BeaconState) -> bool:
        """Return True for any staking message or request. `Ready` messages count only once they let a shard change its committee."""
        if self.inbox.pages(state) or self.instructions.pending(state):
            return True
        return enables_close(state, self.readiness.pending(state), self._context.parameters.epoch_length)
