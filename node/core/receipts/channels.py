"""Verifies the receipts that one chain has sent to another (docs/reference/protocol/receipts.md#delivery).

Receipts form a hash chain, and each crosslink records the chain's latest hash. A batch of receipts is verified when its last hash equals
a recorded hash, or the starting hash of a verified batch. A verified batch is called a page.
"""

from __future__ import annotations

import bisect
from collections.abc import Sequence
from dataclasses import dataclass, field

from primitives.errors import InvalidReceipts, ReceiptsReason
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, ChannelTotals, CrossShardReceipt, ReceiptForm

PENDING_BUNDLES_MAX = 16
"""Maximum number of unverified receipt batches buffered per channel. A batch cannot be verified until its crosslink arrives."""
CHECKPOINTS_MAX = 256
"""Maximum number of checkpoints per channel. A checkpoint is a crosslinked hash of all receipts so far, used to verify receipts."""
HELD_RECEIPTS_MAX = 16_384
"""Maximum number of verified receipts stored per channel. Above it, those with the highest nonces are evicted and fetched later."""


@dataclass(slots=True)
class _Page:
    first: int
    accumulator_before: bytes
    receipts: tuple[CrossShardReceipt, ...]
    since_ms: int

    @property
    def end(self) -> int:
        return self.first + len(self.receipts)


@dataclass(slots=True)
class InboundChannel:
    """Undelivered receipts from one source chain to one destination, stored in batches verified against the beacon chain."""

    source: int
    destination: int
    form: ReceiptForm
    base: ChannelTotals
    """Totals of the receipts that the destination chain has processed in final blocks: their count, value and running hash."""
    target: ChannelTotals
    """Count, value and running hash of the receipts sent on this channel, according to the newest final beacon block."""
    missing_since_ms: int | None = None
    """Monotonic time at which this node began to wait for missing receipts. None if no receipts need fetching."""
    forged: int = 0
    """Number of buffered receipt batches that turned out to be forged when their crosslink arrived."""
    newly_proven: list[tuple[int, int]] = field(default_factory=list)
    """Nonce ranges [first, end) of newly verified receipts. `Inbound` reads and clears this list to record latency metrics."""
    # ordered by nonce, without overlap
    _pages: list[_Page] = field(default_factory=list)
    _checkpoints: dict[int, bytes] = field(default_factory=dict)
    _pending: list[Bundle] = field(default_factory=list)
    _horizon: tuple[int, bytes] | None = None
    """Marks where receipts were evicted because the channel's buffer was full. None if the buffer has room.

    It holds the lowest evicted nonce, and the running hash of all receipts before that nonce. While this field is set, only receipts below
    that nonce are requested.
    """

    def advance_target(self, target: ChannelTotals, now_ms: int) -> None:
        """Record how many receipts the source has sent, as of its latest crosslink. Then retry buffered batches that were unverifiable."""
        if target.count > self.target.count:
            self.target = target
            self._checkpoints[target.count] = target.accumulator
            if len(self._checkpoints) > CHECKPOINTS_MAX:
                del self._checkpoints[min(self._checkpoints)]
            if self.missing_since_ms is None:
                self.missing_since_ms = now_ms
            pending = self._pending
            self._pending = []
            for bundle in pending:
                try:
                    self.offer(bundle, now_ms)
                except InvalidReceipts:
                    # buffered before it could be checked; the gap that it leaves is fetched
                    self.forged += 1
        self._clear_if_complete()

    def advance_base(self, base: ChannelTotals) -> None:
        """Drop the receipts that the destination has processed from memory. `base` holds their total count and their cumulative hash."""
        self.base = base
        self._pages = [page for page in self._pages if page.end > base.count]
        self._checkpoints = {count: acc for count, acc in self._checkpoints.items() if count > base.count}
        self._pending = [b for b in self._pending if b.first_nonce + len(b.receipts) > base.count]
        if self._horizon is not None and 2 * (self._horizon[0] - base.count) < HELD_RECEIPTS_MAX:
            self._horizon = None  # resume early, because this node must validate blocks from nodes that store more receipts
        # blocks finalized by other nodes carry their receipts, which may close a gap
        self._clear_if_complete()

    def offer(self, bundle: Bundle, now_ms: int) -> bool:
        """Add a batch of receipts, and return whether new ones were verified. Raise `InvalidReceipts` if it is malformed or forged."""
        self._check_form(bundle)
        end = bundle.first_nonce + len(bundle.receipts)
        lacking = self._lacking(max(bundle.first_nonce, self.base.count), end)
        if not lacking:
            return False
        known = self._known(end)
        if known is None:
            self._defer(bundle)
            return False
        if bundle.accumulator_after(self.form) != known:
            raise InvalidReceipts(
                ReceiptsReason.DOES_NOT_FOLD,
                f"the receipts from chain {self.source} to chain {self.destination} before nonce {end} do not match the crosslinked hash",
            )
        for part in lacking:
            bisect.insort(self._pages, self._part(bundle, *part, now_ms), key=lambda page: page.first)
        self._make_room()
        self.newly_proven += lacking
        self._clear_if_complete()
        return True

    def _make_room(self) -> None:
        """Evict the receipts with the highest nonces until the store is within its limit. They are needed last, and can be refetched."""
        held = sum([len(page.receipts) for page in self._pages])
        while held > HELD_RECEIPTS_MAX:
            page = self._pages.pop()
            held -= len(page.receipts)
            if self._horizon is None or page.first < self._horizon[0]:
                self._horizon = page.first, page.accumulator_before

    def gap(self) -> tuple[int, int] | None:
        """Return the next nonce range [first, end) to request, or None if nothing is missing or there is no room for more."""
        lacking = self._lacking(self.base.count, self.target.count if self._horizon is None else self._horizon[0])
        if not lacking:
            return None
        first, end = lacking[-1]
        return max(first, end - BUNDLE_RECEIPTS_MAX), end

    def missing(self) -> tuple[int, int] | None:
        """Return a nonce range [first, end) that spans the crosslinked receipts still to be fetched, or None if there are none."""
        lacking = self._lacking(self.base.count, self.target.count)
        return (lacking[0][0], lacking[-1][1]) if lacking else None

    def _lacking(self, first: int, end: int) -> list[tuple[int, int]]:
        """Return the parts of the nonce range [first, end) for which no receipts are stored."""
        parts = []
        for page in self._pages:
            if page.first >= end:
                break
            if page.first > first:
                parts.append((first, page.first))
            first = max(first, page.end)
        return [*parts, (first, end)] if first < end else parts

    def _part(self, bundle: Bundle, first: int, end: int, now_ms: int) -> _Page:
        """Return the receipts of `bundle` whose nonces are in the range [first, end)."""
        skipped = first - bundle.first_nonce
        before = ChannelTotals(bundle.first_nonce, 0, bundle.accumulator_before).add(bundle.receipts[:skipped], self.form)
        return _Page(first, before.accumulator, bundle.receipts[skipped : end - bundle.first_nonce], now_ms)

    def _defer(self, bundle: Bundle) -> None:
        """Buffer a batch of receipts that cannot be verified yet. If the buffer is full, drop the batch with the highest nonces."""
        if all(held.first_nonce != bundle.first_nonce for held in self._pending):
            self._pending.append(bundle)
            self._pending.sort(key=lambda held: held.first_nonce)
            del self._pending[PENDING_BUNDLES_MAX:]

    def available(self, cursor: int, end: int) -> tuple[CrossShardReceipt, ...]:
        """Return the contiguous verified receipts from nonce `cursor` up to, but excluding, nonce `end`."""
        found: list[CrossShardReceipt] = []
        for page in self._pages:
            if page.first <= cursor + len(found) < page.end:
                found.extend(page.receipts[cursor + len(found) - page.first :])
            if cursor + len(found) >= end:
                break
        return tuple(found[: max(0, end - cursor)])

    def proven_prefix(self, before: ChannelTotals, receipts: Sequence[CrossShardReceipt]) -> tuple[CrossShardReceipt, ...]:
        """Return the longest prefix of `receipts` that leads from the totals `before` to a known hash. Store nothing."""
        count = next((count for count in range(len(receipts), 0, -1) if self._known(before.count + count) is not None), 0)
        prefix = tuple(receipts[:count])
        is_contiguous = all(receipt.nonce == nonce for nonce, receipt in enumerate(prefix, before.count))
        return prefix if is_contiguous and before.add(prefix, self.form).accumulator == self._known(before.count + count) else ()

    def next(self, cursor: int, end: int) -> CrossShardReceipt | None:
        """Return the verified receipt whose nonce is `cursor`. Return None if there is none yet, or if `cursor >= end`."""
        if cursor >= end:
            return None
        page = self._page(cursor)
        return None if page is None else page.receipts[cursor - page.first]

    def proven_at_ms(self, nonce: int) -> int | None:
        """Return the monotonic time at which the receipt with this nonce was verified, or None if it has not been."""
        page = self._page(nonce)
        return None if page is None else page.since_ms

    def _page(self, nonce: int) -> _Page | None:
        return next((page for page in self._pages if page.first <= nonce < page.end), None)

    def _known(self, end: int) -> bytes | None:
        if end in self._checkpoints:
            return self._checkpoints[end]
        if self._horizon is not None and end == self._horizon[0]:
            return self._horizon[1]
        return next((page.accumulator_before for page in self._pages if page.first == end), None)

    def _clear_if_complete(self) -> None:
        if self.gap() is None:
            self.missing_since_ms = None

    def _check_form(self, bundle: Bundle) -> None:
        if not bundle.receipts:
            raise InvalidReceipts(ReceiptsReason.EMPTY)
        if bundle.source != self.source or bundle.destination != self.destination:
            raise InvalidReceipts(ReceiptsReason.WRONG_CHANNEL, f"{bundle.source}:{bundle.destination}")
        for offset, receipt in enumerate(bundle.receipts):
            if receipt.source != self.source or receipt.destination != self.destination or receipt.nonce != bundle.first_nonce + offset:
                raise InvalidReceipts(
                    ReceiptsReason.NOT_CONTIGUOUS,
                    f"receipt {offset} of the bundle has the wrong source, destination or nonce (nonces start at {bundle.first_nonce})",
                )
