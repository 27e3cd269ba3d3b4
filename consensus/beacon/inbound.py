"""Receipts that the beacon chain takes in. Only the contract Staking of a shard sends them (PROTOCOL 7, Messages)."""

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
from primitives.receipts import RECEIPT_FIXED_BYTES, ChannelTotals, CrossShardReceipt

PROOF_CACHE_SIZE = 256


@functools.lru_cache(PROOF_CACHE_SIZE)
def _proves(key: bytes, proof: bytes, shard: int, owner: bytes) -> bool:
    return bls.verify(key, deposit_message(key, shard, owner), proof)


def apply_inbound(state: StakedState, pages: Sequence[Inbound], parameters: Parameters) -> StakedState:
    """Returns the state after the receipts of a block.

    Raises:
        InvalidBlock: BAD_INBOUND.
    """
    if not pages:
        return state
    received = [receipt for page in pages for receipt in page.receipts]
    if len(received) > parameters.beacon_receipts_max or size_of(received) > parameters.beacon_receipt_bytes_max:
        raise _bad("more receipts than a block can take")
    own, in_flight = state.own, [list(row) for row in state.in_flight]
    for page in pages:
        after = _totals_after(state, own.incoming, page, parameters)
        in_flight[page.source][state.beacon] -= after.value - own.incoming[page.source].value
        own = replace(own, incoming=changed(own.incoming, page.source, after))
    # the wei is in the ledger's books until the end: those who sent it get it, or it is sent back
    ledger, answers = open_ledger(state, parameters), []
    for receipt in received:
        result = apply_receipt(ledger, receipt, _proves)
        answers.append(CallResult(receipt.identity(parameters.receipt_form), result.outcome, result.validator))
    economy = replace(state.economy, answers=(*state.economy.answers, *answers))
    state = replace(state, own=own, in_flight=tuple(map(tuple, in_flight)), economy=economy)
    return close_ledger(state, ledger, parameters)


def choose_pages(state: BeaconState, available: Mapping[int, Sequence[CrossShardReceipt]], parameters: Parameters) -> tuple[Inbound, ...]:
    """Returns the receipts that a block on this state can take in: of each shard in turn, as long as there is room.

    Args:
        state: of the parent.
        available: by shard, all receipts that it has sent to the beacon chain, and that this state has not taken in. A shard of which some
            are missing is left out.
        parameters: have the limits.
    """
    pages, count, size = [], parameters.beacon_receipts_max, parameters.beacon_receipt_bytes_max
    for turn in range(state.beacon):
        source = (state.height + turn) % state.beacon
        receipts, chosen = available.get(source, ()), 0
        for receipt in receipts[:count]:
            if size_of([receipt]) > size:
                break
            size, chosen = size - size_of([receipt]), chosen + 1
        following = tuple(receipt.identity(parameters.receipt_form) for receipt in receipts[chosen : chosen + FOLLOWING_MAX])
        page = Inbound(source, tuple(receipts[:chosen]), following)
        try:
            _totals_after(state, state.own.incoming, page, parameters)
        except InvalidBlock:
            continue  # nothing new, some are missing, or a corrupted shard records another sum
        pages.append(page)
        count -= chosen
    return tuple(pages)


def size_of(receipts: Sequence[CrossShardReceipt]) -> int:
    """Bytes that receipts count."""
    return sum(RECEIPT_FIXED_BYTES + len(receipt.data) for receipt in receipts)


def _totals_after(state: BeaconState, taken: Sequence[ChannelTotals], page: Inbound, parameters: Parameters) -> ChannelTotals:
    """What is taken in from a shard after a page, which has to lead to what the shard has recorded as sent."""
    source, beacon = page.source, state.beacon
    if source >= beacon or not page.receipts:
        raise _bad(f"a page of chain {source} with {len(page.receipts)} receipts")
    before, recorded = taken[source], state.recorded_out(source, beacon)
    for nonce, receipt in enumerate(page.receipts, before.count):
        if (receipt.source, receipt.destination, receipt.nonce) != (source, beacon, nonce):
            raise _bad(f"receipt {nonce} of shard {source} is missing")
    after = before.add(page.receipts, parameters.receipt_form)
    accumulator = after.accumulator
    for identity in page.following:
        accumulator = keccak256(accumulator + identity)
    if after.count + len(page.following) != recorded.count or accumulator != recorded.accumulator:
        raise _bad(f"the receipts are not those that shard {source} has sent")
    if after.value > recorded.value or (not page.following and after.value != recorded.value):
        raise _bad(f"the receipts carry more than shard {source} has sent")
    return after


def _bad(message: str) -> InvalidBlock:
    return InvalidBlock(BlockReason.BAD_INBOUND, message)
