"""Access lists, prestate traces and simulated blocks run natively, and equal those of the reference engine."""

import sys
from collections import Counter
from contextlib import suppress

import pytest

from primitives.errors import Interrupted, InvalidQuery
from primitives.forks import AMSTERDAM
from primitives.hashing import keccak256
from shard.engine.native.host import pool
from shard.engine.state.account import DELEGATION_PREFIX
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.transactions.rlp import creation_address
from shard.views import TraceConfig, big
from tests.shard.engine.fast.both import Both, no_meter, request
from tests.shard.engine.fast.queries import compare_queries, only_native_code
from tests.shard.engine.fast.test_metering import Asked
from tests.shard.engine.fast.twins import NETWORKS

OUTER, INNER, OTHER, DELEGATING = (bytes([byte]) * 20 for byte in (0x51, 0x52, 0x53, 0x54))
ACCESSES = {
    "BALANCE": f"73{OTHER.hex()}31",
    "EXTCODESIZE": f"73{OTHER.hex()}3b",
    "EXTCODECOPY": f"60405f5f73{OTHER.hex()}3c",
    "CALL": f"60405f5f5f5f73{OTHER.hex()}5ff1",
    "CALL of a delegation": f"5f5f5f5f5f73{DELEGATING.hex()}5ff1",
    "SELFDESTRUCT": f"73{OTHER.hex()}ff",
    "CREATE": "5f5f5ff0",
    "SLOAD": "600154",
    "SSTORE": "6001600155",
}
"""Code that ends with an access to the state."""


def access_list(shard, call, meter=no_meter):
    return shard.engine.access_list(shard.root, shard.context(), call, meter)


def prestate(shard, call, meter=no_meter):
    return shard.engine.trace_call(shard.root, shard.context(), call, TraceConfig("prestateTracer"), meter)


def state_diff(shard, call, meter=no_meter):
    return shard.engine.trace_call(shard.root, shard.context(), call, TraceConfig("prestateTracer", diff_mode=True), meter)


def simulation(shard, call, meter=no_meter):
    calls = (CallToSimulate(call.sender, call.to, None, call.gas, big(0), big(0), call.value, call.data),)
    return shard.engine.simulation(False, True, meter)(shard.root, shard.context(), BlockToSimulate(1, 1000, calls=calls))


each_query = pytest.mark.parametrize("query", [access_list, prestate, state_diff, simulation])


def paying() -> Both:
    """Return shards on which `OUTER` pays `INNER`, which writes a slot, logs and reads another account."""
    return Both({OUTER: f"5f5f5f5f3473{INNER.hex()}5af1", INNER: ACCESSES["SSTORE"] + "5f5fa0" + ACCESSES["BALANCE"], OTHER: "00"})


def test_engines_agree_on_queries_of_random_programs():
    seen = sum(map(compare_queries, range(24)), Counter())
    lists = {"lists of successful calls", "lists of failed calls"}
    simulations = {"successful simulated calls", "failed simulated calls", "inner transfers"}
    assert seen.keys() >= lists | simulations | {"traces with storage", "traced blocks", "rejected queries"}


@pytest.mark.parametrize("network", [{}, NETWORKS[AMSTERDAM.number]], ids=["before Amsterdam", "Amsterdam"])
@pytest.mark.parametrize("name", ACCESSES)
def test_access_is_reported_from_the_same_amount_of_gas(name, network):
    """An instruction that runs out of gas may still count as an access. Bisection finds each amount at which a response changes."""
    codes = {INNER: ACCESSES[name], OTHER: "00", DELEGATING: DELEGATION_PREFIX + OTHER}
    both = Both({OUTER: f"5f5f5f5f5f73{INNER.hex()}5f35f1", **codes}, **network)

    def responses(gas):
        call = request(OUTER, data=gas.to_bytes(32))
        return both.each(lambda shard: (access_list(shard, call).access_list, prestate(shard, call)))

    def bisect(low, at_low, high, at_high):
        if at_low != at_high and high - low > 1:
            middle = (low + high) // 2
            at_middle = responses(middle)
            bisect(low, at_low, middle, at_middle)
            bisect(middle, at_middle, high, at_high)

    # A creation's address is listed only if the creation fails, so the search needs an amount in between.
    amounts = [(gas, responses(gas)) for gas in (0, 40_000, 400_000)]
    bisect(*amounts[0], *amounts[1])
    bisect(*amounts[1], *amounts[2])


@each_query
def test_query_runs_natively(query):
    both = paying()
    expected = query(both.reference, request(OUTER, value=5))
    with only_native_code():
        assert query(both.fast, request(OUTER, value=5)) == expected
    with only_native_code(), pytest.raises(AssertionError, match="left to py-evm"):
        query(both.reference, request(OUTER, value=5))


@each_query
def test_query_works_without_native_code(query, monkeypatch):
    monkeypatch.setattr(pool, "take_arena", lambda: None)
    both = paying()
    both.each(lambda shard: query(shard, request(OUTER, value=5)))
    assert not both.counts.messages


@each_query
def test_query_that_fills_the_arena_runs_again_with_the_same_response(query, monkeypatch):
    """The output of the last call is too large for the host, after a creation and a transfer."""
    monkeypatch.setattr("shard.engine.native.machine.layout.FRAME_MEMORY_BYTES_MAX", 1000)
    both = Both({OUTER: "5f5f6001f0" + ACCESSES["SSTORE"] + ACCESSES["BALANCE"] + "5f5f6104005f600160045af1", OTHER: "00"})
    both.each(lambda shard: query(shard, request(OUTER, value=5)))
    assert both.counts.reruns == 1


@each_query
def test_endless_query_is_interrupted(query):
    both = Both({OUTER: "5b5f56"}, gas_limit=2**40)
    with only_native_code(), pytest.raises(Interrupted):
        query(both.fast, request(OUTER, 2**40), Asked(50))


def longest_unmetered_stretch(query, both, gas):
    """Return the most hashes that a query computes between two checks of its time limit. Each read or write of a trie takes one."""
    stretches = [0]

    def count(frame, event, argument):
        stretches[-1] += event == "call" and frame.f_code is keccak256.__code__

    sys.setprofile(count)
    try:
        query(both.fast, request(OUTER, gas), lambda: stretches.append(0))
    finally:
        sys.setprofile(None)
    return max(stretches)


@each_query
def test_time_limit_also_covers_the_work_after_a_call_that_writes_many_slots(query):
    both = Both({OUTER: "5f" + "5b60018155600101" + "61ea605a1160015700"}, gas_limit=2**30)
    assert longest_unmetered_stretch(query, both, 10_000_000) < 100


@pytest.mark.parametrize("query", [prestate, state_diff])
def test_time_limit_also_covers_slots_that_were_touched_without_gas(query):
    loop = f"5f5b600101805f525f5f60205f73{INNER.hex()}600afa506113885a1160015700"
    asked = Asked()
    with suppress(InvalidQuery):
        query(Both({OUTER: loop, INNER: "5f3554"}).fast, request(OUTER, 500_000), asked)
    assert asked.count > 2 * 2_000, "once when a slot is reported, and once when it is read"


def test_logs_of_failed_frames_count_towards_the_size_of_a_simulation():
    both = Both({OUTER: f"5f5f5f5f5f73{INNER.hex()}5af1" * 9, INNER: "620f42405fa0" + "5f5ffd"}, gas_limit=2**30)
    for shard in both.shards:
        with pytest.raises(InvalidQuery, match="over the limit"):
            simulation(shard, request(OUTER, 2**30))


def test_simulation_logs_each_kind_of_transfer():
    """CALLCODE pays the caller itself. A DELEGATECALL and a call that fails move nothing."""
    calls = f"5f5f5f5f600173{OTHER.hex()}5af2" + f"5f5f5f5f73{OTHER.hex()}5af4" + f"5f5f5f5f600273{INNER.hex()}5af1"
    both = Both({OUTER: calls + "5f5f6003f0" + ACCESSES["SELFDESTRUCT"], INNER: "5f5ffd", OTHER: "00"})
    ((_, _, logs),) = both.each(lambda shard: simulation(shard, request(OUTER, value=9))).calls
    transfers = [(log.topics[2][12:], int.from_bytes(log.data)) for log in logs]
    assert transfers == [(OUTER, 9), (OUTER, 1), (creation_address(OUTER, 1), 3), (OTHER, 6)]
