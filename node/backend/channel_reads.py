"""Channel reads for JSON-RPC: counters from the core's heads, and messages from the executors or the inbound queues."""

from __future__ import annotations

from collections.abc import Mapping

from node.backend.beacon_interface import ChannelView
from node.core.core import Core
from node.executors.executor import Executor
from node.executors.requests.work import OutgoingBundle
from primitives.receipts import Bundle, CrossShardReceipt, Summary


class ChannelReads:
    """The daemon's implementation of `node.backend.beacon_interface.ChannelBackend`."""

    def __init__(self, core: Core, links: Mapping[int, Executor]) -> None:
        self._core, self._links = core, links

    def _summary(self, shard: int) -> Summary:
        """Return a shard's counters of cross-shard messages. For a shard not hosted here, they are only as recent as its last crosslink."""
        state = self._core.beacon.final_state
        if shard not in self._core.shards:
            return state.summary_of(shard)
        outcome = self._core.shards[shard].tree.head.outcome
        assert outcome is not None
        return outcome.summary

    def view(self, source: int, destination: int) -> ChannelView:
        state = self._core.beacon.final_state
        recorded, delivered = state.recorded_out(source, destination).count, self._summary(destination).incoming[source].count
        # A shard that lags behind the beacon chain does not have all recorded receipts yet.
        sent = max(recorded, self._summary(source).outgoing[destination].count)
        return ChannelView(sent, recorded, delivered, bool(state.shards[source].closed[destination]))

    async def pending(self, source: int, destination: int, first: int, count: int) -> tuple[CrossShardReceipt, ...] | None:
        if source in self._core.shards:
            bundle = await self._links[source].request(OutgoingBundle(destination, first, count))
            return () if bundle is None else Bundle.decode(bundle).receipts
        if destination not in self._core.shards:
            return None
        return self._core.shards[destination].inbound.channels[source].available(first, first + count)
