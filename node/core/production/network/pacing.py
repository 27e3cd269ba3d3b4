"""When the blocks of a network are due."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.simplex import Simplex
from consensus.simplex.events import BlockInfo
from consensus.simplex.pacing import Pace, Rhythm
from node.core.chains.engine import Engine
from node.core.chains.policy import PacedChain, Pacing
from node.core.context import Context
from primitives.types import Root

DEVELOPER_DRIFT_MAX_MS = 10_000 * 365 * 86_400_000
"""Covers every time that a developer can set. Without a limit, one proposer could use the last valid timestamp, and time would end."""


class NetworkPacing(Pacing):
    """Runs Simplex at the network's block time."""

    def __init__(self, context: Context) -> None:
        self._context = context

    @property
    def is_sole_producer(self) -> bool:
        return False

    @property
    def follows_clocks(self) -> bool:
        # The developer sets the clock of a development network's first node.
        return not self._context.parameters.developer_controls

    @property
    def drift_max_ms(self) -> int:
        return self._context.parameters.clock_drift_max_ms if self.follows_clocks else DEVELOPER_DRIFT_MAX_MS

    def create_engine(self, chain: PacedChain, records: Mapping[bytes, bytes], *, is_silent: bool) -> Engine:
        context = self._context
        instances = chain.instances
        committee = instances.committee
        members = tuple(index for index in context.local if committee.position(index) is not None)
        return Simplex(
            instance=instances.instance,
            committee=committee,
            seed=instances.seed,
            base=instances.base,
            local=() if is_silent else members,
            scheme=context.scheme,
            genesis_root=context.genesis.root,
            parameters=context.parameters,
            chain=chain,
            records=records,
            verified=context.verified,
            first_view=context.first_voting_view if members else context.first_view,
            careful_below=context.vote_recovery.careful_below(instances.instance),
        )

    def wants_now(self, chain: PacedChain, parent: Root) -> bool:
        # Only the leader hurries at the start. The timers of the other validators stay as they are.
        return chain.is_starting(parent) and self._context.is_assembled and chain.engine.leads

    def pace(self, chain: PacedChain, parent: Root) -> Pace:
        return Rhythm.BLOCK_TIME

    def builds_early(self, chain: PacedChain, parent: Root) -> bool:
        # A prepared block has the timestamp of its due time. Validators would refuse it if it were proposed long before that.
        return self._context.expected_peers is None or not chain.is_starting(parent)

    def needs_first_block(self, chain: PacedChain, parent: BlockInfo) -> bool:
        """Return True until a block is final, because the first ones may still be skipped."""
        return chain.tree.head.info.height == 0
