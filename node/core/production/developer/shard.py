"""The policy of a shard under a developer's control."""

from __future__ import annotations

from node.core.chains.policy import ShardPolicy
from node.core.context import Context
from node.core.production.developer.limits import RuleLimits
from node.core.production.developer.pacing import DeveloperPacing

_LIMITS = RuleLimits()


class DeveloperShard(ShardPolicy):
    """Builds blocks as a network's leader does, except where the developer has asked for something else."""

    def __init__(self, context: Context, shard: int, pacing: DeveloperPacing) -> None:
        self._context = context
        self._shard = shard
        self._pacing = pacing

    @property
    def pacing(self) -> DeveloperPacing:
        return self._pacing

    @property
    def limits(self) -> RuleLimits:
        return _LIMITS
