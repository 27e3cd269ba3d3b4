"""Deadline checks do not change the result of a transaction."""

from unittest.mock import Mock

import pytest

from tests.shard.engine.amsterdam.support import LIBRARY, LOG_GAS, REVERT, RUN_LIBRARY, SET, authorization, block, transaction
from tests.shard.engine.state_tests import StateTestBlock
from tests.shard.engine.support import address

LOOP = "6107d05b600190038060035750"
"""Counts down from 2,000. It must be at the start of the code."""
CASES = {
    "creation": block(LOOP + "6360015ff35f525f6004601c5ff55f55" + LOG_GAS),
    "reverted call": block(RUN_LIBRARY + LOG_GAS, library=LOOP + SET + REVERT),
    "delegation": block("", transaction(address(1), authorizations=[authorization(1, LIBRARY)]), library=LOOP + SET + LOG_GAS),
    "precompiles": block(LOOP + "".join(f"60205f60c0602060{number:02x}5afa5f5160{number:02x}55" for number in range(1, 9)) + LOG_GAS),
}


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_execution_with_deadline_checks_gives_the_same_result(case):
    def result(meter):
        running = StateTestBlock(case.pre, case.env, 1, "Prague", None)
        outcome = running.apply(case.transactions[0][0], meter)
        assert (outcome.status, len(outcome.logs)) == (1, 1)
        return outcome.gas_used, outcome.logs, running.commit()

    meter = Mock(return_value=None)
    assert result(meter) == result(None)
    assert meter.call_count > 1
