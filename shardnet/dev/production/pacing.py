"""When the blocks of `shardnet dev` are due."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.simplex.events import BlockInfo
from consensus.simplex.pacing import Interval, Pace, Rhythm
from node.core.chains.engine import Engine
from node.core.chains.policy import PacedChain
from node.core.production.developer.pacing import DeveloperPacing
from primitives.types import Root
from shardnet.dev.production.sequencer import Sequencer


class DevPacing(DeveloperPacing):
    """Builds blocks only on demand. A sequencer takes the place of Simplex while the committee is one validator."""

    def create_engine(self, chain: PacedChain, records: Mapping[bytes, bytes], *, is_silent: bool) -> Engine:
        members = chain.instances.committee.members
        if len(members) == 1 and members[0].index in self._context.local:
            return Sequencer(self._context, chain, is_silent=is_silent)
        return super().create_engine(chain, records, is_silent=is_silent)

    def pace(self, chain: PacedChain, parent: Root) -> Pace:
        """Wait for work. A beacon block then follows at once. Only a shard with a fixed interval builds empty blocks by itself."""
        mining = self._settings.mining
        if self._is_beacon:
            return Interval(0) if chain.sees_work(parent) else Rhythm.ON_REQUEST
        if mining.pace is not Rhythm.BLOCK_TIME:
            return super().pace(chain, parent)
        return Rhythm.BLOCK_TIME if not mining.automine and chain.sees_work(parent) else Rhythm.ON_REQUEST

    def builds_early(self, chain: PacedChain, parent: Root) -> bool:
        return False

    def needs_first_block(self, chain: PacedChain, parent: BlockInfo) -> bool:
        """Return True only for genesis, so that every run starts at the same height."""
        return parent.height == 0
