"""A backlog beside local traffic loses no call: rules 5 never skip one, and under rules 4 the leaders hold the base fee."""

import pytest

from tests.simulation.backlogs.loads import draw_load
from tests.simulation.backlogs.world import drain

FULL_SHARD = 24
"""In this load, local users would fill every block by themselves."""
FURTHER_SEEDS = (*range(24), 37, 50, 60)
SKIPPING_RISE = 20
"""The rise of the base fee beyond which rules 4 skip that load's cheaper calls."""


@pytest.mark.long
def test_full_shard_runs_every_call_whether_the_leaders_hold_the_base_fee_or_not():
    old = drain(draw_load(FULL_SHARD), rules=4)
    new = drain(draw_load(FULL_SHARD), rules=5)
    assert (old.skipped, new.skipped) == (0, 0)
    assert old.peak_fee < SKIPPING_RISE < new.peak_fee


@pytest.mark.release
@pytest.mark.parametrize("seed", FURTHER_SEEDS)
@pytest.mark.parametrize("rules", [4, 5])
def test_no_call_is_skipped(seed, rules):
    assert drain(draw_load(seed), rules).skipped == 0
