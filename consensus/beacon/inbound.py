"""Delivery of the Staking contracts' receipts to the beacon chain (docs/reference/protocol/economy.md#staking-messages)."""

from __future__ import annotations

import functools
from collections.abc import Mapping, Sequence
from dataclasses import replace

from consensus.beacon.economy import close_ledger, open_ledger
from consensus.beacon.staked import CallResult, StakedState
from consensus.beacon.state import BeaconState, changed
from consensus.economy.messages import apply_receipt
from primitives import bls
from primitives.errors import BlockReason, InvalidBlock
from primitives.hashing import keccak256
from primitives.operations import FOLLOWING_MAX, Inbound, deposit_message
from primitives.parameters import Parameters
from primitives.receipts import BUNDLE_RECEIPTS_MAX, RECEIPT_FIXED_BYTES, ChannelTotals, CrossShardReceipt

PROOF_CACHE_SIZE = 256
CHOSEN_BYTES_MAX = 1536 * 1024
"""Size limit of the receipts that a proposer chooses. The rest of a block holds the crosslinks and `Inbound.following` of 32 shards."""


@functools.lru_cache(PROOF_CACHE_SIZE)
def _proves(key: bytes, proof: bytes, shard: int, owner: bytes) -> bool:
    return bls.verify(key, deposit_message(key, shard, owner), proof)


def apply_inbound(state: StakedState, pages: Sequence[Inbound], parameters: Parameters) -> StakedState:
    """Apply the staking receipts that a beacon block includes. Raise `InvalidBlock` (BAD_INBOUND) for invalid or too many receipts."""
    if not pages:
        return state
    received = [receipt for page in pages for receipt in page.receipts]
    if len(received) > parameters.beacon_receipts_max or size_of(received) > parameters.beacon_receipt_bytes_max:
        raise _bad("the block's staking messages exceed beacon_receipts_max or beacon_receipt_bytes_max")
    own = state.own
    in_flight = [list(row) for row in state.in_flight]
    for page in pages:
        after = _totals_after(state, own.incoming, page, parameters)
        in_flight[page.source][state.beacon] -= after.value - own.incoming[page.source].value
        own = replace(own, incoming=changed(own.incoming, page.source, after))
    # The wei stays in the ledger's totals until it is closed: each receipt's value is either credited or sent back.
    ledger = open_ledger(state, parameters)
    answers = []
    for receipt in received:
        result = apply_receipt(ledger, receipt, _proves)
        answers.append(CallResult(receipt.identity(parameters.receipt_form), result.outcome, result.validator))
    economy = replace(state.economy, answers=(*state.economy.answers, *answers))
    state = replace(state, own=own, in_flight=tuple(map(tuple, in_flight)), economy=economy)
    return close_ledger(state, ledger, parameters)


def choose_pages(state: BeaconState, available: Mapping[int, Sequence[CrossShardReceipt]], parameters: Parameters) -> tuple[Inbound, ...]:
    """Select the staking receipts that the next beacon block delivers, at most one page per shard.

    `available` has this node's pending receipts by shard. A shard is skipped if some are missing. The shards take turns to go first.
    """
    pages = []
    count = parameters.beacon_receipts_max
    size = min(parameters.beacon_receipt_bytes_max, CHOSEN_BYTES_MAX)
    for turn in range(state.beacon):
        source = (state.height + turn) % state.beacon
        receipts = available.get(source, ())
        chosen = 0
        for receipt in receipts[: min(count, BUNDLE_RECEIPTS_MAX)]:
            if size_of([receipt]) > size:
                break
            size = size - size_of([receipt])
            chosen = chosen + 1
        following = tuple(receipt.identity(parameters.receipt_form) for receipt in receipts[chosen : chosen + FOLLOWING_MAX])
        page = Inbound(source, tuple(receipts[:chosen]), following)
        try:
            _totals_after(state, state.own.incoming, page, parameters)
        except InvalidBlock:
            continue  # nothing new, a gap, or a corrupted shard recorded another total
        pages.append(page)
        count -= chosen
    return tuple(pages)


def size_of(receipts: Sequence[CrossShardReceipt]) -> int:
    """Return the size of these receipts in bytes, as counted towards a beacon block's limit on receipt data."""
    return sum(RECEIPT_FIXED_BYTES + len(receipt.data) for receipt in receipts)


def _totals_after(state: BeaconState, taken: Sequence[ChannelTotals], page: Inbound, parameters: Parameters) -> ChannelTotals:
    """Validate a page of receipts from a shard, and return the totals received from that shard with the page added.

    `taken` has the totals so far, by shard. Raise `InvalidBlock` if the page does not match the shard's crosslink.
    """
    source = page.source
    beacon = state.beacon
    if source >= beacon or not page.receipts:
        raise _bad(f"the block has a page of messages that is empty, or whose source (chain {source}) is not a shard")
    before = taken[source]
    recorded = state.recorded_out(source, beacon)
    for nonce, receipt in enumerate(page.receipts, before.count):
        if (receipt.source, receipt.destination, receipt.nonce) != (source, beacon, nonce):
            raise _bad(f"message {nonce} of shard {source} is missing")
    after = before.add(page.receipts, parameters.receipt_form)
    accumulator = after.accumulator
    for identity in page.following:
        accumulator = keccak256(accumulator + identity)
    if after.count + len(page.following) != recorded.count or accumulator != recorded.accumulator:
        raise _bad(f"the messages differ from those that shard {source} has sent")
    if after.value > recorded.value or (not page.following and after.value != recorded.value):
        raise _bad(f"the messages carry more value than shard {source} has sent")
    return after


def _bad(message: str) -> InvalidBlock:
    return InvalidBlock(BlockReason.BAD_INBOUND, message)
