"""The scenarios about the network itself, on a real node. They need small blocks and short epochs."""

import json
from collections.abc import Iterator
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from shardnet.apps.scenarios.packs import OF_NETWORK
from shardnet.apps.scenarios.parameters import declared
from shardnet.apps.scenarios.script import built_in
from tests.e2e.harness import NodeCluster, make_options, running

SECONDS_MAX = 600
COIN = 10**18

pytestmark = [pytest.mark.release, pytest.mark.timeout(SECONDS_MAX + 60)]


def small_network(folder: Path, block_time_ms: int) -> AbstractContextManager[NodeCluster]:
    times = {"block_time_ms": block_time_ms, "idle_block_time_ms": block_time_ms}
    return running(folder / "network", replace(make_options(1), validators_per_node=4, epoch_length=4, gas_limit=2_000_000, **times))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with small_network(tmp_path_factory.mktemp("scenarios"), 250) as cluster:
        yield cluster


def play(cluster: NodeCluster, name: str, *options: str) -> dict[str, Any]:
    """Run a scenario, require that its accounts add up, and return its report."""
    played = cluster.command("scenario", "run", name, "--yes", "--json", *options, seconds=SECONDS_MAX)
    assert played.returncode == 0, played.stdout + played.stderr
    told = json.loads(played.stdout)
    whole = rows_of(told["accounts"]["coins"])["all"]
    assert int(whole["earned"]) == int(whole["spent"]) > 0
    assert int(whole["change"]) == 0
    return told


def rows_of(table: dict[str, Any]) -> dict[str, dict[str, str]]:
    return {row[0]: dict(zip(table["columns"], row, strict=True)) for row in table["rows"]}


@pytest.mark.parametrize("name", OF_NETWORK)
def test_earnings_equal_spending_in_each_network_scenario_on_a_real_node(cluster: NodeCluster, name: str) -> None:
    rows = rows_of(play(cluster, name)["accounts"]["coins"])
    assert min(int(rows[who]["earned"]) for who in ("burned", "treasury", "stakers")) > 0


def play_at_end(cluster: NodeCluster, name: str, end: str, **others: str) -> dict[str, Any]:
    """Run a scenario with each parameter at its "lowest" or "highest" value. `others` gives another end for some parameters."""
    values = {key: each.show(getattr(each.parameter, others.get(key, end))) for key, each in declared(built_in(name).module).items()}
    told = play(cluster, name, *(f"--set={key}={value}" for key, value in values.items()))
    assert told["parameters"] == values
    return told


def require_commission_of_ada(told: dict[str, Any]) -> None:
    """Ada keeps 5 % of her delegators' rewards, and they gain the other 95 %."""
    providers, delegators = map(rows_of, told["tables"])
    assert int(providers["Ada"]["earned by service"]) == pytest.approx(int(delegators["with Ada"]["gain"]) * 5 / 95, rel=1e-6)


def test_network_scenarios_with_the_lowest_parameters(tmp_path: Path) -> None:
    with small_network(tmp_path, 200) as cluster:
        fees = play_at_end(cluster, "fees", "lowest")
        inflation = play_at_end(cluster, "inflation", "lowest", less="highest")
        staking = play_at_end(cluster, "staking", "lowest")
    # At this rate, the first phase may end before the first payment is due.
    has_paid = fees["tables"][0]["rows"][0][2] != "0"
    assert ("the fee did not rise" if has_paid else "too small to send a payment") in fees["lesson"]
    assert fees["tables"][0]["rows"][1] == ["together", "1", "0", None, None, None, None]

    per_epoch = rows_of(inflation["tables"][0])
    burned, paid = (int(per_epoch[row]["burning 0 %"]) for row in ("burned coins", "users pay as fees"))
    assert burned < paid / 10, "only the rewards of missed votes are burned"
    assert inflation["tables"][1]["columns"][0] == "after 1 year"

    require_commission_of_ada(staking)
    providers, delegators = map(rows_of, staking["tables"])
    assert providers["Bo"]["commission"] == "0 % → 1 %"
    assert int(delegators["left Bo later"]["gain"]) == pytest.approx(-COIN, rel=0.1), "two users lose half a coin each"
    assert staking["lesson"] == "A low rate is not a safe rate. Stake that is leaving can still be slashed."


def test_network_scenarios_with_the_highest_parameters(tmp_path: Path) -> None:
    with small_network(tmp_path, 200) as cluster:
        fees = play_at_end(cluster, "fees", "highest")
        inflation = play_at_end(cluster, "inflation", "highest", less="lowest")
        staking = play_at_end(cluster, "staking", "highest")
        kept = int(cluster.client().call("beacon_getStakes")["validators"][1]["stake"], 16)
    assert "still charges" in fees["lesson"]

    assert int(rows_of(inflation["tables"][0])["stakers earn from fees"]["burning 90 %"]) == 0
    assert any("too few unstaked coins" in note for note in inflation["notes"])

    require_commission_of_ada(staking)
    providers, delegators = map(rows_of, staking["tables"])
    assert int(providers["Bo"]["slashed"]) == pytest.approx(kept, rel=1e-6), "Bo loses half of its stake"
    assert int(delegators["left Bo later"]["gain"]) > 0 > int(delegators["stayed with Bo"]["gain"])
    assert staking["lesson"].startswith("A commission says nothing about a validator's safety. The late leavers lost nothing")
