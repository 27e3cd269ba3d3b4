"""Amsterdam's state tests that are excluded for the size of their transaction fail for no other reason."""

import pytest

from shard.transactions import decoding
from tests.conformance.cases import judge, load_exclusions
from tests.conformance.suites import cases_of
from tests.needs import NEEDS_VECTORS


@NEEDS_VECTORS
@pytest.mark.parametrize("suite", ["eest_state_amsterdam", "eest_state_amsterdam_fast"])
def test_oversized_transactions_pass_without_the_size_limit(suite, monkeypatch):
    monkeypatch.setattr(decoding, "TRANSACTION_BYTES_MAX", 2**21)
    exclusions = [exclusion for exclusion in load_exclusions() if "128 KiB" in exclusion.reason]
    oversized = [case for case in cases_of(suite) if any(exclusion.covers(suite, case.name) for exclusion in exclusions)]
    outcome = judge(suite, oversized, [])
    assert (outcome.passed, outcome.failed) == (24, {})
