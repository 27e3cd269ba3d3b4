"""The Grafana dashboard is complete and provisioned, and its queries parse."""

import re
from typing import Any

import pytest
import yaml

from shardnet.cluster.layout import Options
from tests.docker.dashboard import PROVISIONING, TARGET_LABELS, Named, dashboard, graphs, parse, stat_panels, targets, tokens, variable
from tests.docker.dockerfile import ROOT

GRID_COLUMNS = 24


def provisioned(kind: str) -> dict[str, Any]:
    (path,) = (PROVISIONING / kind).glob("*.yml")
    read: dict[str, Any] = yaml.safe_load(path.read_text())
    return read


def service(name: str) -> dict[str, Any]:
    found: dict[str, Any] = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"][name]
    return found


def test_every_panel_has_a_title_description_and_unit() -> None:
    assert len(graphs()) > 12
    for panel in graphs():
        assert panel["title"]
        assert panel["description"].endswith("."), panel["title"]
        assert panel["fieldConfig"]["defaults"]["unit"], panel["title"]
        assert panel["targets"], panel["title"]
        assert len({target["refId"] for target in panel["targets"]}) == len(panel["targets"])


def test_panels_have_unique_ids_and_do_not_overlap() -> None:
    panels = dashboard()["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    taken: set[tuple[int, int]] = set()
    for panel in panels:
        place = panel["gridPos"]
        cells = {(x, y) for x in range(place["x"], place["x"] + place["w"]) for y in range(place["y"], place["y"] + place["h"])}
        assert place["x"] + place["w"] <= GRID_COLUMNS
        assert not cells & taken, panel["title"]
        taken |= cells


def test_every_query_uses_the_provisioned_data_source() -> None:
    (source,) = provisioned("datasources")["datasources"]
    wanted = {"type": source["type"], "uid": source["uid"]}
    for panel in graphs():
        assert panel["datasource"] == wanted
        assert [target["datasource"] for target in panel["targets"]] == [wanted] * len(panel["targets"])
    host, port = re.fullmatch(r"http://([\w-]+):(\d+)", source["url"]).groups()  # type: ignore[union-attr]
    assert [published.split(":")[-1] for published in service(host)["ports"]] == [port]
    interval = yaml.safe_load((ROOT / "docker" / "prometheus.yml").read_text())["global"]["scrape_interval"]
    assert source["jsonData"]["timeInterval"] == interval


def test_dashboard_is_mounted_at_grafanas_provisioning_path() -> None:
    grafana = service("grafana")
    (mount,) = grafana["volumes"]
    outside, inside, mode = mount.split(":")
    assert (ROOT / outside, mode) == (PROVISIONING, "ro")
    (provider,) = provisioned("dashboards")["providers"]
    assert provider["options"]["path"] == f"{inside}/dashboards"
    home = grafana["environment"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]
    assert (PROVISIONING / home.removeprefix(inside + "/")).is_file()


def test_grafana_allows_anonymous_read_only_access() -> None:
    grafana = service("grafana")
    assert re.fullmatch(r"grafana/grafana:\d+\.\d+\.\d+", grafana["image"])
    environment = grafana["environment"]
    assert (environment["GF_AUTH_ANONYMOUS_ENABLED"], environment["GF_AUTH_ANONYMOUS_ORG_ROLE"]) == ("true", "Viewer")
    assert environment["GF_AUTH_DISABLE_LOGIN_FORM"] == "true"
    assert environment["GF_AUTH_BASIC_ENABLED"] == "false", "the API would accept the default password"
    assert dashboard()["editable"] is False


def test_manual_describes_every_row() -> None:
    table = (ROOT / "docs/reference/alerts.md").read_text().partition("|tiles|")[2].partition("\n\n")[0]
    assert re.findall(r"\n\|([^|]+)\|", table) == [panel["title"] for panel in dashboard()["panels"] if panel["type"] == "row"]


def test_local_prometheus_configuration_is_that_of_compose_with_the_default_nodes_of_up() -> None:
    expected = yaml.safe_load((ROOT / "docker/prometheus.yml").read_text())
    options = Options()
    nodes = [f"{options.listen_host}:{options.metrics_port + node}" for node in range(options.nodes)]
    expected["scrape_configs"][0]["static_configs"] = [{"targets": nodes}]
    assert yaml.safe_load((ROOT / "docker/prometheus-local.yml").read_text()) == expected


def test_legends_use_only_labels_that_their_queries_keep() -> None:
    for query, legend in targets():
        named = set(re.findall(r"{{(\w+)}}", legend))
        created = set(re.findall(r'"(\w+)", "[^"]*\$1"', query))
        for metric in parse(query)[:1]:
            labels = metric.labels - TARGET_LABELS
            assert not labels or named <= labels | created | {"instance", "hardfork"}, query


def test_no_legend_shows_a_bare_chain_number() -> None:
    assert [legend for _, legend in targets() if re.search(r"(?<!shard ){{(chain|shard|source|destination)}}", legend)] == []


def test_every_query_follows_the_job_and_those_below_the_top_tiles_follow_the_node() -> None:
    first_header = min(panel["gridPos"]["y"] for panel in dashboard()["panels"] if panel["type"] == "row")
    for panel in graphs():
        for target in panel["targets"]:
            metrics = parse(target["expr"])
            assert all(("job", "$job") in metric.values for metric in metrics), panel["title"]
            is_filtered = f'{metrics[0].metric}{{job="$job", instance=~"$node"' in target["expr"]
            assert is_filtered == ("$node" in target["expr"]) == (panel["gridPos"]["y"] > first_header), panel["title"]


def test_tiles_use_instant_queries() -> None:
    """With a range query, a tile would keep showing the last value of a node that is down."""
    for panel in stat_panels():
        assert all((target["instant"], target["range"]) == (True, False) for target in panel["targets"]), panel["title"]


def test_selectors_take_one_job_and_start_with_all_its_nodes() -> None:
    """Two jobs are two networks, whose sums and maxima would mean nothing."""
    job, node = variable("job"), variable("node")
    assert (job["multi"], job["includeAll"]) == (False, False)
    assert (node["includeAll"], node["allValue"], node["current"]["value"]) == (True, ".*", ["$__all"])
    assert node["query"] == 'label_values(up{job="$job"}, instance)', "only `up` lists a node that is down"
    assert dashboard()["uid"] == "shardnet"


@pytest.mark.parametrize(
    ("line", "job"),
    [
        ('up{instance="node-0:9100",job="shardnet"} 1 1700000000000', "shardnet"),
        ('up{job="default/shardnet",pod="node-0"} 1 1700000000000', "default/shardnet"),
        ('shardnet_peers{exported_job="other",instance="a:1",job="testnet"} 3 1700000000000', "testnet"),
    ],
)
def test_job_selector_extracts_the_job_from_a_query_result(line: str, job: str) -> None:
    """Grafana formats each series of `query_result` as one line, with no space after the commas."""
    assert re.findall(variable("job")["regex"].strip("/"), line) == [job]


@pytest.mark.parametrize("kind", ["alerting", "dashboards", "datasources", "plugins"])
def test_mount_has_every_folder_that_grafana_reads(kind: str) -> None:
    assert provisioned(kind)["apiVersion"] == 1


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("shardnet_peers", [("shardnet_peers", set(), set())]),
        ("max(abs(a))", [("a", set(), set())]),
        ("a:b offset 1m * on (x) group_left (y) c <= 5", [("a:b", set(), set()), ("c", set(), set())]),
        ("sum(a) or vector(0)", [("a", set(), set())]),
        ('rate(a{x="1", y!="2"}[1m])', [("a", {"x", "y"}, {("x", "1")})]),
        ("histogram_quantile(0.95, sum by (c, le) (rate(a_bucket[1m])))", [("a_bucket", {"c", "le"}, set())]),
        ('max by (c) (a{t="f"}) - min by (d) (b)', [("a", {"c", "t"}, {("t", "f")}), ("b", {"d"}, set())]),
    ],
)
def test_query_parser_extracts_metrics_and_labels(query: str, found: list[tuple[str, set[str], set[tuple[str, str]]]]) -> None:
    assert parse(query) == [Named(name, frozenset(labels), frozenset(values)) for name, labels, values in found]


@pytest.mark.parametrize("query", ["sum(a", "sum(a))", "guess(a)", "a{x=~'1'}", "sum(a) by (x)"])
def test_query_parser_rejects_malformed_queries(query: str) -> None:
    with pytest.raises((AssertionError, IndexError)):
        parse(query)


def test_every_dashboard_query_parses() -> None:
    assert targets()
    for query, _ in targets():
        assert tokens(query)
        assert parse(query)
