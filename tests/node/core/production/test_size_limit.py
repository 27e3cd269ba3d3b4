"""The limit on a leader's bytes follows the time that its proposals take."""

import pytest

from node.core.production.network.code_gas_limit import ProposedBlock
from node.core.production.network.size_limit import BYTES_MIN, LAPSE_BLOCKS, SizeLimit
from primitives.parameters import Parameters

TARGET_MS = 1000


@pytest.fixture
def limit():
    return SizeLimit(Parameters(delta_ms=250, execution_budget_ms=750))


def propose(limit, size_bytes, took_ms=1500, *, fails=False, has_slow_links=True, worked_ms=1, delta_ms=250):
    limit.on_proposed(ProposedBlock(b"own", 0, worked_ms, 0, delta_ms, size_bytes))
    limit.on_view(b"parent" if fails else b"own", took_ms, has_slow_links=has_slow_links)
    return limit.bytes_max


def test_each_failure_lowers_the_limit_down_to_its_minimum(limit):
    assert [propose(limit, 130_000, fails=True) for _ in range(4)] == [65_536, 16_384, BYTES_MIN, BYTES_MIN]


@pytest.mark.parametrize(("size_bytes", "facts"), [(1000, {}), (10**6, {"has_slow_links": False}), (10**6, {"worked_ms": 1000})])
def test_failure_with_another_cause_sets_no_limit(limit, size_bytes, facts):
    assert propose(limit, size_bytes, fails=True, **facts) is None


def test_only_a_very_late_success_sets_a_limit(limit):
    assert propose(limit, 10**6, 2 * TARGET_MS) is None
    assert propose(limit, 10**6, 10 * TARGET_MS) == 10**5


def test_full_blocks_move_the_limit_towards_the_target_until_it_is_lifted(limit):
    propose(limit, 10**6, fails=True)
    assert propose(limit, 60_000, 2 * TARGET_MS) == 30_000
    assert propose(limit, 30_000, TARGET_MS // 2) == 60_000
    assert [propose(limit, limit.bytes_max, 10) for _ in range(3)] == [240_000, 960_000, None]


def test_blocks_stay_small_enough_for_long_timeouts_to_shrink(limit):
    propose(limit, 10**6, fails=True)
    assert propose(limit, 60_000, 8000, delta_ms=8000) < 60_000


def test_unused_limit_lapses(limit):
    propose(limit, 10**6, fails=True)
    assert [propose(limit, 700) for _ in range(LAPSE_BLOCKS)] == [65_536] * (LAPSE_BLOCKS - 1) + [None]
