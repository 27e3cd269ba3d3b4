"""Observations update their metrics, every metric has help text, and the docs name only metrics that exist."""

import os
import re
from dataclasses import replace
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from node.core.core import Core
from node.driver.clock import Clock
from node.monitoring.metrics import COUNTERS, NodeMetrics
from p2p.topics import topics_of
from tests.node.support import make_core, make_genesis

ROOT = Path(__file__).parents[3]


class Own:
    """An executor stub whose process is the test process."""

    lacks_native_code = False
    hang = None
    process_id: int | None = os.getpid()
    restarts = 2


def scraped(core: Core) -> dict[str, tuple[str, set[str]]]:
    metrics = NodeMetrics(core)
    for field in COUNTERS:
        metrics.observe(field.observation, dict.fromkeys(field.labels, "x"), 1)
    metrics.request("eth_chainId", "ok")
    metrics.usage.executors = {0: Own()}
    metrics.usage.hosted = {0: Own()}
    found: dict[str, tuple[str, set[str]]] = {}
    for family in text_string_to_metric_families(metrics.render().decode()):
        name = family.name + ("_total" if family.type == "counter" else "")
        labels = {label for sample in family.samples for label in sample.labels if label != "le"}
        found[name] = (family.type, labels)
    return found


def test_every_metric_has_help_text() -> None:
    families = list(text_string_to_metric_families(NodeMetrics(make_core()).render().decode()))
    assert len(families) > 60
    assert [family.name for family in families if not re.fullmatch(r"\S.{5,}\.", family.documentation)] == []


def test_metrics_named_in_the_docs_exist() -> None:
    text = "".join(page.read_text() for page in (ROOT / "docs").rglob("*.md"))
    others = {"shardnet_args", "shardnet_version"}  # a setting of the pytest plugin, and a column of a replay's summary
    named = set(re.findall(r"`(shardnet_\w+)[`{]", text)) - others
    assert len(named) > 8
    assert named <= scraped(make_core()).keys()


def test_limit_hits_of_all_components_share_one_metric() -> None:
    metrics = NodeMetrics(make_core())
    metrics.observe("p2p_limit_hits", {"limit": "outbound_frames"}, 1)
    metrics.observe("simplex_limit_hits_total", {"limit": "certified_views_max", "chain": "0"}, 1)
    metrics.limit_hit("batch_calls_max")
    text = metrics.render().decode()
    for limit in ("outbound_frames", "certified_views_max", "batch_calls_max"):
        assert f'shardnet_limit_hits_total{{limit="{limit}"}} 1.0' in text


def samples(metrics: NodeMetrics) -> dict[str, float]:
    """Return the samples, keyed by name (without the common prefix) and `label=value` pairs."""
    families = text_string_to_metric_families(metrics.render().decode())
    return {
        " ".join([sample.name.removeprefix("shardnet_"), *(f"{key}={value}" for key, value in sorted(sample.labels.items()))]): sample.value
        for family in families
        for sample in family.samples
    }


def test_gauges_are_read_from_the_core_at_each_scrape() -> None:
    core = make_core()
    metrics = NodeMetrics(core)
    metrics.peers = lambda: 3
    metrics.connections(2)
    before = samples(metrics)
    assert (before["supply_imbalance_wei"], before["receipts_in_flight destination=1 source=0"]) == (0, 0)
    head = core.beacon.tree.head
    assert head.outcome is not None
    first, *others = head.outcome.shards
    sent = list(first.summary.outgoing)
    sent[1] = replace(sent[1], count=4)
    summary = replace(first.summary, outgoing=tuple(sent))
    crowded = replace(first, height=5, base_fee=8, supply=first.supply - 7, summary=summary, closed=(0, 1, *first.closed[2:]))
    head.outcome = replace(head.outcome, shards=(crowded, *others))
    shard_head = core.shards[0].tree.head
    shard_head.info = replace(shard_head.info, height=6)
    found = samples(metrics)
    assert [found[f"head_height chain=0 tag={tag}"] for tag in ("latest", "safe", "finalized")] == [6, 6, 5]
    assert (found["receipts_in_flight destination=1 source=0"], found["receipts_in_flight destination=0 source=1"]) == (4, 0)
    assert {name: value for name, value in found.items() if name.startswith("channel_closed")} == {
        "channel_closed destination=1 source=0": 1,
        "channel_closed destination=0 source=1": 0,
    }
    assert (found["base_fee_wei shard=0"], found["base_fee_wei shard=1"]) == (8, 10**9)
    assert found["supply_imbalance_wei"] == -7
    assert (found["peers"], found["rpc_connections"]) == (3, 2)


def test_reported_events_update_their_counters_and_histograms() -> None:
    core = make_core()
    metrics = NodeMetrics(core)
    for topic in topics_of(2, 1):
        metrics.observe("p2p_messages", {"topic": topic.name(core.context.genesis.root), "result": "accepted"}, 1)
    metrics.observe("finality_seconds", {"chain": "2"}, 0.3)
    metrics.observe("block_execution_seconds", {"shard": "1"}, 0.2)
    metrics.observe("block_final", {"chain": "1", "height": "1", "transactions": "9"}, 1)
    found = samples(metrics)
    assert {name for name in found if name.startswith("messages_total")} == {
        f"messages_total result=accepted topic={topic.kind}/{topic.chain}" for topic in topics_of(2, 1)
    }
    assert (found["finality_seconds_sum chain=2"], found["finality_seconds_count chain=0"]) == (0.3, 0)
    assert found["block_execution_seconds_sum shard=1"] == 0.2
    assert (found["transactions_total shard=1"], found["transactions_total shard=0"]) == (9, 0)


def send_receipts(core: Core, count: int, timestamp: int, taken: int = 0) -> None:
    """Make the beacon head record `count` receipts sent from shard 0 to shard 1, of which `taken` are delivered."""
    head = core.beacon.tree.head
    assert head.outcome is not None
    first, second = head.outcome.shards
    sent, received = list(first.summary.outgoing), list(second.summary.incoming)
    sent[1], received[0] = replace(sent[1], count=count), replace(received[0], count=taken)
    shards = (
        replace(first, summary=replace(first.summary, outgoing=tuple(sent))),
        replace(second, summary=replace(second.summary, incoming=tuple(received))),
    )
    head.outcome = replace(head.outcome, timestamp=timestamp, shards=shards)


def test_metric_reports_the_age_of_the_oldest_undelivered_receipt(monkeypatch: pytest.MonkeyPatch) -> None:
    core = make_core()
    metrics = NodeMetrics(core)
    monkeypatch.setattr("node.monitoring.metrics.time.time", lambda: 1_000.0)
    name = "oldest_undelivered_receipt_seconds destination=1 source=0"
    ages = [samples(metrics)[name]]
    for count, timestamp, taken in ((2, 900, 0), (3, 950, 1), (5, 960, 2), (5, 970, 3), (5, 980, 5), (6, 990, 5)):
        send_receipts(core, count, timestamp, taken)
        metrics.observe("finality_seconds", {"chain": str(core.beacon.number)}, 0.1)
        ages.append(samples(metrics)[name])
    assert ages == [0, 100, 100, 50, 40, 0, 10]


def test_finalized_head_timestamp_metric_includes_unhosted_shards() -> None:
    core = make_core(hosted=(0,))
    head = core.beacon.tree.head
    head.outcome = replace(head.outcome, timestamp=9, shards=(head.outcome.shards[0], replace(head.outcome.shards[1], timestamp=7)))
    found = {name.partition(" ")[2]: value for name, value in samples(NodeMetrics(core)).items() if name.startswith("head_timestamp")}
    assert found == {
        "chain=0 tag=latest": 1,
        "chain=0 tag=finalized": 1,
        "chain=1 tag=finalized": 7,
        "chain=2 tag=latest": 9,
        "chain=2 tag=finalized": 9,
    }


@pytest.mark.parametrize(("offset_ms", "can_stall"), [(0, True), (3_600_000, True), (-3_600_000, False)])
def test_devnet_reports_a_short_stall_timeout_unless_its_clock_is_set_back(offset_ms: int, can_stall: bool) -> None:
    genesis, clock = make_genesis(), Clock()
    clock.offset_ms = offset_ms
    parameters = genesis.parameters.model_copy(update={"devnet": True, "developer_controls": True})
    core = make_core(clock(), genesis=genesis.model_copy(update={"parameters": parameters}))
    assert (samples(NodeMetrics(core))["stall_timeout_seconds"] < 60) == can_stall


def test_rules_metric_names_the_rules_of_genesis_and_of_an_accepted_upgrade() -> None:
    genesis = make_genesis()
    parameters = genesis.parameters.model_copy(update={"rules_version": 3})
    core = make_core(genesis=genesis.model_copy(update={"parameters": parameters}))

    def versions() -> dict[str, float]:
        return {name: value for name, value in samples(NodeMetrics(core)).items() if "_version " in name}

    active = {"block_version state=active": 1, "rules_version hardfork=osaka state=active": 3}
    assert versions() == active | {"block_version state=accepted": 0, "rules_version hardfork= state=accepted": 0}
    core.beacon.upgrades.accept(42)
    assert versions() == active | {"block_version state=accepted": 42, "rules_version hardfork=amsterdam state=accepted": 4}


def test_stopped_executor_has_no_cpu_or_memory_samples() -> None:
    metrics = NodeMetrics(make_core())
    away = Own()
    away.process_id = None
    gone = Own()
    gone.process_id = 2**22 + 1
    metrics.usage.executors = {0: away, 1: gone, 2: Own()}
    found = samples(metrics)
    assert found["executor_cpu_seconds_total shard=2"] > 0
    assert found["executor_resident_memory_bytes shard=2"] > 10**6
    assert [name for name in found if name.startswith(("executor_cpu", "executor_res")) and "shard=2" not in name] == [
        "executor_restarts_total shard=0",
        "executor_restarts_total shard=1",
    ]


def test_reporting_an_event_that_has_no_metric_raises_assertion_error() -> None:
    with pytest.raises(AssertionError, match="surprise"):
        NodeMetrics(make_core()).observe("surprise", {}, 1)


def test_deferred_transactions_count_from_zero_on_every_shard() -> None:
    metrics = NodeMetrics(make_core(hosted=(0,)))
    metrics.observe("transactions_deferred", {"shard": "0"}, 7)
    assert [samples(metrics)[f"transactions_deferred_total shard={shard}"] for shard in (0, 1)] == [7, 0]
