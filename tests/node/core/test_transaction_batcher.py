"""A stream of transactions is gossiped in few batches, without missing a block. Other transactions hardly wait."""

import pytest
from msgspec.structs import replace

from node.core.transaction_batcher import (
    BATCH_GAS_MAX,
    BURST_TRANSACTIONS,
    DELAY_MS,
    STREAM_DELAY_MS_MAX,
    STREAM_TRANSACTIONS,
    TransactionBatcher,
)
from primitives.parameters import Parameters
from tests.shard.transactions.signing import transaction

TRANSFER = transaction()
STREAM = range(1, 10_000, 23)


def gossip(arrivals, *, gas=21_000, block_ms=1000, is_paced=True, pooled=0):
    """Return the time at which each arrival is gossiped. Only arrivals and the batcher's own deadline cause a turn."""
    batcher = TransactionBatcher(Parameters(block_time_ms=block_ms), lambda _: -(-now // block_ms) * block_ms if is_paced else None)
    sent = {}
    for now in range(max(arrivals) + 1000):
        for _ in range(arrivals.count(now)):
            batcher.add(0, replace(TRANSFER, raw=now.to_bytes(4), gas_limit=gas), now, pooled)
        if now in arrivals or (batcher.due_ms is not None and batcher.due_ms <= now):
            sent |= {int.from_bytes(raw): now for effect in batcher.take(now) for raw in effect.message.transactions}
    assert list(sent) == sorted(set(arrivals))
    return sent


def longest_wait(sent):
    return max(at - arrival for arrival, at in sent.items())


@pytest.mark.parametrize("arrivals", [[5], [5] * 100 + [50], range(1, 5000, 150), STREAM[: STREAM_TRANSACTIONS - 1]])
def test_transactions_outside_a_stream_are_not_held(arrivals):
    assert longest_wait(gossip(arrivals)) == DELAY_MS


def test_stream_needs_few_batches_and_ends_with_its_traffic():
    sent = gossip([*STREAM, 11_100])
    assert len(set(sent.values())) < len(STREAM) / 5
    assert longest_wait(sent) == STREAM_DELAY_MS_MAX
    assert sent[11_100] == 11_100 + DELAY_MS


@pytest.mark.parametrize("block_ms", [250, 1000, 4000])
@pytest.mark.parametrize("link_ms", [0, 15, 100])
def test_holding_makes_no_transaction_miss_a_proposal(block_ms, link_ms):
    for arrival, at in gossip(STREAM, block_ms=block_ms).items():
        proposal = -(-arrival // block_ms) * block_ms
        if arrival + link_ms + 2 * DELAY_MS <= proposal:
            assert at + link_ms <= proposal


@pytest.mark.parametrize("given", [{"gas": BATCH_GAS_MAX}, {"is_paced": False}])
def test_stream_is_not_held_if_it_is_heavy_or_no_proposal_is_planned(given):
    assert longest_wait(gossip(STREAM, **given)) == DELAY_MS


def test_transactions_behind_a_backlog_count_as_a_stream():
    assert set(gossip([5, 100], pooled=BURST_TRANSACTIONS).values()) == {5 + STREAM_DELAY_MS_MAX}
