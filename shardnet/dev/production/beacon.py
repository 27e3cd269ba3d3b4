"""The policy of the beacon chain in `shardnet dev`."""

from __future__ import annotations

from node.core.context import Context
from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.settings import MiningSettings
from primitives.receipts import CrossShardReceipt
from shardnet.dev.production.pacing import DevPacing
from shardnet.dev.production.release import Deferral


class DevBeacon(DeveloperBeacon):
    """Builds a beacon block only if something depends on it."""

    def __init__(self, context: Context, settings: MiningSettings) -> None:
        super().__init__(settings, DevPacing(context, settings, is_beacon=True))
        self.deferral = Deferral(context)

    def on_sent(self, receipt: CrossShardReceipt, height: int, waiting: int) -> None:
        self.deferral.on_sent(receipt, waiting, is_mined=height <= self.pacing.mine_until)
