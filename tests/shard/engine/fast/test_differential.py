"""A sample of the random programs on which both engines must agree. `make differential` runs more."""

from collections import Counter

import pytest

from tests.e2e.clients import require_installed
from tests.shard.engine.fast.differential import run
from tests.shard.engine.fast.differential_deliveries import compare_deliveries
from tests.shard.engine.fast.real_contracts import UNISWAP_ARTIFACTS, compare_kit, compare_uniswap
from tests.shard.engine.fast.structured_programs import compare_structured
from tests.shard.engine.fast.worlds import compare_accounts, compare_bytes


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.release if seed >= 16 else ()) for seed in range(0, 48, 4)])
def test_fast_and_reference_engines_agree_on_random_programs(seed):
    pairs = [run(one) for one in range(seed, seed + 4)]
    assert any(pair.fast.engine.counts.messages for pair in pairs)
    assert all(sum(pair.statuses[status] for pair in pairs) > 0 for status in (0, 1))


@pytest.mark.parametrize(("compare", "seeds", "calls"), [(compare_structured, 8, 15), (compare_kit, 3, 30), (compare_uniswap, 1, 10)])
def test_engines_agree_on_compiled_and_compiler_like_contracts(compare, seeds, calls):
    if compare is compare_uniswap:
        require_installed("Uniswap v3", *UNISWAP_ARTIFACTS.values())
    seen = sum((compare(seed, calls) for seed in range(seeds)), Counter())
    assert seen.keys() >= {"native", "success", "mined"}
    # A contract usually reverts when its inner call runs out of gas.
    assert seen.keys() & {"out of gas", "execution reverted"}


@pytest.mark.parametrize("compare", [compare_accounts, compare_bytes])
def test_engines_agree_on_changes_of_accounts_and_on_random_bytes(compare):
    seen = sum(map(compare, range(25)), Counter())
    assert seen.keys() >= {"native traces", "successful calls", "successful transactions", "out of gas", "write protection"}


def test_engines_agree_on_deliveries_that_reach_each_rule_of_version_5():
    seen = sum(map(compare_deliveries, range(25)), Counter())
    assert seen.keys() >= {"payments to an alias's owner", "refunds with change", "refunds for missing code"}
    assert seen.keys() >= {"underpaid calls", "underpaid callbacks", "skipped", "native"}
