"""The policy of the beacon chain under a developer's control."""

from __future__ import annotations

from consensus.beacon.state import BeaconState
from node.core.chains.policy import BeaconOutlook, BeaconPolicy
from node.core.chains.tree import BlockEntry
from node.core.production.developer.pacing import DeveloperPacing
from node.core.production.developer.settings import MiningSettings
from node.core.production.network.beacon import has_news
from primitives.receipts import CrossShardReceipt


class DeveloperBeacon(BeaconPolicy):
    """Builds beacon blocks as a network does, and without a pause while the developer waits for them."""

    reapplies_own_blocks = True

    def __init__(self, settings: MiningSettings, pacing: DeveloperPacing) -> None:
        self._settings = settings
        self._pacing = pacing

    @property
    def pacing(self) -> DeveloperPacing:
        return self._pacing

    def has_work(self, outlook: BeaconOutlook, parent: BlockEntry[BeaconState]) -> bool:
        return has_news(outlook, parent.executed)

    def hurries_after(self, height: int) -> bool:
        return self._settings.mining.automine or height < self._pacing.mine_until

    def on_sent(self, receipt: CrossShardReceipt, height: int, waiting: int) -> None:
        pass
