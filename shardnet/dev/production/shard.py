"""The policy of a shard in `shardnet dev`."""

from __future__ import annotations

from collections.abc import Iterable

from consensus.beacon.state import BeaconState
from node.core.chains.policy import NextBlock
from node.core.production.developer.shard import DeveloperShard


class DevShard(DeveloperShard):
    """Adds to the developer's policy that a message never arrives before it was sent."""

    def timestamp(self, block: NextBlock) -> int:
        return max(super().timestamp(block), _newest_source_timestamp(block.beacon, block.sources))


def _newest_source_timestamp(state: BeaconState, sources: Iterable[int]) -> int:
    """Return the newest block timestamp that `state` records for the chains in `sources`, or 0 if `sources` is empty."""
    return max((state.timestamp if source == state.beacon else state.shards[source].timestamp for source in sources), default=0)
