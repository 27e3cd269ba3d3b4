"""The questions that a chain asks its production policy. `node.core.production` has the implementations.

A policy decides only about the blocks that this node builds. It cannot make a block valid or invalid, so nodes with different policies
follow each other's chains.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from consensus.simplex.events import ChainView
from node.core.building.limits import Limits
from node.core.chains.engine import Engine
from node.core.chains.instances import Instances
from node.core.chains.tree import BlockTree
from primitives.votes import Certificate


class PacedChain(ChainView, Protocol):
    """The parts of a chain that its policy reads."""

    instances: Instances
    tree: BlockTree[Any]
    certificate: Certificate | None


class Pacing(Protocol):
    """The part of a policy that shards and the beacon chain have in common: when a block is due, and which engine asks for it."""

    def create_engine(self, chain: PacedChain, records: Mapping[bytes, bytes], *, is_silent: bool) -> Engine:
        """Return the engine for the chain's current committee. `records` has its persisted votes. A silent engine signs nothing."""


class BeaconPolicy(Protocol):
    """Decides when the next beacon block is due."""

    @property
    def pacing(self) -> Pacing: ...


class ShardPolicy(Protocol):
    """Decides when a shard's next block is due, its time, its limits and what it may include."""

    @property
    def limits(self) -> Limits: ...

    @property
    def pacing(self) -> Pacing: ...
