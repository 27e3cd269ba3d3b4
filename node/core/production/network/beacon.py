"""The policy of the beacon chain in a network."""

from __future__ import annotations

from node.core.chains.policy import BeaconPolicy
from node.core.context import Context
from node.core.production.network.pacing import NetworkPacing
from primitives.receipts import CrossShardReceipt


class NetworkBeacon(BeaconPolicy):
    """Builds a beacon block whenever a shard has something to record."""

    def __init__(self, context: Context) -> None:
        self._pacing = NetworkPacing(context)

    @property
    def pacing(self) -> NetworkPacing:
        return self._pacing

    def hurries_after(self, height: int) -> bool:
        return False

    def on_sent(self, receipt: CrossShardReceipt, height: int, waiting: int) -> None:
        pass
