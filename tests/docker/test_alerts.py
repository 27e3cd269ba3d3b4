"""The alert rules under `promtool test rules`. Every input series has the name and labels of one that a node exports."""

import math
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from node.monitoring.collectors import FLOOD_MIN
from tests.docker.dockerfile import ROOT
from tests.docker.series import (
    CLOCK,
    END_SECONDS,
    HEAD,
    MISSING,
    RULES,
    STEP_SECONDS,
    TOLERATED,
    Curve,
    Network,
    exported,
    frozen,
    named_metrics,
    promtool,
    selector,
)

pytestmark = pytest.mark.long

AGE = "shardnet_oldest_undelivered_receipt_seconds"
CLOSED = "shardnet_channel_closed"
SLOW = "shardnet_pool_slow_transactions"
SLASHED = "shardnet_validator_slashed"
HALTED = "shardnet_chain_halted"
WEEK_LEFT = "ShardnetDiskFullWithinWeek"
HOUR_SECONDS = 3600
Firing = dict[str, tuple[Network, str, dict[str, str], str]]
"""Scenarios by name: the network, and the name, labels and summary of its alert."""


def quiet() -> dict[str, Network]:
    """Return the scenarios in which no alert may ever fire."""
    idle = Network().set("shardnet_stall_timeout_seconds", lambda _: 616).set(HEAD, lambda time: time // 600 * 600)
    idle.set(HEAD, lambda time: time // 600 * 600 - 590, chain="0", tag="finalized").set(AGE, lambda time: time % 600, source="2")
    restarted = Network().set(HEAD, lambda time: time if time >= 750 else frozen(time), instance="node-1")
    return {
        "healthy": Network(),
        "idle, with a block every ten minutes": idle,
        "a node restarts and catches up": restarted.stop(300, 540, instance="node-1"),
        "all nodes restart": Network().set(HEAD, lambda time: time if time >= 600 else frozen(time)).stop(300, 540),
        "a node gives up a shard": Network().set(
            HEAD, lambda time: time if time < 300 else None, instance="node-1", chain="1", tag="latest"
        ),
        "a development chain that mines hourly": Network(interval_ms=3_600_000).set(HEAD, frozen),
        "three nodes tolerate no failure by design": Network(nodes=3),
        "a node is upgraded": Network().set(TOLERATED, lambda time: int(not 300 <= time < 540)),
        "one node hears no votes": Network().set(TOLERATED, lambda _: 0, instance="node-1"),
        "a few slow transactions wait": Network().set(SLOW, lambda _: FLOOD_MIN - 1),
        "a burst of slow transactions is mined": Network().set(SLOW, lambda time: 60 * (time == 300)),
        "a channel closes for a moment": Network().set(CLOSED, lambda time: int(time == 300)),
        "messages take a minute": Network().set(AGE, lambda _: 60),
        "a disk with a month left": Network().set("shardnet_disk_time_left_seconds", lambda _: 2_600_000),
        "clocks differ a little": Network().set(CLOCK, lambda time: time + 0.4).set(CLOCK, lambda time: time - 0.4, instance="node-1"),
        "a busy node responds late": Network().set(CLOCK, lambda time: time + 3).set("scrape_duration_seconds", lambda _: 3.1),
        "another job is down": Network().beside(Network("other").stop(0, math.inf)),
    }


def firing() -> Firing:
    """Return the scenarios that end with exactly one alert."""
    return progress_alerts() | node_alerts() | mistake_alerts()


def progress_alerts() -> Firing:
    """Return the scenarios in which a chain, a node or a message stops making progress, or is about to."""
    one = {"instance": "node-1"}
    # Only node 1 is behind on the beacon chain, so only its view of messages and channels is out of date.
    lagging = Network().set(HEAD, frozen, tag="finalized", **one).set(HEAD, frozen, chain="2", **one)
    lagging.set(AGE, lambda time: time - frozen(time), **one).set(CLOSED, lambda time: int(time >= 300), **one)
    # A restart resets the age that a node reports.
    waiting = Network().set(AGE, lambda time: time, source="0", destination="1").set(AGE, lambda time: time % 120, **one)
    without_votes = Network().set(HEAD, frozen, chain="1").set(MISSING, lambda _: 1, chain="0", validator="0")
    without_votes.set(MISSING, lambda _: 1, **one).beside(Network("staging/shardnet").set(MISSING, lambda _: 1))
    for validator in "23":
        without_votes.set(MISSING, lambda _: 1, chain="1", validator=validator)
    return {
        "a shard lacks two validators": (
            without_votes,
            "ShardnetChainStalled",
            {"chain": "1"},
            "Chain 1 has finalized no block for 15m 0s. No vote comes from validator 2, 3.",
        ),
        "a shard has lost a seat, and changes its committee often": (
            Network().set(TOLERATED, lambda time: 0 if time % 120 else None, chain="0"),
            "ShardnetNoFailureTolerated",
            {"chain": "0"},
            "Chain 0 may stall if one more node fails.",
        ),
        "a shard stalls beside a healthy network": (
            Network().set(HEAD, frozen, chain="1").beside(Network("staging/shardnet")),
            "ShardnetChainStalled",
            {"chain": "1"},
            "Chain 1 has finalized no block for 15m 0s.",
        ),
        "a shard is not crosslinked": (
            Network().set(HEAD, frozen, chain="0", tag="finalized"),
            "ShardnetChainStalled",
            {"chain": "0"},
            "Chain 0 has finalized no block for 15m 0s.",
        ),
        "a shard halts on one node": (
            Network().set(HEAD, frozen, chain="0", tag="latest", **one),
            "ShardnetNodeBehind",
            one | {"chain": "0", "tag": "latest"},
            "node-1 is 15m 0s behind on chain 0.",
        ),
        "a node misses a delivery": (
            lagging,
            "ShardnetNodeBehind",
            one | {"chain": "2", "tag": "latest"},
            "node-1 is 15m 0s behind on chain 2.",
        ),
        "a node stops": (Network().stop(300, math.inf, **one), "ShardnetNodeDown", one, "node-1 does not respond."),
        "a channel is closed": (
            Network().set(CLOSED, lambda _: 1, source="0", destination="1"),
            "ShardnetChannelClosed",
            {"source": "0", "destination": "1"},
            "The channel from shard 0 to shard 1 is closed.",
        ),
        "a message waits": (
            waiting,
            "ShardnetMessageUndelivered",
            {"source": "0", "destination": "1"},
            "A message from chain 0 to chain 1 has waited for 20m 0s.",
        ),
    }


def node_alerts() -> Firing:
    """Return the scenarios in which a node reports a problem with its pool, the supply or its disk."""
    one = {"instance": "node-1"}
    unsound = "The supply of coins does not add up on node-1, which has stopped voting."
    return {
        "an executor hangs": (
            Network().set("shardnet_executor_unresponsive", lambda _: 1, shard="1", **one),
            "ShardnetExecutorHung",
            one | {"shard": "1"},
            "The executor of shard 1 does not respond on node-1.",
        ),
        "endless transactions flood a shard": (
            Network().set(SLOW, lambda _: FLOOD_MIN, shard="1", **one),
            "ShardnetSlowTransactionFlood",
            {"shard": "1"},
            "16 slow transactions wait on shard 1.",
        ),
        "a wei is missing": (Network().set("shardnet_supply_imbalance_wei", lambda _: -1, **one), "ShardnetSupplyBroken", one, unsound),
        "a shard's balances are wrong": (Network().set("shardnet_unsound_total", lambda _: 1, **one), "ShardnetSupplyBroken", one, unsound),
        "a disk fills": (
            Network().set("shardnet_disk_warning", lambda _: 1, **one).set("shardnet_disk_time_left_seconds", lambda _: 7200),
            "ShardnetDiskFilling",
            one,
            "The disk of node-1 will be full in 2h 0m 0s.",
        ),
        "a disk stays nearly full": (
            Network().set("shardnet_disk_warning", lambda _: 1, **one),
            "ShardnetDiskFilling",
            one,
            "The disk of node-1 is nearly full.",
        ),
    }


def mistake_alerts() -> Firing:
    """Return the scenarios of an operator's mistakes: with releases, restores, keys and clocks."""
    one = {"instance": "node-1"}
    beacon = one | {"chain": "2"}
    return {
        "a chain halts": (
            Network(nodes=2).set(HALTED, lambda _: 1, **beacon),
            "ShardnetChainHalted",
            beacon,
            "Chain 2 has halted on node-1.",
        ),
        "histories conflict": (
            Network(nodes=2).set("shardnet_history_conflict", lambda _: 1, **beacon),
            "ShardnetHistoryConflict",
            beacon,
            "node-1 knows of another history of chain 2.",
        ),
        "a key runs twice": (
            Network(nodes=2).set("shardnet_validators_withheld", lambda _: 1, **one),
            "ShardnetKeyUsedTwice",
            one,
            "A validator key of node-1 votes on another machine.",
        ),
        "a validator is slashed": (
            Network(nodes=2).set(SLASHED, lambda time: int(time >= 300)),
            "ShardnetValidatorSlashed",
            {"validator": "0"},
            "Validator 0 has been slashed.",
        ),
        "a stale peer keeps dialing": (
            Network(nodes=2).set("shardnet_stale_peers_refused_total", lambda time: time // 300, **one),
            "ShardnetStalePeer",
            one,
            "node-1 refuses a peer whose data is from before a restore.",
        ),
        "a clock is fast": (
            Network(nodes=2).set(CLOCK, lambda time: time + 30, **one),
            "ShardnetClockWrong",
            one,
            "The clock of node-1 is off by +30.0 s.",
        ),
        "a clock is slow": (
            Network(nodes=2).set(CLOCK, lambda time: time - 2, **one),
            "ShardnetClockWrong",
            one,
            "The clock of node-1 is off by -2.0 s.",
        ),
    }


def alerts() -> dict[str, Any]:
    return {rule["alert"]: rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"] if "alert" in rule}


def case(name: str, network: Network, alert: str = "") -> dict[str, Any]:
    """Return a promtool test in which no alert but `alert` ever fires."""
    others = f'count_over_time(ALERTS{{alertstate="firing", alertname!="{alert}"}}[1h])'
    never = {"expr": others, "eval_time": f"{END_SECONDS}s", "exp_samples": []}
    return {"name": name, "interval": f"{STEP_SECONDS}s", "input_series": network.inputs(), "promql_expr_test": [never]}


def run_cases(cases: list[dict[str, Any]], folder: Path, step_seconds: int = STEP_SECONDS) -> None:
    path = folder / "cases.yml"
    path.write_text(yaml.safe_dump({"rule_files": [str(RULES)], "evaluation_interval": f"{step_seconds}s", "tests": cases}))
    promtool("test", "rules", path)


def test_healthy_network_raises_no_alert(tmp_path: Path) -> None:
    run_cases([case(name, network) for name, network in quiet().items()], tmp_path)


def test_each_fault_raises_its_alert_and_no_other(tmp_path: Path) -> None:
    cases, rules, scenarios = [], alerts(), firing()
    assert {alert for _, alert, _, _ in scenarios.values()} == rules.keys() - {WEEK_LEFT}
    for name, (network, alert, labels, summary) in scenarios.items():
        rule = rules[alert]
        wanted = {
            "exp_labels": {"job": "shardnet"} | labels | rule["labels"],
            "exp_annotations": rule["annotations"] | {"summary": summary},
        }
        cases.append(
            case(name, network, alert) | {"alert_rule_test": [{"eval_time": f"{END_SECONDS}s", "alertname": alert, "exp_alerts": [wanted]}]}
        )
    run_cases(cases, tmp_path)


def test_slashing_alert_ends_after_an_hour_and_does_not_return_after_an_outage(tmp_path: Path) -> None:
    series = {"series": selector(SLASHED, {"job": "shardnet", "validator": "2"}), "values": "0x9 1x69 stale _x29 1x60"}
    fired = [{"labels": "{}", "value": 3600 // STEP_SECONDS}]
    evaluations = {"expr": "sum(count_over_time(ALERTS[3h]))", "eval_time": "170m", "exp_samples": fired}
    run_cases([{"interval": "1m", "input_series": [series], "promql_expr_test": [evaluations]}], tmp_path)


def test_closure_of_two_minutes_raises_its_alert_until_the_channel_reopens(tmp_path: Path) -> None:
    network = Network().set(CLOSED, lambda time: int(300 <= time < 420), source="0", destination="1")
    network.set(CLOSED, lambda _: 0, instance="node-1")  # One node has not seen the closure.
    count = 'count(ALERTS{alertstate="firing", alertname="ShardnetChannelClosed"}) or vector(0)'
    expected = {300: 0, 330: 1, 390: 1, 420: 0}
    checks = [{"expr": count, "eval_time": f"{time}s", "exp_samples": [{"labels": "{}", "value": expected[time]}]} for time in expected]
    run_cases([case("a jam", network) | {"promql_expr_test": checks}], tmp_path)


def disk_case(name: str, free_gb: Curve, firing_hours: range = range(0), warns_from_hour: float = math.inf) -> dict[str, Any]:
    """Return a promtool test of five days, in which `WEEK_LEFT` fires exactly in `firing_hours`. `free_gb` takes the hour."""
    hours = range(121)
    values = {
        "shardnet_disk_free_bytes": ["stale" if each is None else str(round(each * 1e9)) for each in map(free_gb, hours)],
        "shardnet_disk_warning": [str(int(hour >= warns_from_hour)) for hour in hours],
    }
    series = [{"series": selector(metric, {"instance": "node-1"}), "values": " ".join(values[metric])} for metric in values]
    count = f'sum(count_over_time(ALERTS{{alertstate="firing", alertname="{WEEK_LEFT}"}}[1w])) or vector(0)'
    expected = {firing_hours.start: min(1, len(firing_hours)), hours[-1]: len(firing_hours)}
    checks = [{"expr": count, "eval_time": f"{hour}h", "exp_samples": [{"labels": "{}", "value": expected[hour]}]} for hour in expected]
    return {"name": name, "interval": "1h", "input_series": series, "promql_expr_test": checks}


def test_lasting_growth_raises_an_alert_days_before_the_disk_is_full(tmp_path: Path) -> None:
    rule = alerts()[WEEK_LEFT]
    wanted = {
        "exp_labels": {"instance": "node-1"} | rule["labels"],
        "exp_annotations": rule["annotations"] | {"summary": "The disk of node-1 will be full in about 6d 0h 30m 0s."},
    }
    wording = {"alert_rule_test": [{"eval_time": "96h", "alertname": WEEK_LEFT, "exp_alerts": [wanted]}]}
    cases = [
        disk_case("ten days of space", lambda hour: 0.036 * (240.5 - hour), range(74, 121)) | wording,
        disk_case("five days of space, until the node warns", lambda hour: 120 - hour, range(19, 96), warns_from_hour=96),
        disk_case("space is freed", lambda hour: 120 - hour + 1000 * (hour >= 50), range(19, 50)),
        disk_case("growth with compactions", lambda hour: 130 - hour - 4 * (hour % 3), range(19, 121)),
        disk_case("the node restarts", lambda hour: None if hour == 8 else 130 - hour, range(19, 121)),
        disk_case("load in working hours", lambda hour: 60 - 8 * (hour // 24) - min(8, hour % 24), range(73, 121)),
    ]
    run_cases(cases, tmp_path, HOUR_SECONDS)


def test_passing_growth_raises_no_disk_alert(tmp_path: Path) -> None:
    cases = [
        disk_case("a month of space", lambda hour: 720 - hour),
        disk_case("a new network starts with ten hours of load", lambda hour: 60 - 5 * min(hour, 10) - hour / 1000),
        disk_case("four hours of load", lambda hour: 50 - 10 * min(4, max(0, hour - 75)) - hour / 1000),
        disk_case("pruning every five hours", lambda hour: 10 - hour % 5),
        disk_case("a nightly backup is written and moved away", lambda hour: 30 - 20 * (hour % 24 == 3)),
        disk_case("free space rises", lambda hour: 10 + hour),
    ]
    run_cases(cases, tmp_path, HOUR_SECONDS)


def test_prometheus_configuration_is_valid() -> None:
    promtool("check", "config", ROOT / "docker" / "prometheus.yml")


@pytest.mark.parametrize("hosted", [(0, 1), ()])
def test_node_exports_every_metric_that_the_alert_rules_use(hosted: tuple[int, ...]) -> None:
    assert {name for name, _, _ in exported(hosted)} >= named_metrics()


def test_the_manual_lists_every_alert() -> None:
    assert set(re.findall(r"`(Shardnet\w+)`", (ROOT / "docs/reference/alerts.md").read_text())) == alerts().keys()
