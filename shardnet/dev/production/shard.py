"""The policy of a shard in `shardnet dev`."""

from __future__ import annotations

from collections.abc import Iterable

from consensus.beacon.state import BeaconState
from node.core.chains.policy import NextBlock
from node.core.context import Context
from node.core.production.developer.settings import MiningSettings
from node.core.production.developer.shard import DeveloperShard
from shard.results import BuildContext
from shardnet.dev.production.pacing import DevPacing
from shardnet.dev.production.release import Deferral, DevRelease, Hold


class DevShard(DeveloperShard):
    """Adds to the developer's policy that a message never arrives before it was sent, and that messages can be held."""

    def __init__(self, context: Context, shard: int, settings: MiningSettings, deferral: Deferral, hold: Hold) -> None:
        release = DevRelease(shard, context.parameters.beacon, deferral, hold)
        super().__init__(context, shard, settings, DevPacing(context, settings, is_beacon=False), release)
        self._hold = hold

    def builds_for_outbid(self, parent_height: int) -> bool:
        return False

    def is_outdated(self, started: BuildContext, fresh: BuildContext, parent_height: int) -> bool:
        has_held = self._hold.is_on and started.available != fresh.available
        return has_held or super().is_outdated(started, fresh, parent_height)

    def timestamp(self, block: NextBlock) -> int:
        return max(super().timestamp(block), _newest_source_timestamp(block.beacon, block.sources))


def _newest_source_timestamp(state: BeaconState, sources: Iterable[int]) -> int:
    """Return the newest block timestamp that `state` records for the chains in `sources`, or 0 if `sources` is empty."""
    return max((state.timestamp if source == state.beacon else state.shards[source].timestamp for source in sources), default=0)
