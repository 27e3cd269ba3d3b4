"""The queries of the dashboard's tiles under `promtool test rules`, on simulated series. `tests/e2e/monitoring` renders the tiles."""

import math
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.docker.dashboard import expand, panel_titled, stat_panels
from tests.docker.series import END_SECONDS, HEAD, RULES, STEP_SECONDS, Curve, Network, frozen, promtool

pytestmark = pytest.mark.long

UP, ALERTS, AGE, RATE, IN_FLIGHT = "Nodes up", "Firing alerts", "Age of the last block", "Transactions per second", "Messages in flight"
SENT, BACKLOG = "shardnet_transactions_total", "shardnet_receipts_in_flight"
Shown = dict[str, dict[str, float]]
"""Values by panel title, and by the query's `refId` with the series' label `name`."""
FRESH = {"live shard 0": 0.0, "live shard 1": 0.0, "live beacon": 0.0}


def busy(job: str = "shardnet") -> Network:
    """Return a network with 10 transactions per second on each shard, and 7 messages in flight. Node 3 does not host shard 1."""
    return Network(job).set(SENT, lambda time: 10 * time).set(BACKLOG, lambda _: 7, source="0", destination="1")


def catching_up(pace: int) -> Curve:
    """Return a curve that grows by `pace` per second, but stands still from second 300 until the last scrape."""
    return lambda time: pace * (time if time >= END_SECONDS else frozen(time))


def check(folder: Path, network: Network, shown: Shown, at: int = END_SECONDS, job: str = "shardnet", has_rules: bool = True) -> None:
    """Assert that the panels have exactly these results at second `at`."""
    tests: list[dict[str, Any]] = []
    for title, values in shown.items():
        parts = (
            f'label_replace({expand(target["expr"], job)}, "tile", "{target["refId"]} $1", "name", "(.*)")'
            for target in panel_titled(title)["targets"]
        )
        query = " or ".join(f'sum by (tile) (label_replace({part}, "tile", "$1", "tile", "(.*?) ?"))' for part in parts)
        samples = [{"labels": f'{{tile="{name}"}}', "value": value} for name, value in values.items()]
        tests.append({"expr": f"round({query})", "eval_time": f"{at}s", "exp_samples": samples})
    case = {"interval": f"{STEP_SECONDS}s", "input_series": network.inputs(), "promql_expr_test": tests}
    path = folder / "cases.yml"
    path.write_text(yaml.safe_dump({"rule_files": [str(RULES)] * has_rules, "evaluation_interval": f"{STEP_SECONDS}s", "tests": [case]}))
    promtool("test", "rules", path)


@pytest.mark.parametrize("job", ["shardnet", "default/shardnet", "testnet"])
def test_healthy_network_counts_everything_once_and_ignores_other_jobs(tmp_path: Path, job: str) -> None:
    """The time is just before a scrape, when the samples are older than the stall timeout."""
    network = busy(job).beside(busy("shardnet-2").set(HEAD, frozen).stop(0, END_SECONDS, instance="node-0"))
    tolerated = {"A shard 0": 1.0, "A shard 1": 1.0, "A beacon": 1.0}
    shown: Shown = {UP: {"up": 4}, ALERTS: {"none": 0}, AGE: FRESH, RATE: {"A": 20}, IN_FLIGHT: {"A": 7}, "Failures tolerated": tolerated}
    check(tmp_path, network, shown, at=END_SECONDS - 1, job=job)


@pytest.mark.parametrize(("at", "alert"), [(390, "pending ChainStalled"), (END_SECONDS, "firing ChainStalled")])
def test_stalled_shard_is_named(tmp_path: Path, at: int, alert: str) -> None:
    ages = {"live shard 0": 0, "stalled shard 1": at - 300.0, "live beacon": 0}
    tolerated = {"A shard 0": 1.0, "A shard 1": 0.0, "A beacon": 1.0}
    check(tmp_path, busy().set(HEAD, frozen, chain="1"), {ALERTS: {alert: 1}, AGE: ages, "Failures tolerated": tolerated}, at=at)


def test_lagging_node_changes_neither_ages_nor_the_backlog(tmp_path: Path) -> None:
    network = busy().set(HEAD, frozen, instance="node-1").set(BACKLOG, lambda _: 500, instance="node-1")
    check(tmp_path, network, {AGE: FRESH, IN_FLIGHT: {"A": 7}, ALERTS: {"firing NodeBehind": 3}})


def test_node_that_catches_up_does_not_raise_the_rate(tmp_path: Path) -> None:
    network = busy().set(HEAD, catching_up(1), instance="node-1").set(SENT, catching_up(10), instance="node-1")
    check(tmp_path, network, {RATE: {"A": 20}})


def test_node_that_gave_up_a_shard_does_not_lower_the_rate(tmp_path: Path) -> None:
    network = busy().set(HEAD, lambda time: time if time < 300 else None, instance="node-1", chain="1", tag="latest")
    check(tmp_path, network.set(SENT, lambda time: 10 * frozen(time), instance="node-1", shard="1"), {RATE: {"A": 20}})


def test_slow_blocks_of_an_idle_network_are_no_stall(tmp_path: Path) -> None:
    network = Network().set("shardnet_stall_timeout_seconds", lambda _: 616).set(HEAD, lambda time: time // 600 * 600)
    check(tmp_path, network, {AGE: dict.fromkeys(FRESH, 570), RATE: {"A": 0}, ALERTS: {"none": 0}}, at=1170)


def test_development_chain_that_mines_hourly_never_stalls(tmp_path: Path) -> None:
    check(tmp_path, Network(interval_ms=3_600_000).set(HEAD, frozen), {AGE: dict.fromkeys(FRESH, 900)})


def test_block_ahead_of_the_clock_has_the_age_0(tmp_path: Path) -> None:
    check(tmp_path, Network().set(HEAD, lambda time: time + 5), {AGE: FRESH})


@pytest.mark.parametrize(("age", "state"), [(40, "live"), (60, "stalled")])
def test_shard_without_a_scraped_host_shows_its_finalized_block(tmp_path: Path, age: int, state: str) -> None:
    network = Network().set(HEAD, lambda time: time - age, chain="1").set(HEAD, lambda _: None, chain="1", tag="latest")
    check(tmp_path, network, {AGE: {"live shard 0": 0, f"{state} shard 1": age, "live beacon": 0}})


def test_one_node_down(tmp_path: Path) -> None:
    shown: Shown = {UP: {"up": 3, "down": 1}, ALERTS: {"firing NodeDown": 1}, AGE: FRESH, RATE: {"A": 20}, IN_FLIGHT: {"A": 7}}
    check(tmp_path, busy().stop(300, math.inf, instance="node-0"), shown)


def test_prometheus_without_the_rules_does_not_claim_that_no_alert_fires(tmp_path: Path) -> None:
    check(tmp_path, busy(), {ALERTS: {}, AGE: FRESH, RATE: {"A": 20}}, has_rules=False)


@pytest.mark.parametrize(("at", "alert"), [(300, "pending NodeDown"), (END_SECONDS, "firing NodeDown")])
def test_no_tile_has_a_value_from_nodes_that_are_down(tmp_path: Path, at: int, alert: str) -> None:
    shown: Shown = {panel["title"]: {} for panel in stat_panels()}
    check(tmp_path, busy().stop(300, math.inf), shown | {UP: {"up": 0, "down": 4}, ALERTS: {alert: 4}}, at=at)


def test_no_tile_has_a_value_for_a_job_without_targets(tmp_path: Path) -> None:
    check(tmp_path, busy("other"), {panel["title"]: {} for panel in stat_panels()})
