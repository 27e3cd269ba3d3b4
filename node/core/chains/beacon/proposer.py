"""Chooses the content of the beacon blocks that this node proposes."""

from __future__ import annotations

from typing import Protocol

from consensus.beacon.building import prepare_block
from consensus.beacon.crosslinks import is_from_future
from consensus.beacon.state import BeaconState
from consensus.simplex import events as simplex
from node.core.chains.beacon.evidence import EvidencePool
from node.core.chains.tree import BlockEntry
from node.core.chains.upgrades import Upgrades, encoded_version
from node.core.context import Context
from primitives.blocks import OPERATIONS_PER_BLOCK_MAX, BeaconBlock, Crosslink
from primitives.headers import ShardHeader
from primitives.operations import Operation
from primitives.votes import Certificate, randao_signing_root


class Contents(Protocol):
    """The pools from which a new beacon block is filled. Each method takes the state on which the block builds."""

    def crosslinks(self, state: BeaconState) -> list[Crosslink]:
        """Return the crosslinks that this node could include, at most one per shard."""

    def with_all_votes(self, link: Crosslink) -> Crosslink:
        """Return the crosslink with late votes added to its certificate, if this node hosts the shard."""

    def operations(self, state: BeaconState) -> tuple[Operation, ...]:
        """Return the pending operations, the most urgent first."""

    def has_urgent_operations(self, state: BeaconState) -> bool:
        """Return whether the pending operations are worth a block of their own."""


class BeaconProposer:
    """Fills a beacon block from the pools, and tells beforehand what the block would contain."""

    def __init__(self, context: Context, contents: Contents, evidence: EvidencePool, upgrades: Upgrades) -> None:
        self._context = context
        self._contents = contents
        self._evidence = evidence
        self.upgrades = upgrades

    def has_urgent_content(self, state: BeaconState) -> bool:
        """Return whether evidence or operations are waiting that are worth a block on `state`."""
        return bool(self._evidence.pending(state)) or self._contents.has_urgent_operations(state)

    def timely_crosslinks(self, state: BeaconState) -> tuple[Crosslink, ...]:
        """Return the crosslinks for a new beacon block. Leave out those whose shard block has a timestamp too far in the future."""
        timestamp = self._timestamp(state)
        parameters = self._context.parameters
        links = self._contents.crosslinks(state)
        return tuple(link for link in links if not is_from_future(ShardHeader.decode(link.header).timestamp, timestamp, parameters))

    def is_upgrade_due(self, parent: BlockEntry[BeaconState]) -> bool:
        """Return whether a block on `parent` would propose the version that the operator has accepted."""
        state = parent.executed
        return self.upgrades.is_due(encoded_version(parent.data), state.epoch, self._timestamp(state))

    def prepare(self, parent: BlockEntry[BeaconState], build: simplex.Build, certificate: Certificate) -> tuple[BeaconBlock, BeaconState]:
        """Return the block that the engine has asked for, and the state after it. `certificate` is the parent's, with all votes."""
        context = self._context
        parameters = context.parameters
        state = parent.executed
        timestamp = self._timestamp(state)
        message = randao_signing_root(parameters.fork_version, context.genesis.root, parameters.beacon, parent.info.height + 1)
        return prepare_block(
            state,
            view=build.view,
            proposer=build.leader,
            parent_root=build.parent_root,
            parent_certificate=certificate,
            timestamp=timestamp,
            reveal=context.scheme.sign(build.leader, message),
            crosslinks=tuple(map(self._contents.with_all_votes, self.timely_crosslinks(state))),
            evidence=self._evidence.pending(state),
            operations=self._contents.operations(state)[:OPERATIONS_PER_BLOCK_MAX],
            parameters=parameters,
            version=self.upgrades.propose(encoded_version(parent.data), state.epoch, timestamp),
        )

    def _timestamp(self, state: BeaconState) -> int:
        return max(state.timestamp, self._context.now.wall_ms // 1000)
