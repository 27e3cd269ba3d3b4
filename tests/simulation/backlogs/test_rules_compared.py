"""Rules 4 skip no more calls than rules 3, and drain a backlog more slowly only if that saves calls."""

import pytest

from tests.simulation.backlogs.loads import draw_load
from tests.simulation.backlogs.world import drain

BURST_BEHIND_A_BACKLOG = 50
"""In this load, a leader that slows down only when the base fee is near the calls' limit skips over twice as many as rules 3."""
FURTHER_SEEDS = (*range(24), 37, 60)


@pytest.mark.long
@pytest.mark.parametrize("seed", [BURST_BEHIND_A_BACKLOG, *(pytest.param(seed, marks=pytest.mark.release) for seed in FURTHER_SEEDS)])
def test_rules_4_do_no_worse_than_rules_3(seed):
    load = draw_load(seed)
    old = drain(load, rules=3)
    new = drain(load, rules=4)
    assert new.skipped <= old.skipped
    assert new.seconds <= old.seconds or new.skipped < old.skipped


@pytest.mark.release
def test_short_backlog_on_a_full_shard_outruns_the_base_fee():
    load = draw_load(9)
    assert drain(load, rules=4).skipped == 0 < drain(load, rules=3).skipped
