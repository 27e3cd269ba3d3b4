"""A scrape of a live node has all metrics, and no others."""

import json
import shutil
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from shardnet.cluster.health import fetch_health_at
from tests.e2e.harness import SHARDS, NodeCluster, wait_for
from tests.node.monitoring.test_metrics import scraped
from tests.node.support import make_core

WANTED = {
    "shardnet_head_height": {"chain", "tag"},
    "shardnet_views_total": {"chain", "outcome"},
    "shardnet_finality_seconds": {"chain"},
    "shardnet_transactions_total": {"shard"},
    "shardnet_pool_transactions": {"shard", "state"},
    "shardnet_receipts_in_flight": {"source", "destination"},
    "shardnet_supply_imbalance_wei": set(),
    "shardnet_peers": set(),
    "shardnet_messages_total": {"topic", "result"},
    "shardnet_limit_hits_total": {"limit"},
    "shardnet_block_execution_seconds": {"shard"},
}


def test_scrape_contains_exactly_the_declared_metrics(cluster: NodeCluster) -> None:
    found: dict[str, tuple[str, set[str]]] = {}
    for node in range(cluster.options.nodes):
        for family in text_string_to_metric_families(cluster.scrape_text(node)):
            labels = {label for sample in family.samples for label in sample.labels if label != "le"}
            name = family.name + ("_total" if family.type == "counter" else "")
            found[name] = (family.type, labels | found.get(name, ("", set()))[1])
    listed = scraped(make_core())
    assert {name: kind for name, (kind, _) in found.items()} == {name: kind for name, (kind, _) in listed.items()}
    # A counter without a sample yet has shown no labels.
    assert {name: labels for name, (_, labels) in found.items() if labels - listed[name][1]} == {}
    assert {name: listed[name][1] for name in WANTED} == WANTED


def test_live_node_metrics_report_heights_peers_and_finality(cluster: NodeCluster) -> None:
    def settled() -> dict[Any, float] | None:
        """Return the samples once the node has all its peers, and has seen a view finalize on every chain."""
        samples = cluster.scrape()
        finalized = [samples.get(("shardnet_finality_seconds_count", (("chain", str(chain)),)), 0) for chain in range(SHARDS + 1)]
        return samples if samples["shardnet_peers", ()] == cluster.options.nodes - 1 and min(finalized) >= 1 else None

    cluster.wait_growth(0, 1)
    samples = wait_for("all peers and a finality sample on every chain", settled)
    assert samples["shardnet_supply_imbalance_wei", ()] == 0
    for chain in map(str, range(SHARDS + 1)):
        latest, final = (samples["shardnet_head_height", (("chain", chain), ("tag", tag))] for tag in ("latest", "finalized"))
        assert 1 <= final <= latest
        assert samples["shardnet_views_total", (("chain", chain), ("outcome", "finalized"))] >= 1
    for shard in map(str, range(SHARDS)):
        assert samples["shardnet_block_execution_seconds_count", (("shard", shard),)] >= 1
    assert ("shardnet_equivocations_total", ()) not in samples


def test_disk_size_is_reported_by_metrics_health_and_status(cluster: NodeCluster) -> None:
    size = shutil.disk_usage(cluster.layout.folder).total
    assert cluster.scrape()["shardnet_disk_size_bytes", ()] == size
    # Both tools report nothing for a node that takes over two seconds to respond.
    health = wait_for("health report", lambda: fetch_health_at(cluster.options.url(0)))
    assert health["disk"]["size_bytes"] == size
    disk = wait_for("disk in the status", lambda: json.loads(cluster.command("status", "--json").stdout)["nodes"][0].get("disk"))
    assert disk["size_bytes"] == size
