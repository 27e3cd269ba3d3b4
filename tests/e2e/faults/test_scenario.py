"""A scenario on four real nodes, one of which is killed in the middle."""

import json
import os
from pathlib import Path
from typing import Any

import pytest

from shardnet.apps.scenarios.packs import OF_CONTRACTS
from tests.e2e.harness import SHARDS, make_options, running, wait_for
from tests.shardnet.apps.scenarios.network import Network
from tests.shardnet.apps.scenarios.test_playing import is_near, play

KILLED_IN = list(OF_CONTRACTS) if os.environ.get("SCENARIOS") == "all" else ["art"]
"""The scenarios in which a node is killed. `SCENARIOS=all` runs all ten."""
SENTENCES_BEFORE_KILL = 3
SCENARIO_SECONDS_MAX = 600


def earnings(outcome: dict[str, Any]) -> dict[tuple[str, str], int]:
    """Return the earnings by currency and actor."""
    return {(money, row[0]): int(row[1]) for money, table in outcome["accounts"].items() for row in table["rows"]}


@pytest.mark.timeout(660)
@pytest.mark.parametrize("name", KILLED_IN)
def test_killing_a_node_during_a_scenario_does_not_change_its_earnings(tmp_path: Path, name: str) -> None:
    undisturbed = earnings(play(name, Network(SHARDS)).as_json())
    with running(tmp_path / "network", make_options()) as cluster, cluster.background("scenario", "run", name, "--json") as run:
        wait_for("start of the scenario", lambda: run.stderr.read_text().count("\n") >= SENTENCES_BEFORE_KILL)
        assert run.process.poll() is None
        cluster.kill(2)
        assert run.wait(SCENARIO_SECONDS_MAX) == 0
        disturbed = earnings(json.loads(run.stdout.read_text()))
    assert disturbed.keys() == undisturbed.keys()
    assert {key: wei for key, wei in disturbed.items() if not is_near(name, wei, undisturbed[key])} == {}
    assert any(undisturbed.values())
