"""Routing of bundles (batches of cross-shard receipts) to the chains that this node follows."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.simplex import events as simplex
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.shard.chain import ShardChain
from node.core.effects import OutgoingRead, Peer
from node.core.receipts.beacon_inbound import BeaconInbound
from node.core.receipts.inbound import Inbound, MissingReceipts
from node.core.sync.fetch import PendingRequest
from p2p.messages import GOSSIP_BYTES_MAX, BundleByNonce
from primitives.receipts import Bundle, ReceiptForm


def split_for_gossip(bundle: Bundle, form: ReceiptForm) -> list[Bundle]:
    """Return a page of receipts in parts that each fit into one gossip message."""
    if len(bundle.encode()) <= GOSSIP_BYTES_MAX:
        return [bundle]
    half = len(bundle.receipts) // 2
    older = Bundle(bundle.source, bundle.destination, bundle.first_nonce, bundle.accumulator_before, bundle.receipts[:half])
    newer = Bundle(bundle.source, bundle.destination, older.end_nonce, older.accumulator_after(form), bundle.receipts[half:])
    return [*split_for_gossip(older, form), *split_for_gossip(newer, form)]


class BundleRouter:
    """Passes batches of cross-shard receipts from peers and local executors to their destination chain."""

    def __init__(self, shards: Mapping[int, ShardChain], beacon: BeaconChain, inbox: BeaconInbound) -> None:
        """Create the router for cross-shard receipts. `shards` is not copied, so the router sees later changes to it."""
        self._shards = shards
        self._beacon = beacon
        self.inbox = inbox

    @property
    def _channels(self) -> list[Inbound]:
        return [*(shard.inbound for shard in self._shards.values()), self.inbox]

    def add(self, peer: Peer | None, bundle: Bundle) -> bool:
        """Add a batch of cross-shard receipts from a peer. Return whether it contained new receipts that could be verified."""
        inbound = self._channels_to(bundle.destination)
        return inbound is not None and self._wake_if_new(bundle.destination, inbound.receive(peer, bundle))

    def read(self, event: OutgoingRead) -> None:
        """Add a batch of cross-shard receipts that came from a shard hosted on this node, rather than from a peer."""
        inbound = self._channels_to(event.destination)
        if inbound is not None:
            self._wake_if_new(event.destination, inbound.read(event))

    def on_response(self, sent: PendingRequest, request: BundleByNonce, page: Bundle | None) -> None:
        """Pass a peer's response to the chain that requested it. `page` is None if the request failed."""
        inbound = self._channels_to(request.destination)
        if inbound is not None:
            self._wake_if_new(request.destination, inbound.on_response(sent, request, page))

    def lacks(self, request: BundleByNonce) -> bool:
        """Return whether any receipt of a requested page is still missing."""
        inbound = self._channels_to(request.destination)
        if inbound is None:
            return False
        channel = inbound.channels[request.source]
        first = max(request.first_nonce, channel.base.count)
        return first < request.end_nonce and bool(channel.held.lacking(first, request.end_nonce))

    def _channels_to(self, destination: int) -> Inbound | None:
        if destination == self._beacon.number:
            return self.inbox
        return self._shards[destination].inbound if destination in self._shards else None

    def _wake_if_new(self, destination: int, is_new: bool) -> bool:
        if is_new:
            chain = self._shards[destination] if destination in self._shards else self._beacon
            chain.mark_dirty()  # A proposal may be waiting for these receipts.
            chain.post(simplex.ChainChanged())
        return is_new

    def fetch(self) -> None:
        """Retry the download of missing cross-shard receipts: those that the beacon chain lists as sent, but this node lacks."""
        for inbound in self._channels:
            inbound.fetch()

    @property
    def is_waiting(self) -> bool:
        """True if this node lacks any cross-shard receipts that the beacon chain has recorded as sent."""
        return any([inbound.is_waiting for inbound in self._channels])

    def missing(self, now_ms: int) -> list[MissingReceipts]:
        """Return which cross-shard receipts are missing, and how long they have been awaited. `now_ms` is a monotonic time."""
        return [missing for inbound in self._channels for missing in inbound.missing(now_ms)]
