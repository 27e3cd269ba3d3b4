"""The fast engine's traces and simulated calls equal the reference engine's, and the fast engine really runs them."""

import collections
import json

import pytest

from primitives.hashing import keccak256
from shard.engine.fast import FastEngine
from shard.views import AccountOverride, TraceConfig, big
from tests.shard.engine.fast.both import Both, no_meter, request
from tests.shard.engine.fast.traces import compare_traces
from tests.shard.engine.support import Shard, address

COUNTER = b"\x51" * 20
COUNTING = bytes.fromhex("5f54600101805f55" + "5f5260205ff3")
"""Adds one to slot 0 and returns the sum."""


@pytest.mark.long
def test_engines_produce_the_same_traces_for_a_few_random_programs():
    assert "CALL" in sum((compare_traces(seed) for seed in range(4)), collections.Counter())


@pytest.mark.release
def test_engines_produce_the_same_traces_for_random_programs_and_gas_limits():
    seen = sum((compare_traces(seed) for seed in range(16)), collections.Counter())
    frames = {"CALL", "CALLCODE", "DELEGATECALL", "STATICCALL", "CREATE", "CREATE2", "SELFDESTRUCT"}
    assert frames | {"logs", "out of gas", "execution reverted", "stack underflow", "insufficient balance for transfer"} <= set(seen)


@pytest.mark.parametrize("tracer", ["callTracer", "parity", "flat", "internal", "error"])
def test_tracers_of_frames_run_natively(tracer):
    shard = Shard({COUNTER: COUNTING}, engine=FastEngine)
    shard.engine.trace_call(shard.root, shard.context(), request(COUNTER), TraceConfig(tracer), no_meter)
    assert shard.engine.counts.messages == 1


def test_transactions_before_one_that_is_traced_step_by_step_run_natively():
    shard = Shard({COUNTER: COUNTING}, engine=FastEngine)
    items = [(shard.transaction(0, COUNTER), address(0)) for _ in range(3)]
    messages = []
    for count in (1, 3):
        before = shard.engine.counts.messages
        shard.engine.trace_block(shard.root, shard.context(), items[:count], (count - 1,), TraceConfig(), no_meter)
        messages.append(shard.engine.counts.messages - before)
    assert messages[1] == messages[0] + 2


@pytest.mark.parametrize("gas", range(55_000, 85_000, 5000))
def test_state_diff_lists_the_accessed_slots_of_a_storage_that_was_replaced(gas):
    """CREATE2 replaces the storage that an override has filled. The init code reads one slot and writes another, if its gas suffices."""
    init = "60015450" + "6007600255"
    created = keccak256(b"\xff" + COUNTER + bytes(32) + keccak256(bytes.fromhex(init)))[12:]
    both = Both({COUNTER: f"68{init}5f52" + "5f600960175ff5"})
    call = request(COUNTER, gas, overrides=(AccountOverride(created, big(1), words=((big(1), big(5)), (big(2), big(5)))),))
    config = TraceConfig("parity", diff_mode=True)
    trace = json.loads(both.each(lambda shard: shard.engine.trace_call(shard.root, shard.context(), call, config, no_meter)))
    assert gas < 80_000 or len(trace["stateDiff"]["0x" + created.hex()]["storage"]) == 2
