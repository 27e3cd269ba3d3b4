"""The policy of a shard in a network."""

from __future__ import annotations

from node.core.chains.policy import NextBlock, ShardPolicy
from node.core.context import Context
from node.core.production.network.limits import AdaptiveLimits
from node.core.production.network.pacing import NetworkPacing
from node.core.receipts.release import Release
from shard.results import BuildContext


class NetworkShard(ShardPolicy):
    """Builds blocks at the time of the clock, from every transaction and receipt that is ready."""

    release = Release()

    def __init__(self, context: Context) -> None:
        self._pacing = NetworkPacing(context)
        self._limits = AdaptiveLimits(context)

    @property
    def limits(self) -> AdaptiveLimits:
        return self._limits

    @property
    def pacing(self) -> NetworkPacing:
        return self._pacing

    def timestamp(self, block: NextBlock) -> int:
        return self.predict_timestamp(block.parent_timestamp, block.clock)

    def predict_timestamp(self, parent_timestamp: int, clock: int) -> int:
        return max(clock, parent_timestamp)

    def builds_for_outbid(self, parent_height: int) -> bool:
        return True

    def only_sender(self, parent_height: int) -> None:
        return None

    def is_outdated(self, started: BuildContext, fresh: BuildContext, parent_height: int) -> bool:
        return False
