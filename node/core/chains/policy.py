"""The questions that a chain asks its production policy. `node.core.production` has the implementations.

A policy decides about the blocks that this node builds, within the rules. So a node with another policy can follow its chains.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

from consensus.beacon.state import BeaconState
from consensus.simplex.events import BlockInfo, ChainView
from consensus.simplex.pacing import Pace
from node.core.building.limits import Limits
from node.core.chains.engine import Engine
from node.core.chains.instances import Instances
from node.core.chains.tree import BlockEntry, BlockTree
from node.core.chains.upgrades import Upgrades
from node.core.receipts.release import Release
from primitives.blocks import Crosslink
from primitives.receipts import CrossShardReceipt
from primitives.types import Address, Root
from primitives.votes import Certificate
from shard.results import BuildContext


class PacedChain(ChainView, Protocol):
    """The parts of a chain that its policy reads."""

    instances: Instances
    tree: BlockTree[Any]
    certificate: Certificate | None
    engine: Engine

    def is_starting(self, parent: Root) -> bool:
        """Return whether the network is still starting up, in which case the block after `parent` may be proposed early."""


class Pacing(Protocol):
    """The part of a policy that shards and the beacon chain have in common: when a block is due, and which engine asks for it."""

    @property
    def is_sole_producer(self) -> bool:
        """True while no other node can build a block. This node then syncs only blocks that it is known to lack."""

    @property
    def follows_clocks(self) -> bool:
        """True if other proposers' timestamps come from their machines' clocks, so that they reveal a wrong clock."""

    @property
    def drift_max_ms(self) -> int:
        """How far a block's timestamp may be ahead of this node's clock, and still get its vote."""

    def create_engine(self, chain: PacedChain, records: Mapping[bytes, bytes], *, is_silent: bool) -> Engine:
        """Return the engine for the chain's current committee. `records` has its persisted votes. A silent engine signs nothing."""

    def wants_now(self, chain: PacedChain, parent: Root) -> bool:
        """Return whether the block after `parent` is due at once."""

    def pace(self, chain: PacedChain, parent: Root) -> Pace:
        """Return the rule for when the block after `parent` is due otherwise."""

    def builds_early(self, chain: PacedChain, parent: Root) -> bool:
        """Return whether to start on the block after `parent` before it is due."""

    def needs_first_block(self, chain: PacedChain, parent: BlockInfo) -> bool:
        """Return whether a block on `parent` is worth building only to take the chain past genesis."""


class BeaconOutlook(Protocol):
    """The things that the next beacon block could record, apart from operations and evidence."""

    @property
    def upgrades(self) -> Upgrades: ...

    def timely_crosslinks(self, state: BeaconState) -> tuple[Crosslink, ...]:
        """Return the crosslinks for a new block on `state`."""

    def is_upgrade_due(self, parent: BlockEntry[BeaconState]) -> bool:
        """Return whether a block on `parent` would propose the version that the operator has accepted."""


class BeaconPolicy(Protocol):
    """Decides when the next beacon block is due."""

    @property
    def reapplies_own_blocks(self) -> bool:
        """True if a block that this node has built is applied a second time, as its peers will, instead of reusing the builder's state."""

    @property
    def pacing(self) -> Pacing: ...

    def has_work(self, outlook: BeaconOutlook, parent: BlockEntry[BeaconState]) -> bool:
        """Return whether the crosslinks or an upgrade are worth a block on `parent`."""

    def hurries_after(self, height: int) -> bool:
        """Return whether another block may be due at once after this node has built the one at `height`. The next turn then checks."""

    def on_sent(self, receipt: CrossShardReceipt, height: int, waiting: int) -> None:
        """Note a receipt of the final beacon block at `height`. With it, `waiting` receipts for its destination are undelivered."""


@dataclass(frozen=True, slots=True)
class NextBlock:
    """The facts from which a policy chooses the timestamp of a shard block."""

    parent_height: int
    parent_timestamp: int
    clock: int
    """Unix time in seconds at which the block is proposed."""
    beacon: BeaconState
    """The final beacon state, which the block references."""
    sources: Collection[int]
    """The chains from which the block may deliver receipts."""
    has_content: Callable[[Address | None], bool]
    """Returns whether the block would have a receipt or a transaction, not counting the transactions of the given sender."""


class ShardPolicy(Protocol):
    """Decides when a shard's next block is due, its time, its limits and what it may include."""

    @property
    def limits(self) -> Limits: ...

    @property
    def pacing(self) -> Pacing: ...

    @property
    def release(self) -> Release: ...

    def timestamp(self, block: NextBlock) -> int:
        """Return the timestamp of a new block."""

    def predict_timestamp(self, parent_timestamp: int, clock: int) -> int:
        """Return the timestamp that a block with transactions would get at the Unix time `clock`."""

    def builds_for_outbid(self, parent_height: int) -> bool:
        """Return whether a transaction that waits for a lower base fee is worth an empty block."""

    def only_sender(self, parent_height: int) -> Address | None:
        """Return the only account whose transactions the next block may include, or None for all."""

    def is_outdated(self, started: BuildContext, fresh: BuildContext, parent_height: int) -> bool:
        """Return whether a block that was `started` early must be built again, now that it would get the inputs in `fresh`."""
