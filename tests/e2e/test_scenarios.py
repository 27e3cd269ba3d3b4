"""The scenarios about the network itself, on a real node. They need small blocks and short epochs."""

import json
from collections.abc import Iterator
from dataclasses import replace

import pytest

from shardnet.apps.scenarios.packs import OF_NETWORK
from tests.e2e.harness import NodeCluster, make_options, running

SECONDS_MAX = 600


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    options = make_options(1)
    small = replace(options, validators_per_node=4, epoch_length=4, block_time_ms=250, idle_block_time_ms=250, gas_limit=2_000_000)
    with running(tmp_path_factory.mktemp("scenarios") / "network", small) as cluster:
        yield cluster


@pytest.mark.release
@pytest.mark.timeout(SECONDS_MAX + 60)
@pytest.mark.parametrize("name", OF_NETWORK)
def test_earnings_equal_spending_in_each_network_scenario_on_a_real_node(cluster: NodeCluster, name: str) -> None:
    played = cluster.command("scenario", "run", name, "--yes", "--json", seconds=SECONDS_MAX)
    assert played.returncode == 0, played.stdout + played.stderr
    told = json.loads(played.stdout)
    rows = {
        row[0]: dict(zip(told["accounts"]["coins"]["columns"][1:], map(int, row[1:]), strict=True))
        for row in told["accounts"]["coins"]["rows"]
    }
    assert rows["all"]["earned"] == rows["all"]["spent"] > 0
    assert rows["all"]["change"] == 0
    assert min(rows[who]["earned"] for who in ("burned", "treasury", "stakers")) > 0
