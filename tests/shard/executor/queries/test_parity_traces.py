"""Limits of the trace_* methods, deep calls and deliveries. tests/shardnet/dev/test_parity_traces.py compares the format with anvil's."""

import json

import pytest

from primitives.errors import Interrupted, InvalidQuery
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt, ReceiptKind
from shard.executor.queries import parity_traces
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.executor.queries.tracing import BlockTracer
from shard.views import TraceFilter
from tests.shard.executor.support import GWEI, LOGGER, LOOP, RECURSION, address, build, make_executor, make_genesis, transfer

GENESIS = make_genesis()
EVERYTHING = TraceFilter("earliest", "latest")


def no_meter():
    """Never interrupts."""


def traces_of(*blocks, **context):
    executor = make_executor(GENESIS)
    for view, candidates in enumerate(blocks, 1):
        executor.finalize(build(executor, candidates, view=view, **context).result.hash)
    reader = ShardReader(executor)
    return parity_traces.ParityTraces(executor, reader, BlockTracer(executor, reader, CallSimulator(executor, reader)))


def test_search_over_too_many_blocks_is_rejected(monkeypatch):
    monkeypatch.setattr(parity_traces, "TRACE_BLOCKS_MAX", 2)
    traces = traces_of([transfer(GENESIS, 0, 0)], [transfer(GENESIS, 0, 1)])
    assert len(json.loads(traces.search(TraceFilter(1, 2**62), no_meter))) == 2
    with pytest.raises(InvalidQuery, match="limit of 2 blocks"):
        traces.search(EVERYTHING, no_meter)


def test_trace_size_limit_applies_to_the_total_of_all_searched_blocks(monkeypatch):
    traces = traces_of([transfer(GENESIS, 0, 0)], [transfer(GENESIS, 0, 1)])
    monkeypatch.setattr(parity_traces, "TRACE_BYTES_MAX", len(traces.block(1, no_meter)))
    assert len(json.loads(traces.search(TraceFilter(0, 2, after=1), no_meter))) == 1
    with pytest.raises(InvalidQuery, match="request fewer"):
        traces.search(EVERYTHING, no_meter)


def test_search_of_empty_blocks_can_be_interrupted():
    def meter():
        raise Interrupted("call_deadline_ms", "timeout")

    with pytest.raises(Interrupted):
        traces_of([], []).search(EVERYTHING, meter)


def test_each_recursive_call_frame_has_its_trace_address():
    frames = json.loads(traces_of([transfer(GENESIS, 0, 0, RECURSION, gas=1_000_000)]).block(1, no_meter))
    assert len(frames) > 100
    assert [frame["traceAddress"] for frame in frames] == [[0] * depth for depth in range(len(frames))]


def test_failed_or_skipped_delivery_has_a_trace_frame_with_the_error():
    sent = tuple(
        CrossShardReceipt(1, 0, nonce, ReceiptKind.CALL, address(0), to, 0, 25_000, 25_000 * price, address(0), b"")
        for nonce, (to, price) in enumerate([(LOOP, GWEI), (LOGGER, 0), (LOGGER, GWEI)])
    )
    inbound = (EMPTY_CHANNEL, EMPTY_CHANNEL.add(sent, GENESIS.parameters.receipt_form), EMPTY_CHANNEL)
    frames = json.loads(traces_of([transfer(GENESIS, 0, 0)], available={1: sent}, inbound=inbound).block(1, no_meter))
    frames = [frame for frame in frames if not frame["traceAddress"]]
    assert [frame.get("error", "")[:12] for frame in frames] == ["Out of gas", "call not run", "", ""]
    assert [frame["transactionPosition"] for frame in frames] == [0, 1, 2, 3]
