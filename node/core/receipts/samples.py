"""Samples the calls and callbacks of a backlog, so that the executor can tell whether a rising base fee endangers them.

The executor gets only one block's receipts, and must read each callback's price from the state. So each channel is divided into parts
that double in length. A part is represented by its cheapest call, and by its first and last callback. Callbacks prepay a fixed multiple
of the base fee, so neighbours have similar prices.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from primitives.receipts import CALL_KINDS, CrossShardReceipt, ReceiptKind
from shard.results import WaitingCall
from shard.views import big

SCANNED_RECEIPTS = 40_960
"""Number of receipts that a leader scans per block, which is one full channel. The channels with a backlog share it equally."""
FIRST_PART_RECEIPTS = 16


def sample_backlogs(backlogs: Sequence[Sequence[CrossShardReceipt]]) -> tuple[WaitingCall, ...]:
    """Return samples of each channel's waiting receipts. Leave out calls without a price, which no lower base fee can save."""
    samples: list[WaitingCall] = []
    for backlog in backlogs:
        first = 0
        while first < len(backlog):
            end = min(len(backlog), max(FIRST_PART_RECEIPTS, 2 * first))
            place = sum(min(end, len(each)) for each in backlogs)  # Channels take turns.
            samples += _sample_part(backlog[first:end], place)
            first = end
    return tuple(samples)


def _sample_part(part: Sequence[CrossShardReceipt], place: int) -> Iterator[WaitingCall]:
    source = part[0].source
    prices = {each.fee // each.gas_limit for each in part if each.kind in CALL_KINDS and each.gas_limit}
    if payable := prices - {0}:
        yield WaitingCall(source, place, price=big(min(payable)))
    results = [each for each in part if each.kind == ReceiptKind.RESULT]
    for result in results[:1] + results[1:][-1:]:
        yield WaitingCall(source, place, call_id=result.data[:32])
