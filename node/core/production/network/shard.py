"""The policy of a shard in a network."""

from __future__ import annotations

from node.core.chains.policy import ShardPolicy
from node.core.context import Context
from node.core.production.network.limits import AdaptiveLimits
from node.core.production.network.pacing import NetworkPacing


class NetworkShard(ShardPolicy):
    """Builds blocks at the time of the clock, from every transaction and receipt that is ready."""

    def __init__(self, context: Context) -> None:
        self._pacing = NetworkPacing(context)
        self._limits = AdaptiveLimits(context)

    @property
    def limits(self) -> AdaptiveLimits:
        return self._limits

    @property
    def pacing(self) -> NetworkPacing:
        return self._pacing
