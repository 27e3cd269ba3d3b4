"""The fast engine's traces and simulated calls equal the reference engine's, and the fast engine really runs them."""

import collections

import pytest

from shard.views import CallRequest, TraceConfig, big
from tests.shard.engine.fast.eager import EagerEngine
from tests.shard.engine.fast.traces import compare_traces, no_meter
from tests.shard.engine.support import Shard, address

COUNTER, OTHER = b"\x51" * 20, b"\x52" * 20
COUNTING = bytes.fromhex("5f54600101805f55" + "5f5260205ff3")
"""Adds one to slot 0 and returns the sum."""


def test_engines_produce_the_same_traces_for_random_programs_and_gas_limits():
    seen = sum((compare_traces(seed) for seed in range(16)), collections.Counter())
    frames = {"CALL", "CALLCODE", "DELEGATECALL", "STATICCALL", "CREATE", "CREATE2", "SELFDESTRUCT"}
    assert frames | {"logs", "out of gas", "execution reverted", "stack underflow"} <= set(seen)


@pytest.mark.parametrize("tracer", ["callTracer", "flat", "internal", "error"])
def test_call_tracer_uses_a_translation_cache_separate_from_block_execution(tracer):
    shard = Shard({COUNTER: COUNTING}, engine=EagerEngine)
    request = CallRequest(address(0), COUNTER, None, big(0), big(0), b"")
    shard.engine.trace_call(shard.root, shard.context(), request, TraceConfig(tracer), no_meter)
    assert shard.engine.call_programs.translations > 0
    assert shard.engine.programs.translations == 0


def test_tracing_a_transaction_replays_earlier_transactions_as_translated_code():
    shard = Shard({COUNTER: COUNTING, OTHER: b"\0"}, engine=EagerEngine)
    programs = shard.engine.call_programs
    items = [(shard.transaction(0, to), address(0)) for to in (COUNTER, OTHER)]
    shard.engine.trace_block(shard.root, shard.context(), items, (1,), TraceConfig(), no_meter)
    assert programs.of(COUNTING).start.translation
    assert not programs.of(b"\0").start.translation
