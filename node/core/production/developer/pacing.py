"""When the blocks of a development node are due."""

from __future__ import annotations

from consensus.simplex.pacing import Pace, Rhythm
from node.core.chains.policy import PacedChain
from node.core.context import Context
from node.core.production.developer.settings import MiningSettings
from node.core.production.network.pacing import NetworkPacing
from primitives.types import Root


class DeveloperPacing(NetworkPacing):
    """Keeps the network's pace until the developer mines blocks or chooses a mining mode."""

    def __init__(self, context: Context, settings: MiningSettings, *, is_beacon: bool) -> None:
        super().__init__(context)
        self._settings = settings
        self._is_beacon = is_beacon
        self.mine_until = 0
        """Height up to which the developer has asked to mine. Until it is reached, blocks are built back to back, even if empty."""
        self.idle_on: int | None = None
        """Height after which no empty block is built, or None.

        This keeps an empty block from using up a setting that the developer made for the next block, such as its timestamp.
        """

    @property
    def is_sole_producer(self) -> bool:
        return self._context.runs_all_validators

    def mine(self, until: int) -> None:
        """Build blocks back to back up to height `until`."""
        self.mine_until = max(self.mine_until, until)

    def wants_now(self, chain: PacedChain, parent: Root) -> bool:
        block = chain.block(parent)
        if block is not None and (block.height < self.mine_until or (self._settings.mining.automine and chain.sees_work(parent))):
            return True
        return super().wants_now(chain, parent)

    def pace(self, chain: PacedChain, parent: Root) -> Pace:
        """Return the developer's pace for a shard. The beacon chain keeps the block time, so that messages still travel.

        So does a shard once validators have joined, because they would skip a leader that waits.
        """
        if self._is_beacon or not self.is_sole_producer:
            return Rhythm.BLOCK_TIME
        block = chain.block(parent)
        if block is not None and block.height == self.idle_on and not chain.sees_work(parent):
            return Rhythm.ON_REQUEST
        return self._settings.mining.pace

    def builds_early(self, chain: PacedChain, parent: Root) -> bool:
        return self._settings.mining.pace is Rhythm.BLOCK_TIME and super().builds_early(chain, parent)
