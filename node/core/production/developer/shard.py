"""The policy of a shard under a developer's control."""

from __future__ import annotations

from node.core.chains.policy import ShardPolicy
from node.core.production.developer.limits import RuleLimits

_LIMITS = RuleLimits()


class DeveloperShard(ShardPolicy):
    """Builds blocks as a network's leader does, except where the developer has asked for something else."""

    @property
    def limits(self) -> RuleLimits:
        return _LIMITS
