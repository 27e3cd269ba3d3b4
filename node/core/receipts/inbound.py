"""Collecting a chain's incoming cross-shard receipts from local executors and from peers (docs/reference/protocol/receipts.md#delivery)."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass

from consensus.beacon.inbound import choose_pages
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.effects import Peer, ReadOutgoing
from node.core.receipts.channels import InboundChannel
from node.core.receipts.outgoing import Outgoing
from node.core.receipts.release import Release
from p2p.messages import BundleByNonce
from primitives.blocks import ShardReference
from primitives.errors import Fault, InvalidReceipts, ReceiptsReason
from primitives.operations import Inbound as Page
from primitives.receipts import Bundle, ChannelTotals, CrossShardReceipt, Summary
from shard.inbound import is_covered


@dataclass(frozen=True, slots=True)
class MissingReceipts:
    """A range of receipts that the beacon chain records as sent on one channel, but that have not reached this node."""

    source: int
    destination: int
    first_nonce: int
    end_nonce: int
    """One past the nonce of the last missing receipt."""
    for_ms: int


class Inbound:
    """Tracks the cross-shard receipts that other chains send to one chain, and fetches the missing ones."""

    def __init__(
        self, context: Context, shard: int, hosted: Container[int], summary: Summary, release: Release, from_beacon: Outgoing | None = None
    ) -> None:
        self._release = release
        self._context = context
        self._from_beacon = from_beacon
        """Store of the receipts that the beacon chain sends. Each node derives them from beacon blocks instead of asking peers."""
        self._shard = shard
        self._hosted = hosted
        """Shards hosted on this node. Receipts from them are read from the local executor instead of being fetched from peers."""
        self._reading: dict[int, tuple[int, int]] = {}
        self._unavailable: dict[int, tuple[int, int]] = {}
        """For each source shard, the range of receipts that the local executor could not supply. A peer is asked for it next."""
        self.channels = {
            source: InboundChannel(source, shard, context.parameters.receipt_form, taken, taken)
            for source, taken in enumerate(summary.incoming)
            if source != shard
        }

    def follow(self, recorded: Sequence[ChannelTotals]) -> None:
        """Start fetching newly crosslinked receipts. `recorded` has each source chain's total of receipts sent to this chain."""
        for source, channel in self.channels.items():
            before = channel.forged
            channel.advance_target(recorded[source], self._context.now.monotonic_ms)
            for _ in range(channel.forged - before):
                reason = ReceiptsReason.DOES_NOT_FOLD
                self._context.observe("penalties", reason=reason.code, fault=Fault.UNKNOWN.value)
            self._record_timings(channel)
        self.fetch()

    def taken(self, summary: Summary) -> None:
        """Discard buffered cross-shard receipts that this chain has already delivered in finalized blocks."""
        for source, channel in self.channels.items():
            channel.advance_base(summary.incoming[source])

    def fetch(self) -> None:
        """Request each channel's next batch of missing receipts, from a local source if possible and otherwise from a peer."""
        for source, channel in self.channels.items():
            gap = channel.gap()
            if gap is None:
                continue
            first, end = gap
            is_made_here = self._from_beacon is not None and source == self._context.parameters.beacon
            made_here = self._from_beacon.page(self._shard, first, end) if self._from_beacon is not None and is_made_here else None
            if made_here is not None:
                self.offer(None, made_here)
            elif source in self._hosted and self._unavailable.get(source) != gap:
                if self._reading.get(source) != gap:
                    self._reading[source] = gap
                    self._context.emit(ReadOutgoing(source, self._shard, first, end))
            else:
                # try the local executor again next time: it may only have been restarting
                self._unavailable.pop(source, None)
                self._context.request(("bundle", source, self._shard, end), BundleByNonce(source, self._shard, first, end))

    def read(self, source: int, bundle: Bundle | None) -> bool:
        """Accept cross-shard receipts from a source shard that this node hosts. Return True if any new ones passed verification."""
        gap = self._reading.pop(source, None)
        taken = bundle is not None and self.offer(None, bundle)
        if not taken and gap is not None:
            self._unavailable[source] = gap
        return taken

    def offer(self, peer: Peer | None, bundle: Bundle) -> bool:
        """Add a batch of receipts to its channel, penalizing `peer` if it is invalid. Return whether new receipts were verified."""
        channel = self.channels.get(bundle.source)
        if channel is None:
            self._context.penalize(peer, ReceiptsReason.WRONG_CHANNEL)
            return False
        try:
            taken = channel.offer(bundle, self._context.now.monotonic_ms)
        except InvalidReceipts as error:
            self._context.penalize(peer, error.reason)
            return False
        self._record_timings(channel)
        if taken:
            self.fetch()
        return taken

    def _record_timings(self, channel: InboundChannel) -> None:
        context = self._context
        pages = channel.newly_proven
        channel.newly_proven = []
        for first, end in pages:
            context.effects += context.timings.on_bundle(channel.source, self._shard, first, end, context.now)

    @property
    def is_waiting(self) -> bool:
        """Whether this node still needs to fetch cross-shard receipts from any source chain."""
        for channel in self.channels.values():
            if channel.target.count > channel.base.count and channel.gap() is not None:
                return True
        return False

    def missing(self, now_ms: int) -> Iterator[MissingReceipts]:
        """Yield the receipts that this node lacks from each source chain, and how long it has been waiting for them."""
        for source, channel in self.channels.items():
            missing = channel.missing()
            if missing is not None and channel.missing_since_ms is not None:
                yield MissingReceipts(source, self._shard, *missing, max(0, now_ms - channel.missing_since_ms))

    def is_deliverable(self, summary: Summary, reference: ShardReference) -> bool:
        """Return whether a cross-shard receipt is ready for delivery in the next block."""
        for source, channel in self.channels.items():
            taken = summary.incoming[source]
            recorded = reference.inbound[source]
            receipt = channel.next(taken.count, self._release.released(source, recorded.count)) if taken.count < recorded.count else None
            if receipt is not None and is_covered(taken, receipt, recorded):
                return True
        return False

    def available(self, summary: Summary, reference: ShardReference, *, with_held: bool = True) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """Return the verified receipts that the next block may deliver, by source chain. `with_held` includes unreleased ones."""
        end = self._release.due if with_held else self._release.released
        found = {
            source: channel.available(summary.incoming[source].count, end(source, reference.inbound[source].count))
            for source, channel in self.channels.items()
        }
        return {source: receipts for source, receipts in found.items() if receipts}

    def available_with(
        self, summary: Summary, reference: ShardReference, proposed: Sequence[CrossShardReceipt]
    ) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """Return `available`, extended by the receipts of a proposed block that hash to an earlier crosslink of their source.

        Such a block needs no download. Otherwise receipts that only some validators have, and that nobody serves, would stall the shard:
        those validators refuse blocks without the receipts, and the others could not check blocks with them.
        """
        found = self.available(summary, reference)
        for source in {receipt.source for receipt in proposed} & self.channels.keys():
            taken = summary.incoming[source]
            due = max(0, self._release.due(source, reference.inbound[source].count) - taken.count)
            queue = [receipt for receipt in proposed if receipt.source == source][:due]
            held = len(found.get(source, ()))
            if len(queue) > held and len(proven := self.channels[source].proven_prefix(taken, queue)) > held:
                found[source] = proven
        return found

    def available_for_ms(self, source: int, summary: Summary, at_ms: int) -> int:
        """Return how long, in ms up to `at_ms`, this node has held the next undelivered receipt from `source`, or 0 if it lacks it.

        `summary` counts the receipts delivered so far. A long wait suggests that the block's proposer is censoring the receipt.
        """
        channel = self.channels.get(source)
        since_ms = None if channel is None else channel.proven_at_ms(summary.incoming[source].count)
        return 0 if since_ms is None else max(0, at_ms - since_ms)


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

    def offer(self, peer: Peer | None, bundle: Bundle) -> bool:
        taken = super().offer(peer, bundle)
        self._changes += taken
        return taken

    def pages(self, state: BeaconState) -> tuple[Page, ...]:
        """Return the batches of staking messages that the next beacon block can include. The result is cached."""
        if self._chosen is None or self._chosen[0] is not state or self._chosen[1] != self._changes:
            available = {
                source: channel.available(state.own.incoming[source].count, state.recorded_out(source, state.beacon).count)
                for source, channel in self.channels.items()
            }
            chosen = choose_pages(state, available, self._context.parameters) if any(available.values()) else ()
            self._chosen = state, self._changes, chosen
        return self._chosen[2]
