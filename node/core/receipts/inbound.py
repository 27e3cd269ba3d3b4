"""How a shard's inbound channels are filled: from the own executor of the source, from gossip, or from any peer (PROTOCOL 6)."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass

from consensus.beacon.inbound import choose_pages
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.effects import Peer, ReadOutgoing
from node.core.receipts.channels import InboundChannel
from node.core.receipts.outgoing import Outgoing
from p2p.messages import BundleByNonce
from primitives.blocks import ShardReference
from primitives.errors import Fault, InvalidReceipts, ReceiptsReason
from primitives.operations import Inbound as Page
from primitives.receipts import Bundle, ChannelTotals, CrossShardReceipt, Summary
from shard.inbound import is_covered


@dataclass(frozen=True, slots=True)
class MissingReceipts:
    """Receipts that are recorded as sent and not here: their channel waits, the others go on."""

    source: int
    destination: int
    first_nonce: int
    """The first that is not here."""
    end_nonce: int
    """After the last that is not here."""
    for_ms: int
    """How long the channel has lacked some, without a break."""


class Inbound:
    """The channels of one destination."""

    def __init__(self, context: Context, shard: int, hosted: Container[int], summary: Summary, from_beacon: Outgoing | None = None) -> None:
        self._context = context
        self._from_beacon = from_beacon
        """Receipts of the beacon chain, which every node makes itself."""
        self._shard = shard
        self._hosted = hosted
        """Sources whose receipts this node's own executors hold."""
        self._reading: dict[int, tuple[int, int]] = {}
        self._unavailable: dict[int, tuple[int, int]] = {}
        """Pages an own executor did not have, or not as the beacon proves them, by source."""
        self.channels = {
            source: InboundChannel(source, shard, context.parameters.receipt_form, taken, taken)
            for source, taken in enumerate(summary.incoming)
            if source != shard
        }

    def follow(self, recorded: Sequence[ChannelTotals]) -> None:
        """The beacon has recorded more as sent here; `recorded` by source."""
        for source, channel in self.channels.items():
            before = channel.forged
            channel.advance_target(recorded[source], self._context.now.monotonic_ms)
            for _ in range(channel.forged - before):
                reason = ReceiptsReason.DOES_NOT_FOLD
                self._context.observe("penalties", reason=reason.code, fault=Fault.UNKNOWN.value)
            self._record_timings(channel)
        self.fetch()

    def taken(self, summary: Summary) -> None:
        """The shard's final cursors have moved on."""
        for source, channel in self.channels.items():
            channel.advance_base(summary.incoming[source])

    def fetch(self) -> None:
        """Asks for the next missing page of each channel."""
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
                # and the own executor again after that: it may have been lost just then
                self._unavailable.pop(source, None)
                self._context.request(("bundle", source, self._shard, end), BundleByNonce(source, self._shard, first, end))

    def read(self, source: int, bundle: Bundle | None) -> bool:
        """What an own executor had; True when receipts became deliverable."""
        gap = self._reading.pop(source, None)
        taken = bundle is not None and self.offer(None, bundle)
        if not taken and gap is not None:
            self._unavailable[source] = gap
        return taken

    def offer(self, peer: Peer | None, bundle: Bundle) -> bool:
        """A page from anywhere; True when receipts became deliverable."""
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
        """Notes the time of what was proven just now."""
        context, pages, channel.newly_proven = self._context, channel.newly_proven, []
        for first, end in pages:
            context.effects += context.timings.on_bundle(channel.source, self._shard, first, end, context.now)

    @property
    def is_waiting(self) -> bool:
        """Whether a page is missing."""
        for channel in self.channels.values():
            if channel.target.count > channel.base.count and channel.gap() is not None:
                return True
        return False

    def missing(self, now_ms: int) -> Iterator[MissingReceipts]:
        """What lacks, by channel."""
        for source, channel in self.channels.items():
            missing = channel.missing()
            if missing is not None and channel.missing_since_ms is not None:
                yield MissingReceipts(source, self._shard, *missing, max(0, now_ms - channel.missing_since_ms))

    def is_deliverable(self, summary: Summary, reference: ShardReference) -> bool:
        """Whether the next receipt of some source is here, for a block on top of `summary`."""
        for source, channel in self.channels.items():
            taken, recorded = summary.incoming[source], reference.inbound[source]
            receipt = channel.next(taken.count, recorded.count)
            if receipt is not None and is_covered(taken, receipt, recorded):
                return True
        return False

    def available(self, summary: Summary, reference: ShardReference) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """By source, the receipts a block on top of `summary` may take in."""
        found = {
            source: channel.available(summary.incoming[source].count, reference.inbound[source].count)
            for source, channel in self.channels.items()
        }
        return {source: receipts for source, receipts in found.items() if receipts}

    def available_for_ms(self, source: int, summary: Summary, at_ms: int) -> int:
        """How long the first receipt of `source` that a block left out had been here at a moment, monotonic; 0 if it was not.

        Only the first counts, for a busy source has always sent something new.

        Args:
            source: another chain.
            summary: of the block.
            at_ms: the moment.
        """
        channel = self.channels.get(source)
        since_ms = None if channel is None else channel.proven_at_ms(summary.incoming[source].count)
        return 0 if since_ms is None else max(0, at_ms - since_ms)


class BeaconInbound(Inbound):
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
