"""Inbound channels offer only proven receipts, in whatever order pages arrive."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from node.core.receipts import channels
from node.core.receipts.channels import PENDING_BUNDLES_MAX, InboundChannel
from primitives.errors import Fault, InvalidReceipts, ReceiptsReason
from primitives.receipts import EMPTY_CHANNEL, Bundle, ChannelTotals, CrossShardReceipt, ReceiptForm

FORM = ReceiptForm(0x7D, 735_700)


def receipt(nonce: int, amount: int = 1) -> CrossShardReceipt:
    return CrossShardReceipt(0, 1, nonce, 0, b"\1" * 20, b"\2" * 20, amount, 0, 0, b"\0" * 20, b"")


RECEIPTS = tuple(receipt(nonce) for nonce in range(200))


def totals(count: int) -> ChannelTotals:
    return EMPTY_CHANNEL.add(RECEIPTS[:count], FORM)


def page(first: int, end: int) -> Bundle:
    return Bundle(0, 1, first, totals(first).accumulator, RECEIPTS[first:end])


def channel() -> InboundChannel:
    return InboundChannel(0, 1, FORM, EMPTY_CHANNEL, EMPTY_CHANNEL)


def test_receipt_page_becomes_available_only_when_it_is_fully_crosslinked() -> None:
    inbound = channel()
    assert not inbound.offer(page(0, 3), 0)
    assert inbound.available(0, 3) == ()
    inbound.advance_target(totals(3), 5)
    assert inbound.available(0, 3) == RECEIPTS[:3]
    assert inbound.gap() is None
    assert inbound.proven_at_ms(2) == 5
    assert inbound.proven_at_ms(3) is None


def test_buffer_counts_each_page_once_and_frees_its_room(monkeypatch: pytest.MonkeyPatch) -> None:
    counted = []
    monkeypatch.setattr(channels, "counted_bytes", lambda receipts: counted.append(1) or len(receipts))
    monkeypatch.setattr(channels, "PENDING_BYTES_MAX", 40)
    inbound = channel()
    for first in range(0, 40, 2):
        inbound.offer(page(first, first + 2), 0)
    assert len(counted) == 20
    inbound.advance_base(totals(20))
    inbound.advance_target(totals(40), 0)
    for first in range(40, 80, 2):
        inbound.offer(page(first, first + 2), 0)
    inbound.advance_target(totals(80), 0)
    assert (inbound.available(20, 80), inbound.limits_hit) == (RECEIPTS[20:80], set())


def test_receipt_range_counts_as_proven_only_after_a_crosslink_covers_it() -> None:
    inbound = channel()
    inbound.offer(page(0, 3), 1)
    assert inbound.newly_proven == []
    inbound.advance_target(totals(3), 5)
    inbound.advance_base(totals(3))
    inbound.advance_target(totals(4), 6)
    inbound.offer(page(3, 4), 7)
    assert inbound.newly_proven == [(0, 3), (3, 4)]


def test_missing_range_covers_all_unfetched_receipts_not_only_the_next_page() -> None:
    inbound = channel()
    assert inbound.missing() is None
    inbound.advance_target(totals(150), 0)
    assert inbound.gap() == (86, 150)
    assert inbound.missing() == (0, 150)
    inbound.offer(page(86, 150), 0)
    assert inbound.missing() == (0, 86)


def test_missing_receipt_pages_are_requested_newest_first() -> None:
    inbound = channel()
    inbound.advance_target(totals(150), 0)
    asked = []
    while (gap := inbound.gap()) is not None:
        asked.append(gap)
        assert inbound.offer(page(*gap), 0)
    assert asked == [(86, 150), (22, 86), (0, 22)]
    assert inbound.available(0, 150) == RECEIPTS[:150]
    assert inbound.available(140, 145) == RECEIPTS[140:145]


def test_receipt_page_that_contradicts_the_accumulator_is_rejected_as_peer_fault() -> None:
    inbound = channel()
    inbound.advance_target(totals(3), 0)
    forged = Bundle(0, 1, 0, EMPTY_CHANNEL.accumulator, (receipt(0, 10**18), *RECEIPTS[1:3]))
    with pytest.raises(InvalidReceipts) as caught:
        inbound.offer(forged, 0)
    assert (caught.value.reason, caught.value.fault) == (ReceiptsReason.DOES_NOT_FOLD, Fault.PEER)
    assert inbound.gap() == (0, 3)


@pytest.mark.parametrize(
    ("bundle", "reason"),
    [
        (Bundle(0, 1, 0, b"\0" * 32, ()), ReceiptsReason.EMPTY),
        (Bundle(2, 1, 0, b"\0" * 32, (RECEIPTS[0],)), ReceiptsReason.WRONG_CHANNEL),
        (Bundle(0, 1, 0, b"\0" * 32, (RECEIPTS[1],)), ReceiptsReason.NOT_CONTIGUOUS),
    ],
)
def test_malformed_bundle_is_rejected_as_peer_fault(bundle: Bundle, reason: ReceiptsReason) -> None:
    with pytest.raises(InvalidReceipts) as caught:
        channel().offer(bundle, 0)
    assert (caught.value.reason, caught.value.fault) == (reason, Fault.PEER)


def test_number_of_unverified_receipt_ranges_is_bounded() -> None:
    inbound = channel()
    for first in range(100):
        assert not inbound.offer(page(first, first + 1), 0)
    assert len(inbound._pending) == PENDING_BUNDLES_MAX


def test_delivered_receipts_are_dropped_from_the_channel() -> None:
    inbound = channel()
    inbound.advance_target(totals(10), 0)
    assert inbound.offer(page(0, 10), 0)
    inbound.advance_base(totals(10))
    assert inbound.available(10, 10) == ()
    assert not inbound.offer(page(0, 10), 0)
    assert inbound.gap() is None


def test_missing_receipt_timer_resets_when_all_crosslinked_receipts_are_delivered() -> None:
    inbound = channel()
    inbound.advance_target(totals(10), 100)
    inbound.advance_target(totals(12), 200)
    assert inbound.missing_since_ms == 100
    inbound.advance_base(totals(11))
    assert inbound.missing_since_ms == 100
    inbound.advance_base(totals(12))
    assert inbound.missing_since_ms is None
    inbound.advance_target(totals(13), 300)
    assert inbound.missing_since_ms == 300


@given(st.lists(st.integers(1, 60), min_size=1, max_size=5), st.randoms(use_true_random=False))
def test_all_receipts_arrive_in_order_however_crosslinks_and_pages_interleave(steps: list[int], order: object) -> None:
    inbound = channel()
    count = 0
    for step in steps:
        count = min(200, count + step)
        inbound.advance_target(totals(count), 0)
        if order.random() < 0.5:  # type: ignore[attr-defined]
            gap = inbound.gap()
            if gap is not None:
                inbound.offer(page(*gap), 0)
    while (gap := inbound.gap()) is not None:
        inbound.offer(page(*gap), 0)
    assert inbound.available(0, count) == RECEIPTS[:count]


@given(st.lists(st.tuples(st.integers(0, 119), st.integers(1, 40)), max_size=12), st.lists(st.integers(1, 120), max_size=4))
def test_overlapping_receipt_ranges_are_stored_once_and_all_gaps_get_filled(parts, ends) -> None:
    inbound = channel()
    for end in sorted({*ends, 120}):
        for first, count in parts:
            inbound.offer(page(first, min(first + count, 120)), 0)
        inbound.advance_target(totals(end), 0)
    asked = 0
    while (gap := inbound.gap()) is not None:
        assert inbound.offer(page(*gap), 1), "what is asked for is of use"
        asked += 1
        assert asked <= 120
    assert inbound.available(0, 120) == RECEIPTS[:120]
    assert inbound.held.size_bytes == 120 * 384


def test_full_buffer_of_unverified_receipts_still_accepts_the_next_expected_receipts() -> None:
    inbound = channel()
    for first in range(100, 100 + PENDING_BUNDLES_MAX):
        inbound.offer(page(first, first + 1), 0)
    inbound.offer(page(0, 3), 0)
    inbound.advance_target(totals(3), 5)
    assert inbound.available(0, 3) == RECEIPTS[:3]


@pytest.mark.parametrize("step", [1, 7, 40])
def test_large_receipt_backlog_is_delivered_in_bounded_memory(step: int) -> None:
    """Only Outbox closes a channel, and a corrupted committee need not run it."""
    inbound = channel()
    inbound.limit_to(80 * 384)
    inbound.advance_target(totals(200), 0)
    for taken in range(0, 200, step):
        inbound.advance_base(totals(taken))
        while (gap := inbound.gap()) is not None:
            assert inbound.offer(page(max(gap[0], gap[1] - 8), gap[1]), 0)
            assert len(inbound.held) <= 80
        assert inbound.available(taken, min(taken + 40, 200)) == RECEIPTS[taken : taken + 40]


def test_proposed_receipts_are_proven_up_to_the_newest_crosslink_that_they_reach() -> None:
    inbound = channel()
    for count in (3, 5, 9):
        inbound.advance_target(totals(count), 0)
    assert inbound.proven_prefix(totals(1), RECEIPTS[1:7]) == RECEIPTS[1:5]
    assert inbound.proven_prefix(totals(1), RECEIPTS[1:2]) == ()
    assert inbound.proven_prefix(totals(1), (receipt(1, 10**18), *RECEIPTS[2:5])) == ()
    assert inbound.proven_prefix(totals(1), RECEIPTS[2:6]) == ()
    assert inbound.missing() == (0, 9)
