"""A leader limits its code gas only on evidence that a quorum is slower than itself."""

import pytest

from node.core.production.network.code_gas_limit import LAPSE_BLOCKS, CodeGasLimit, ProposedBlock
from primitives.parameters import Parameters

MILLION = 1_000_000
TARGET_MS = 1250
TIMEOUT_MS = 1750


def after(*views):
    """Return the limit after this node's views, each given as (code gas, own CPU ms, ms until its end, whether it was notarized)."""
    limit = CodeGasLimit(Parameters(execution_budget_ms=1000, delta_ms=250))
    for gas, worked_ms, took_ms, is_notarized in views:
        limit.on_proposed(ProposedBlock(b"own", gas, worked_ms, 5000, 250))
        limit.on_view(b"own" if is_notarized else b"other", 5000 + took_ms)
        limit.on_view(b"other", 99_000)
    return limit


TIMED_OUT = (80 * MILLION, 50, TIMEOUT_MS, False)


@pytest.mark.parametrize(
    "view",
    [
        pytest.param((80 * MILLION, 50, 2 * TARGET_MS, True), id="a little late"),
        pytest.param((80 * MILLION, 50, 600, False), id="skipped early"),
        pytest.param((80 * MILLION, 500, TIMEOUT_MS, False), id="slow on the leader too"),
        pytest.param((5 * MILLION, 2000, 6000, True), id="slow transaction on busy machines"),
        pytest.param((MILLION, 1, 60_000, False), id="little code"),
    ],
)
def test_no_limit_without_evidence_of_a_slower_quorum(view):
    assert after(view).gas_max is None
    assert after(view).extra_gas(2000) == 0


def test_timeouts_lower_the_limit_down_to_the_gas_of_mandatory_calls():
    assert after(TIMED_OUT).gas_max == 10 * MILLION
    assert after(TIMED_OUT, (4 * MILLION, 3, TIMEOUT_MS, False)).gas_max == MILLION


def test_late_block_sets_the_limit_to_what_the_quorum_executes_in_time():
    limit = after((60 * MILLION, 40, 12 * TARGET_MS, True))
    assert (limit.gas_max, limit.extra_gas(2 * TARGET_MS)) == (5 * MILLION, 10 * MILLION)


@pytest.mark.parametrize(
    ("gas", "took_ms", "expected"), [(10, 10, 40), (10, TARGET_MS // 2, 20), (10, TARGET_MS, 10), (10, 2 * TARGET_MS, 5), (0, 10, 10)]
)
def test_limit_follows_the_speed_of_notarized_blocks(gas, took_ms, expected):
    assert after(TIMED_OUT, (gas * MILLION, 5, took_ms, True)).gas_max == expected * MILLION


def test_limit_lapses_unless_blocks_confirm_it():
    empty, full = (0, 0, 10, True), (10 * MILLION, 5, TARGET_MS, True)
    almost = [empty] * (LAPSE_BLOCKS - 1)
    assert after(TIMED_OUT, *almost, full, *almost).gas_max == 10 * MILLION
    assert after(TIMED_OUT, *almost, empty).gas_max is None
