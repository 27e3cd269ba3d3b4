"""The policy of the beacon chain in a network."""

from __future__ import annotations

from consensus.beacon.building import crosslink_is_work
from consensus.beacon.state import BeaconState
from node.core.chains.policy import BeaconOutlook, BeaconPolicy
from node.core.chains.tree import BlockEntry
from node.core.context import Context
from node.core.production.network.pacing import NetworkPacing
from primitives.receipts import CrossShardReceipt


def has_news(outlook: BeaconOutlook, state: BeaconState) -> bool:
    """Return whether a shard needs a crosslink: its first one, or one that reports new receipts or the end of a committee's term.

    An upgrade does not count, because leaders may disagree that it is work. They propose it in an idle block.
    """
    return any(state.shards[link.shard].height == 0 or crosslink_is_work(state, link) for link in outlook.timely_crosslinks(state))


class NetworkBeacon(BeaconPolicy):
    """Builds a beacon block whenever a shard has something to record."""

    reapplies_own_blocks = True

    def __init__(self, context: Context) -> None:
        self._pacing = NetworkPacing(context)

    @property
    def pacing(self) -> NetworkPacing:
        return self._pacing

    def has_work(self, outlook: BeaconOutlook, parent: BlockEntry[BeaconState]) -> bool:
        return has_news(outlook, parent.executed)

    def hurries_after(self, height: int) -> bool:
        return False

    def on_sent(self, receipt: CrossShardReceipt, height: int, waiting: int) -> None:
        pass
