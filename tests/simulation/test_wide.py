"""Whole networks with wide committees, under faults."""

import pytest

from shardnet.simulator import run
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.world import World

pytestmark = pytest.mark.release


@pytest.mark.parametrize("seed", range(1, 21))
def test_sixteen_validators_rotate_over_four_shards_under_faults(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    # Views restart with each committee, so a run that counts only views idles through four more epochs. Two seeds keep that tail.
    monkeypatch.setattr(World, "counts_blocks", seed > 2)
    rules = RulesChoice(rules_version=3 + seed % 3)
    report = run(seed, nodes=16, shards=4, views=40, faults="standard", executors="stand-in", committees="wide", rules=rules)
    assert report.violations == [], report.replay
    assert "handover" in report.events
    assert report.replay.endswith(f" --committees wide --rules {rules.rules_version}")
