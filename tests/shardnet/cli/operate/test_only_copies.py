"""`status` and `can-stop` warn about a node with the only copy of some history, and keep their exit codes."""

import json
from itertools import count

import pytest

from shardnet.cluster.generation.files import write_network
from shardnet.cluster.status import NodeStatus, StatusPoller
from tests.shardnet.cli.operate.test_can_stop import CHAIN
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cluster.support import reserved_options

COPIES = [{"chain": 0, "name": "shard 0", "first": 1, "last": 40}, {"chain": 1, "name": "beacon", "first": 1, "last": 9}]
WARNING = (
    "it has the only copy of some history of shard 0 (blocks 1 to 40), beacon (blocks 1 to 9); "
    "no peer can serve those blocks while this node is down: see docs/guide/sizing.md#keep-a-second-copy"
)


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """Node 0 has the only copies, node 1 has none, node 2 omits the field, and node 3 sends nonsense."""
    options = reserved_options(nodes=4, shards=1)
    write_network(tmp_path, options)
    views = count(9, 100)
    fields = [{"only_copies": COPIES}, {"only_copies": []}, {}, {"only_copies": [7]}]

    def health(node):
        chains = [CHAIN | {"view": next(views), "chain": chain} for chain in range(2)]
        return {"problems": [], "quorum": {"validators": [node], "chains": chains, "unseated": []}} | fields[node]

    nodes = {options.url(node): node for node in range(4)}
    monkeypatch.setattr("shardnet.cli.operate.can_stop.fetch_health_at", lambda url: health(nodes[url]))
    monkeypatch.setattr("shardnet.cli.operate.can_stop.POLL_SECONDS", 0)
    monkeypatch.setattr("shardnet.cli.operate.status.fetch_health", lambda _, node: health(node))
    monkeypatch.setattr("shardnet.cli.operate.status.require_same_network", lambda *_: None)
    monkeypatch.setattr("shardnet.cli.operate.status._print_status", lambda *_: None)
    monkeypatch.setattr(StatusPoller, "poll", lambda _, node, *__: NodeStatus(node, True, 3, ()))
    return tmp_path


def test_status_warns_about_the_only_holder(folder, capsys):
    assert run("status", "--data-dir", folder) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line for line in lines if "warning:" in line] == [f"node 0  warning: {WARNING}"]
    assert lines[-1] == "The network is healthy: all 4 nodes are ready and report no problems, apart from the warnings above."
    assert run("status", "--data-dir", folder, "--json") == 0
    assert [node["only_copies"] for node in json.loads(capsys.readouterr().out)["nodes"][:3]] == [COPIES, [], []]


@pytest.mark.parametrize("node", range(4))
def test_can_stop_approves_but_warns_about_the_only_holder(folder, capsys, node):
    assert run("can-stop", "--data-dir", folder, "--node", node) == 0
    assert tuple(capsys.readouterr()) == (f"node {node} can be stopped\n", "" if node else f"warning: node 0: {WARNING}\n")
    assert run("can-stop", "--data-dir", folder, "--node", node, "--json") == 0
    assert json.loads(capsys.readouterr().out) == {"can_stop": True} | ({} if node else {"warning": WARNING})
