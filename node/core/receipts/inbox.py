"""Receipts on their way to the beacon chain (PROTOCOL 7, Messages)."""

from __future__ import annotations

from collections.abc import Container

from consensus.beacon.inbound import choose_pages
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.effects import Peer
from node.core.receipts.inbound import Inbound
from primitives.operations import Inbound as Page
from primitives.receipts import Bundle


class Inbox(Inbound):
    """The channels of all shards to the beacon chain."""

    def __init__(self, context: Context, hosted: Container[int], state: BeaconState) -> None:
        """`state` is that of the final beacon head."""
        super().__init__(context, state.beacon, hosted, state.own)
        self._chosen: tuple[BeaconState, int, tuple[Page, ...]] | None = None
        self._changes = 0
        """How often something came or went."""
        self.follow_state(state)

    def follow_state(self, state: BeaconState) -> None:
        """The beacon chain's final head has moved."""
        self._changes += 1
        self.taken(state.own)
        self.follow([state.recorded_out(source, state.beacon) for source in range(state.beacon + 1)])

    def offer(self, peer: Peer | None, bundle: Bundle) -> bool:
        """See `Inbound.offer`."""
        taken = super().offer(peer, bundle)
        self._changes += taken
        return taken

    def pages(self, state: BeaconState) -> tuple[Page, ...]:
        """What a beacon block on top of a state can take in. It is asked for at every event."""
        if self._chosen is None or self._chosen[0] is not state or self._chosen[1] != self._changes:
            available = {
                source: channel.available(state.own.incoming[source].count, state.recorded_out(source, state.beacon).count)
                for source, channel in self.channels.items()
            }
            chosen = choose_pages(state, available, self._context.parameters) if any(available.values()) else ()
            self._chosen = state, self._changes, chosen
        return self._chosen[2]
