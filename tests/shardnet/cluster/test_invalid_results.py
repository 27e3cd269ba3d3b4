"""The commands that watch a network survive a program that responds with other results than a node's."""

import json
from contextlib import closing

import pytest

from shardnet.client.api.reading import InvalidResult
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options
from shardnet.cluster.pools import Pools
from shardnet.cluster.status import StatusPoller, fetch_status_at
from shardnet.cluster.upgrading.nodes import Node
from shardnet.cluster.upgrading.versions import fetch_versions
from tests.shardnet.cli.test_commands import run

URL = "http://node.invalid"


@pytest.fixture(autouse=True)
def _empty_results(monkeypatch):
    monkeypatch.setattr(Client, "batch", lambda self, calls, path=None: [{} for _ in calls])


def test_poller_counts_the_node_as_down():
    with closing(StatusPoller(Options(nodes=1))) as poller:
        assert poller.poll(0) is None


def test_status_of_a_url_names_the_invalid_method():
    with pytest.raises(InvalidResult, match="shard_getNetwork"):
        fetch_status_at(URL, "--rpc")


def test_upgrade_reports_the_invalid_result_and_finds_no_versions():
    node = Node("node 0", URL, None)
    assert "invalid result for shard_getNetwork" in repr(node.report())
    assert fetch_versions(node.client) is None


def test_pool_list_counts_the_node_as_failed(monkeypatch):
    monkeypatch.setattr("shardnet.cluster.pools.operator_secret", lambda _: "secret")
    with closing(Pools()) as pools:
        pools.add_node(URL, None)
        assert pools.list({}) == ([], True)
    assert "invalid result for operator_listTransactions" in pools.failures[URL]


def test_pool_list_is_not_complete_if_a_node_has_failed(monkeypatch, capsys, tmp_path):
    monkeypatch.setattr("shardnet.cluster.pools.operator_secret", lambda _: "secret")
    assert run("pool", "list", "--json", "--rpc", URL, "--node-key", tmp_path / "node.key") == 1
    printed = json.loads(capsys.readouterr().out.splitlines()[0])
    assert (printed["complete"], list(printed["failures"])) == (False, [URL])
