"""The policy of a shard under a developer's control."""

from __future__ import annotations

from consensus.simplex.pacing import Rhythm
from node.core.chains.policy import NextBlock, ShardPolicy
from node.core.context import Context
from node.core.production.developer.limits import RuleLimits
from node.core.production.developer.pacing import DeveloperPacing
from node.core.production.developer.settings import MiningSettings
from node.core.production.developer.times import BlockTimes
from node.core.receipts.release import Release
from primitives.types import Address
from shard.contracts import DEVELOPER
from shard.results import BuildContext

_LIMITS = RuleLimits()


class DeveloperShard(ShardPolicy):
    """Builds blocks as a network's leader does, except where the developer has asked for something else."""

    def __init__(self, context: Context, shard: int, settings: MiningSettings, pacing: DeveloperPacing, release: Release) -> None:
        self._settings = settings
        self.times = BlockTimes.load(context, shard)
        self._release = release
        self._pacing = pacing

    @property
    def pacing(self) -> DeveloperPacing:
        return self._pacing

    @property
    def release(self) -> Release:
        return self._release

    @property
    def limits(self) -> RuleLimits:
        return _LIMITS

    def _is_mined(self, parent_height: int) -> bool:
        return parent_height < self._pacing.mine_until

    def timestamp(self, block: NextBlock) -> int:
        times = self.times
        height = block.parent_height
        is_mined = self._is_mined(height) and not times.is_operation
        has_work = times.is_reserved(block.parent_timestamp) and self.only_sender(height) is None and block.has_content(DEVELOPER)
        spacing = self._settings.spacing
        return times.child_timestamp(height, block.parent_timestamp, block.clock, spacing, is_mined=is_mined, has_work=has_work)

    def predict_timestamp(self, parent_timestamp: int, clock: int) -> int:
        return self.times.earliest_timestamp(parent_timestamp, clock, self._settings.spacing)

    def builds_for_outbid(self, parent_height: int) -> bool:
        """Return False with automine, and if an empty block would use up a setting. Manual and interval mining ignore all work."""
        return not self._settings.mining.automine and self._pacing.idle_on != parent_height

    def only_sender(self, parent_height: int) -> Address | None:
        """Reserve a block that is mined for a state change, unless users' transactions are mined at the network's pace anyway."""
        is_reserved = self._settings.mining.pace is not Rhythm.BLOCK_TIME and self.times.is_operation and self._is_mined(parent_height)
        return DEVELOPER if is_reserved else None

    def is_outdated(self, started: BuildContext, fresh: BuildContext, parent_height: int) -> bool:
        """Return whether the block's time is wrong. It may be 1 s early, unless the developer has mined the block or set its time."""
        is_exact = self._is_mined(parent_height) or self.times.is_reserved(fresh.timestamp - 1)
        return not 0 <= fresh.timestamp - started.timestamp <= (0 if is_exact else 1)
