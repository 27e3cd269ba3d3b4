"""When the blocks of `shardnet dev` are due."""

from __future__ import annotations

from collections.abc import Mapping

from node.core.chains.engine import Engine
from node.core.chains.policy import PacedChain
from node.core.production.developer.pacing import DeveloperPacing
from shardnet.dev.production.sequencer import Sequencer


class DevPacing(DeveloperPacing):
    """Builds blocks only on demand. A sequencer takes the place of Simplex while the committee is one validator."""

    def create_engine(self, chain: PacedChain, records: Mapping[bytes, bytes], *, is_silent: bool) -> Engine:
        members = chain.instances.committee.members
        if len(members) == 1 and members[0].index in self._context.local:
            return Sequencer(self._context, chain, is_silent=is_silent)
        return super().create_engine(chain, records, is_silent=is_silent)
