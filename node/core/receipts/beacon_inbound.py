"""Collects the staking messages that shards send to the beacon chain."""

from __future__ import annotations

from collections.abc import Container

from consensus.beacon.inbound import choose_pages
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.effects import Peer
from node.core.receipts.inbound import Inbound
from node.core.receipts.release import Release
from primitives.operations import FOLLOWING_MAX
from primitives.operations import Inbound as Page
from primitives.receipts import RECEIPT_DATA_BYTES_MAX, RECEIPT_FIXED_BYTES, Bundle


class BeaconInbound(Inbound):
    """Inbound receipt channels from all shards to the beacon chain (docs/reference/protocol/economy.md#staking-messages)."""

    def __init__(self, context: Context, hosted: Container[int], state: BeaconState) -> None:
        super().__init__(context, state.beacon, hosted, state.own, Release())
        self._chosen: tuple[BeaconState, int, tuple[Page, ...]] | None = None
        self._changes = 0
        """Incremented whenever a channel changes, so that the `pages` method can tell when its cached result is stale."""
        self.follow_state(state)

    def follow_state(self, state: BeaconState) -> None:
        """Handle a newly finalized beacon state: drop the delivered receipts, and fetch the newly sent ones."""
        self._changes += 1
        self.taken(state.own)
        self.follow([state.recorded_out(source, state.beacon) for source in range(state.beacon + 1)])

    @property
    def _provable_max(self) -> int:
        """The longest queue from which a beacon block can deliver. The block lists the ids of all receipts that it leaves."""
        return self._context.parameters.beacon_receipts_max + FOLLOWING_MAX

    def _channel_bytes_max(self) -> int:
        """Return a size limit that lets each channel fetch its whole queue. Staking messages take a small part of it."""
        return 2 * self._provable_max * (RECEIPT_FIXED_BYTES + RECEIPT_DATA_BYTES_MAX)

    def offer(self, peer: Peer | None, bundle: Bundle) -> bool:
        taken = super().offer(peer, bundle)
        self._changes += taken
        return taken

    def pages(self, state: BeaconState) -> tuple[Page, ...]:
        """Return the batches of staking messages that the next beacon block can include. The result is cached."""
        if self._chosen is None or self._chosen[0] is not state or self._chosen[1] != self._changes:
            available = {}
            for source, channel in self.channels.items():
                first = state.own.incoming[source].count
                end = min(state.recorded_out(source, state.beacon).count, first + self._provable_max)
                available[source] = channel.available(first, end)
            chosen = choose_pages(state, available, self._context.parameters) if any(available.values()) else ()
            self._chosen = state, self._changes, chosen
        return self._chosen[2]
