"""A sample of the comparison with ethereumjs. `make differential-ethereumjs` runs all of it."""

import itertools

import pytest

from shard.transactions.rlp import creation_address
from tests.e2e.clients import require_installed
from tests.needs import NEEDS_VECTORS
from tests.shard.engine.amsterdam.support import CAP, CLEAR, CONTRACT, LOG_GAS, PAY_ABSENT, RUN_LIBRARY, SET, account, block, transaction
from tests.shard.engine.ethereumjs.comparison import PACKAGE, SAME, started_oracle
from tests.shard.engine.ethereumjs.programs import random_case
from tests.shard.engine.ethereumjs.vectors import state_test_cases, with_reservoir


@pytest.fixture
def oracle():
    require_installed("ethereumjs", PACKAGE)
    with started_oracle() as started:
        yield started


def test_each_correction_removes_the_difference_of_one_small_program(oracle):
    cases = [
        block("5f5f5f5f600160095af1" + LOG_GAS),
        block(SET + RUN_LIBRARY + LOG_GAS, library=CLEAR),
        block(RUN_LIBRARY + "5f5f5f5f60c262020000f4" + PAY_ABSENT, transaction(gas=CAP + 1000), library="fe"),
        block("5f5f600bf0", transaction(gas=50_000)),
        block("", transaction(gas=2**32)),
        block("5f5f5ff0", others={creation_address(CONTRACT, 1): account(balance=1, nonce=0, storage={"0x0": "0x1"})}),
        block("61ef005f526002601e5ff0"),
    ]
    for name, case in zip(oracle.corrections, cases, strict=True):
        oracle.compare(case)
        assert oracle.blocks[f"differ until corrected: {name}"] == 1, oracle.report()


@NEEDS_VECTORS
@pytest.mark.long
def test_both_engines_agree_with_ethereumjs_on_state_tests(oracle):
    sample = list(itertools.islice(state_test_cases(), 0, None, 40))
    for case in (*sample, *filter(None, map(with_reservoir, sample))):
        oracle.compare(case)
    assert not oracle.unexplained, oracle.report()
    assert oracle.blocks[SAME] > 40


@pytest.mark.long
def test_both_engines_agree_with_ethereumjs_on_random_blocks(oracle):
    for seed in range(30):
        oracle.compare(random_case(seed))
    assert not oracle.unexplained, oracle.report()
    assert oracle.blocks[SAME] > 10
