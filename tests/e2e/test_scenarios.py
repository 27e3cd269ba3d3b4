"""Scenarios on real nodes: those about the network itself need small blocks and short epochs."""

import json
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

from shardnet.apps.scenarios.packs import OF_CONTRACTS, OF_NETWORK
from tests.e2e.harness import Cluster, make_options, running
from tests.shardnet.apps.scenarios.test_playing import is_near

SECONDS_MAX = 600
KILLED_IN = list(OF_CONTRACTS) if os.environ.get("SCENARIOS") == "all" else ["art"]
"""Scenarios in which a node is killed. All of them take a quarter of an hour."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    options = make_options(1)
    small = replace(options, validators_per_node=4, epoch_length=4, block_time_ms=250, idle_block_time_ms=250, gas_limit=2_000_000)
    with running(tmp_path_factory.mktemp("scenarios") / "network", small) as cluster:
        yield cluster


@pytest.mark.long
@pytest.mark.timeout(SECONDS_MAX + 60)
@pytest.mark.parametrize("name", OF_NETWORK)
def test_money_of_the_network_adds_up(cluster: Cluster, name: str) -> None:
    played = cluster.command("scenario", "run", name, "--yes", "--json", seconds=SECONDS_MAX)
    assert played.returncode == 0, played.stdout + played.stderr
    told = json.loads(played.stdout)
    rows = {row[0]: dict(zip(told["accounts"]["coins"]["columns"][1:], map(int, row[1:]), strict=True))
            for row in told["accounts"]["coins"]["rows"]}  # fmt: skip
    assert rows["all"]["earned"] == rows["all"]["spent"] > 0
    assert rows["all"]["change"] == 0
    assert min(rows[who]["earned"] for who in ("burned", "treasury", "stakers")) > 0


def earnings(cluster: Cluster, name: str) -> dict[tuple[str, str], int]:
    """What everybody earned in a scenario about contracts, by money and actor."""
    played = cluster.command("scenario", "run", name, "--json", seconds=SECONDS_MAX)
    assert played.returncode == 0, played.stdout + played.stderr
    return {(money, row[0]): int(row[1]) for money, table in json.loads(played.stdout)["accounts"].items() for row in table["rows"]}


@pytest.mark.long
@pytest.mark.timeout(SECONDS_MAX + 60)
@pytest.mark.parametrize("name", KILLED_IN)
def test_a_node_that_is_killed_changes_no_earnings(tmp_path: Path, name: str) -> None:
    with running(tmp_path / "network", make_options()) as cluster, ThreadPoolExecutor(1) as player:
        undisturbed = earnings(cluster, name)
        again = player.submit(earnings, cluster, name)
        cluster.wait_growth(0, 5)
        assert not again.done(), "it is in the middle"
        cluster.kill(2)
        assert again.result().keys() == undisturbed.keys()
        assert {key: wei for key, wei in again.result().items() if not is_near(name, wei, undisturbed[key])} == {}
        assert any(undisturbed.values())
