"""Gas estimates suffice, are close to the lowest sufficient limit, and take few runs."""

from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shard.executor.queries.gas_search import ESTIMATE_ERROR, search_gas_limit
from shard.views import CallOutcome, CallRequest, big
from tests.shard.engine.support import Shard, address
from tests.shard.executor import support

ALLOWED = 30_000_000
OUTER, MIDDLE, INNER = (bytes([byte]) * 20 for byte in (0x51, 0x52, 0x53))
DONE = bytes.fromhex("60015f5260205ff3")
"""Returns the word 1."""


def stores(count):
    """Return code that fills `count` empty slots."""
    return b"".join(bytes((0x60, 1, 0x60, slot, 0x55)) for slot in range(count))


def catching(to):
    """Return code that calls `to` with all gas, and returns the word that `to` returned, or 0 if that call failed."""
    return bytes.fromhex("60205f5f5f5f73" + to.hex() + "5af1" + "60205ff3")


def requiring(to):
    """Return code that calls `to` with all gas, and returns the word that `to` returned, or fails if that call failed."""
    return bytes.fromhex("60205f5f5f5f73" + to.hex() + "5af1" + "602157" + "fe" + "5b60205ff3")


def paying(to):
    """Return code like that of `catching`, whose call carries 1 wei."""
    return bytes.fromhex("60205f5f5f600173" + to.hex() + "5af1" + "60205ff3")


def needing(gas):
    """Return code that fails unless more than `gas` is left."""
    return bytes.fromhex(f"62{gas:06x}5a11600a57fe5b") + DONE


CASES = {
    "stores": ({OUTER: stores(3) + DONE}, 2),
    "a refund": ({OUTER: stores(3) + bytes.fromhex("5f5f55") + stores(6)[15:] + DONE}, 2),
    "a lock that is released last": ({OUTER: stores(3) + bytes.fromhex("5f5f55") + DONE}, 2),
    "a lock in an inner call": ({OUTER: requiring(INNER), INNER: stores(3) + bytes.fromhex("5f5f55") + DONE}, 2),
    "a large inner call": ({OUTER: requiring(INNER), INNER: stores(40) + DONE}, 2),
    "two levels of calls": ({OUTER: requiring(MIDDLE), MIDDLE: requiring(INNER), INNER: stores(10) + DONE}, 2),
    "a caught failure": ({OUTER: catching(INNER), INNER: stores(10) + DONE}, 2),
    "a failure at any limit": ({OUTER: catching(INNER)[:-4] + stores(1) + DONE, INNER: bytes.fromhex("5f5ffd")}, 2),
    "a call with value": ({OUTER: paying(INNER), INNER: stores(3) + bytes.fromhex("5f5f55") + DONE}, 2),
    "a payment that its stipend covers": ({OUTER: paying(INNER), INNER: DONE}, 2),
    "a creation": (
        {OUTER: bytes.fromhex("6a" + "60015f55" + "610400" + "5f" + "f3" + "0000" + "5f52600b60155ff0" + "3b15155f5260205ff3")},
        2,
    ),
    "a demand for gas": ({OUTER: needing(5_000_000)}, 21),
    "a caught demand for gas": ({OUTER: catching(INNER), INNER: needing(200_000)}, 16),
}


@pytest.mark.parametrize("name", CASES)
def test_gas_estimate_is_sufficient_and_close_to_the_minimum(name):
    contracts, runs_max = CASES[name]
    shard, runs = Shard(contracts, engine=support.ENGINE), []

    def run(gas):
        runs.append(gas)
        return shard.engine.call(shard.root, shard.context(), CallRequest(address(0), OUTER, gas, big(0), big(1), b""))

    gas = search_gas_limit(run, run(ALLOWED), ALLOWED)
    assert len(runs) <= runs_max, runs
    assert int.from_bytes(run(gas).output) == 1
    too_little = gas - 1 if runs_max == 2 else int(gas / (1 + ESTIMATE_ERROR)) - 1
    assert int.from_bytes(run(too_little).output) == 0


def outcome(is_success, spent):
    return CallOutcome(is_success, b"", spent, "", spent)


LIMITS = st.integers(21_000, 120_000) | st.integers(21_000, 150_000_000)


@given(st.tuples(LIMITS, LIMITS, LIMITS).map(sorted))
def test_gas_search_finds_the_minimum_gas_limit_within_the_error_margin(limits):
    spent, needed, allowed = limits
    attempts = []

    def attempt(gas):
        attempts.append(gas)
        return outcome(gas >= needed, spent)

    assert needed <= search_gas_limit(attempt, outcome(True, spent), allowed) <= min(allowed, needed * (1 + ESTIMATE_ERROR))
    assert len(set(attempts)) == len(attempts) <= 25
    assert all(gas < allowed for gas in attempts)


@given(LIMITS, st.integers(2, 50))
def test_gas_estimate_is_sufficient_even_if_more_gas_can_make_the_call_fail(spent, period):
    allowed = 150_000_000 * period
    assert search_gas_limit(lambda gas: outcome(gas % period == 0, spent), outcome(True, spent), allowed) % period == 0


def test_gas_search_near_its_deadline_stops_at_the_first_sufficient_limit():
    def search(is_late):
        tried = []

        def attempt(gas):
            tried.append(gas)
            return SimpleNamespace(success=gas >= 900_000, failed_calls=0)

        return search_gas_limit(attempt, SimpleNamespace(gas_needed=600_000, failed_calls=0), 30_000_000, lambda: is_late), len(tried)

    assert search(is_late=True) == (1_200_000, 2)
    precise, runs = search(is_late=False)
    assert 900_000 <= precise < 920_000
    assert runs > 5
