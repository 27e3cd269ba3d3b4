"""Whole networks with wide committees, under faults."""

import pytest

from shardnet.simulator import run

pytestmark = pytest.mark.release


@pytest.mark.parametrize("seed", range(1, 21))
def test_sixteen_validators_rotate_over_four_shards_under_faults(seed: int) -> None:
    report = run(seed, nodes=16, shards=4, views=40, faults="standard", executors="stand-in", committees="wide")
    assert report.violations == [], report.replay
    assert "handover" in report.events
    assert report.replay.endswith(" --committees wide")
