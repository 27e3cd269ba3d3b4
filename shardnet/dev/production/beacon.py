"""The policy of the beacon chain in `shardnet dev`."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.beacon.state import BeaconState
from node.core.chains.policy import BeaconOutlook
from node.core.chains.shard.chain import ShardChain
from node.core.chains.tree import BlockEntry
from node.core.chains.upgrades import Upgrades
from node.core.context import Context
from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.settings import MiningSettings
from primitives.receipts import CrossShardReceipt
from shardnet.dev.production.pacing import DevPacing
from shardnet.dev.production.release import Deferral

UNCROSSLINKED_BLOCKS_MAX = 128
"""A shard is crosslinked after at most this many blocks. The limit keeps snapshot reverts fast."""


class DevBeacon(DeveloperBeacon):
    """Builds a beacon block only if something depends on it."""

    reapplies_own_blocks = False

    def __init__(self, context: Context, settings: MiningSettings, shards: Mapping[int, ShardChain]) -> None:
        super().__init__(settings, DevPacing(context, settings, is_beacon=True))
        self._shards = shards
        self.deferral = Deferral(context)
        self._wanted_heights: dict[int, int] = {}
        """For each shard, the height up to which a client has requested crosslinks."""

    def request_crosslinks(self) -> None:
        """Make the present head of every shard worth a beacon block."""
        self._wanted_heights = {shard: chain.tree.head.info.height for shard, chain in self._shards.items()}

    def has_work(self, outlook: BeaconOutlook, parent: BlockEntry[BeaconState]) -> bool:
        if outlook.is_upgrade_due(parent):
            return True
        state = parent.executed
        is_needed = any(self._needs_crosslink(outlook.upgrades, state, shard) for shard in range(state.beacon))
        return is_needed and bool(outlook.timely_crosslinks(state))

    def _needs_crosslink(self, upgrades: Upgrades, state: BeaconState, shard: int) -> bool:
        """Return whether a shard needs a crosslink.

        The reasons are: a client waiting for finality, an upgrade, a committee change, new receipts, or many uncrosslinked blocks.
        """
        record = state.shards[shard]
        head = self._shards[shard].tree.head
        if record.height < max(self._wanted_heights.get(shard, 1), head.info.height - UNCROSSLINKED_BLOCKS_MAX):
            return True
        is_upgraded = upgrades.awaits_crosslink(shard, head.executed.result.header)
        return is_upgraded or record.closes_from > 0 or head.executed.summary.outgoing != record.summary.outgoing

    def on_sent(self, receipt: CrossShardReceipt, height: int, waiting: int) -> None:
        self.deferral.on_sent(receipt, waiting, is_mined=height <= self.pacing.mine_until)
