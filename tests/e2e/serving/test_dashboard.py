"""Every query of the Grafana dashboard works on a real Prometheus that scrapes live nodes."""

import math
import re
from collections.abc import Callable, Iterator
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest
import requests
from prometheus_client.parser import text_string_to_metric_families

from node.monitoring.metrics import COUNTERS
from node.rpc.limits import BATCH_CALLS_MAX
from primitives.dev_accounts import TEST_ACCOUNTS
from tests.docker.dashboard import FROM_PROMETHEUS, TARGET_LABELS, expand, graphs, panel_titled, parse, steady_targets
from tests.e2e.harness import NodeCluster, wait_for
from tests.e2e.prometheus import scraping
from tests.waiting import HANG_TIMEOUT_SECONDS

_SUFFIX = {"counter": "_total"}


class Scraped:
    """The metric names and sample labels of all nodes."""

    def __init__(self, cluster: NodeCluster) -> None:
        self.names: set[str] = set()
        self.labels: dict[str, list[dict[str, str]]] = {}
        for node in range(cluster.options.nodes):
            for family in text_string_to_metric_families(cluster.scrape_text(node)):
                self.names.add(family.name + _SUFFIX.get(family.type, ""))
                for sample in family.samples:
                    self.names.add(sample.name)
                    self.labels.setdefault(sample.name, []).append(sample.labels)
        for counter in COUNTERS:  # A labelled counter of faults has no sample on a healthy network.
            self.labels.setdefault(f"{counter.name}_total", [dict.fromkeys(counter.labels, "")])


def cause_traffic(cluster: NodeCluster) -> None:
    """Send coins between shards, and a batch that exceeds its limit."""
    crossing = cluster.send("--from", "9", "--to", TEST_ACCOUNTS[9].address, "--value", "0.1", "--shard", "0", "--to-shard", "1")
    assert crossing.returncode == 0, crossing.stderr
    calls = [{"jsonrpc": "2.0", "id": i, "method": "eth_chainId", "params": []} for i in range(BATCH_CALLS_MAX + 1)]
    assert "error" in requests.post(cluster.options.url(0), json=calls, timeout=HANG_TIMEOUT_SECONDS).json()
    assert "error" in requests.post(cluster.options.url(0), json=calls[0] | {"method": "eth_getCode"}, timeout=HANG_TIMEOUT_SECONDS).json()


@pytest.fixture(scope="module")
def scraped(cluster: NodeCluster) -> Scraped:
    cause_traffic(cluster)
    return Scraped(cluster)


@pytest.fixture
def prometheus(cluster: NodeCluster, tmp_path: Path) -> Iterator[Callable[[str], list[dict[str, Any]]]]:
    with scraping(cluster, tmp_path) as server:
        yield server.query


@pytest.mark.release
def test_prometheus_finds_data_for_every_query_and_legend(cluster: NodeCluster, prometheus: Callable[[str], list[dict[str, Any]]]) -> None:
    def values(query: str) -> list[float]:
        return [number for series in prometheus(query) if math.isfinite(number := float(series["value"][1]))]

    wait_for("scrape of every node", lambda: values("count(shardnet_peers)") == [cluster.options.nodes])
    cause_traffic(cluster)
    for query, legend in steady_targets():
        wait_for(f"value of {query}", lambda query=query: bool(values(query)))
        named = set(re.findall(r"{{(\w+)}}", legend)) - ({"hardfork"} if 'state="accepted"' in query else set())
        assert all(named <= series["metric"].keys() for series in prometheus(query)), query
    queries = {panel["title"]: [expand(target["expr"]) for target in panel["targets"]] for panel in graphs()}
    wait_for("four nodes up and none down", lambda: list(map(values, queries["Nodes up"])) == [[4], []])
    wait_for("one tolerated failure on every chain", lambda: values(queries["Failures tolerated"][0]) == [1, 1, 1])
    assert [series["metric"] for series in prometheus(queries["Releases"][0])] == [{"version": version("shardnet")}]
    assert prometheus('ALERTS{alertstate="firing", alertname!="ShardnetDiskFilling"}') == []


@pytest.mark.parametrize("title", [panel["title"] for panel in graphs()])
def test_dashboard_queries_use_only_existing_metrics_and_labels(scraped: Scraped, title: str) -> None:
    metrics = [named for target in panel_titled(title)["targets"] for named in parse(target["expr"])]
    for named in (named for named in metrics if named.metric not in FROM_PROMETHEUS):
        assert named.metric in scraped.names
        wanted = named.labels - TARGET_LABELS
        samples = scraped.labels.get(named.metric, [])
        if wanted:
            assert any(wanted <= labels.keys() for labels in samples), (wanted, samples[:3])
        for name, value in named.values:
            assert name in TARGET_LABELS or any(labels.get(name) == value for labels in samples), (name, value)
