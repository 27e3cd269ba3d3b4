"""Collecting a chain's incoming cross-shard receipts from local executors and from peers (docs/reference/protocol/receipts.md#delivery)."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import dataclass

from node.core.context import Context
from node.core.effects import OutgoingRead, Peer, ReadOutgoing
from node.core.receipts.channels import HELD_BLOCKS_MIN, HELD_BYTES_MAX, PENDING_FACTOR_MAX, InboundChannel
from node.core.receipts.downloads import Downloads
from node.core.receipts.outgoing import Outgoing
from node.core.receipts.portions import portion_of
from node.core.receipts.release import Release
from node.core.sync.fetch import PendingRequest
from p2p.messages import BundleByNonce
from primitives.blocks import ShardReference
from primitives.errors import Fault, InvalidReceipts, ReceiptsReason
from primitives.forks import GENESIS_VERSION
from primitives.receipts import Bundle, ChannelTotals, CrossShardReceipt, Summary
from shard.inbound import is_covered, one_block_of
from shard.inbound_budget import delivered_bytes_max, deliveries_max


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
        self,
        context: Context,
        shard: int,
        hosted: Container[int],
        summary: Summary,
        release: Release,
        from_beacon: Outgoing | None = None,
        version: Callable[[], int] = lambda: GENESIS_VERSION,
    ) -> None:
        self._version = version
        """Returns the version of new blocks, whose limits decide how much this node keeps in memory."""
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
        self._downloads = Downloads(context)
        self.channels = {
            source: InboundChannel(source, shard, context.parameters.receipt_form, taken, taken)
            for source, taken in enumerate(summary.incoming)
            if source != shard
        }

    def follow(self, recorded: Sequence[ChannelTotals]) -> None:
        """Start fetching newly crosslinked receipts. `recorded` has each source chain's total of receipts sent to this chain."""
        for source, channel in self.channels.items():
            channel.advance_target(recorded[source], self._context.now.monotonic_ms)
        self._share_memory()
        self.fetch()

    def taken(self, summary: Summary) -> None:
        """Discard the receipts that this chain has delivered in finalized blocks, and fetch those that now have room."""
        for source, channel in self.channels.items():
            channel.advance_base(summary.incoming[source])
        self._share_memory()
        self.fetch()

    def _share_memory(self) -> None:
        bytes_max = self._channel_bytes_max()
        parameters = self._context.parameters
        width = parameters.limits(self._version()).width
        # Each source divides its messages among the other shards.
        pending_factor = min(PENDING_FACTOR_MAX, -(-width // max(1, parameters.shard_count - 1)))
        for channel in self.channels.values():
            channel.pending_factor = pending_factor
            channel.checkpoint_factor = width
            channel.limit_to(bytes_max)
            channel.update_wait(self._context.now.monotonic_ms)
            self._report(channel)

    def _channel_bytes_max(self) -> int:
        """Return each channel's size limit. The channels that have a backlog get equal shares."""
        backlogs = sum([channel.target.count > channel.base.count for channel in self.channels.values()])
        return max(HELD_BYTES_MAX // max(1, backlogs), HELD_BLOCKS_MIN * delivered_bytes_max(self._context.parameters, self._version()))

    def fetch(self) -> bool:
        """Request missing receipts, from a local source if possible and otherwise from peers. Return whether any were verified at once."""
        is_new = False
        for channel in self.channels.values():
            while (found := self._downloads.pop_provable(channel)) is not None:
                is_new |= self.offer(*found)
            while (page := self._derived_page(channel)) is not None and self.offer(None, page):
                is_new = True
        gaps = {source: gap for source, channel in self.channels.items() if channel.is_waiting and (gap := channel.gap()) is not None}
        for source, gap in gaps.items():
            if source not in self._hosted or self._unavailable.get(source) == gap:
                # try the local executor again next time: it may only have been restarting
                self._unavailable.pop(source, None)
                self._reading.pop(source, None)
                self._downloads.request(self.channels[source], len(gaps))
            elif self._reading.get(source) != gap:
                self._reading[source] = gap
                self._context.emit(ReadOutgoing(source, self._shard, *gap, is_missing=True))
        return is_new

    def _derived_page(self, channel: InboundChannel) -> Bundle | None:
        """Return the next missing page of the channel from the beacon chain, or None for any other channel."""
        if self._from_beacon is None or channel.source != self._context.parameters.beacon:
            return None
        gap = channel.gap()
        return None if gap is None else self._from_beacon.page(self._shard, *gap)

    def read(self, event: OutgoingRead) -> bool:
        """Accept cross-shard receipts from a source shard that this node hosts. Return True if any new ones passed verification."""
        gap = self._reading.pop(event.source, None) if event.is_missing else None
        is_new = event.bundle is not None and self.receive(None, event.bundle)
        if not is_new and gap is not None:
            self._unavailable[event.source] = gap
        return is_new

    def on_response(self, sent: PendingRequest, request: BundleByNonce, page: Bundle | None) -> bool:
        """Handle a peer's response for one of this chain's channels. Return whether new receipts were verified."""
        if self._downloads.on_response(sent, request, page):
            return self.fetch()
        return page is not None and self.receive(sent.peer, page)

    def receive(self, peer: Peer | None, bundle: Bundle) -> bool:
        """Add a page like `offer`, and then request the next ones."""
        is_new = self.offer(peer, bundle)
        if is_new:
            self.fetch()
        return is_new

    def offer(self, peer: Peer | None, bundle: Bundle) -> bool:
        """Add a page of receipts to its channel, penalizing `peer` if it is invalid. Return whether new receipts were verified."""
        channel = self.channels.get(bundle.source)
        if channel is None:
            self._context.penalize(peer, ReceiptsReason.WRONG_CHANNEL)
            return False
        try:
            is_new = channel.offer(bundle, self._context.now.monotonic_ms)
        except InvalidReceipts as error:
            self._context.penalize(peer, error.reason)
            if peer is not None:
                self._downloads.on_forgery(channel.source, peer)
            return False
        self._report(channel)
        return is_new

    def _report(self, channel: InboundChannel) -> None:
        """Emit the metrics that a channel has collected since the last call."""
        context = self._context
        for first, end in channel.newly_proven:
            context.effects += context.timings.on_bundle(channel.source, self._shard, first, end, context.now)
        for limit in sorted(channel.limits_hit):
            context.observe("limit_hits", limit=limit)
        for _ in range(channel.forged):
            context.observe("penalties", reason=ReceiptsReason.DOES_NOT_FOLD.code, fault=Fault.UNKNOWN.value)
        channel.newly_proven.clear()
        channel.limits_hit.clear()
        channel.forged = 0

    @property
    def is_waiting(self) -> bool:
        """Whether this node still needs to fetch cross-shard receipts from any source chain."""
        return any([channel.is_waiting for channel in self.channels.values()])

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

    def for_building(
        self,
        height: int,
        summary: Summary,
        reference: ShardReference,
        version: int,
        omitted: Container[int] = (),
        *,
        bytes_max: int | None = None,
        count_max: int | None = None,
        excused: Container[int] = (),
    ) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """Return the receipts that an executor needs to build block `height`, by source chain. Leave out the sources in `omitted`.

        `portion_of` explains `bytes_max`, `count_max` and `excused`.
        """
        parameters = self._context.parameters
        found = {}
        for source, channel in self.channels.items():
            first = summary.incoming[source].count
            end = self._release.released(source, reference.inbound[source].count)
            if first < end and source not in omitted:
                found[source] = channel.available(first, min(end, first + deliveries_max(parameters, version) + 1))
        if bytes_max is not None or count_max is not None:
            found = portion_of(
                height,
                summary.incoming,
                reference.inbound,
                found,
                parameters,
                version,
                bytes_max=bytes_max,
                count_max=count_max,
                excused=excused,
            )
        return one_block_of(height, summary.incoming, reference.inbound, found, parameters, version) if found else {}

    def for_checking(
        self, summary: Summary, reference: ShardReference, proposed: Sequence[CrossShardReceipt]
    ) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """Return the verified receipts to compare with a proposed block's, by source chain: as many as it has, and the next one.

        The block's own receipts count as verified if they lead to a known hash. Such a block needs no download.
        """
        queues: dict[int, list[CrossShardReceipt]] = {}
        for receipt in proposed:
            queues.setdefault(receipt.source, []).append(receipt)
        found = {}
        for source, channel in self.channels.items():
            taken = summary.incoming[source]
            end = self._release.due(source, reference.inbound[source].count)
            queue = queues.get(source, [])[: max(0, end - taken.count)]
            held = channel.available(taken.count, min(end, taken.count + len(queue) + 1))
            found[source] = max(held, channel.proven_prefix(taken, queue), key=len) if len(queue) > len(held) else held
        return found

    def available_for_ms(self, source: int, summary: Summary, at_ms: int) -> int:
        """Return how long, in ms up to `at_ms`, this node has held the next undelivered receipt from `source`, or 0 if it lacks it.

        `summary` counts the receipts delivered so far. A long wait suggests that the block's proposer is censoring the receipt.
        """
        channel = self.channels.get(source)
        since_ms = None if channel is None else channel.proven_at_ms(summary.incoming[source].count)
        return 0 if since_ms is None else max(0, at_ms - since_ms)
