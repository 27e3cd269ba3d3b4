"""The last line of `status` calls a network healthy only if the reports of all contacted nodes say so."""

import json

import pytest

from shardnet.cli.operate.verdict import Checked, network_verdict, node_verdict
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.status import NodeStatus, StatusPoller
from tests.shardnet.cli.operate.test_can_stop import CHAIN
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cluster.support import reserved_options
from tests.shardnet.dev.support import running

READY = NodeStatus(0, is_ready=True, peers=3, chains=())
LATE = NodeStatus(0, is_ready=False, peers=3, chains=())
STALL = "chain 0 has finalized nothing for 30 s although idle blocks are due"
HEALTHY = "healthy: all 4 nodes are ready and report no problems"


def report(validators=(0,), chain=None, **fields):
    return {"problems": [], "quorum": {"validators": list(validators), "chains": [CHAIN | (chain or {})], "unseated": []}} | fields


def verdict(*nodes):
    return judged(*nodes).sentence


def judged(*nodes):
    return network_verdict([Checked(f"node {index}", *node) for index, node in enumerate(nodes)], is_whole_network=True)


@pytest.mark.parametrize(
    ("status", "health", "expected"),
    [
        (READY, report(), HEALTHY),
        (READY, report(warnings=["a clock is wrong"]), f"{HEALTHY}, apart from the warnings above"),
        (READY, report(disk={"warning": "little room"}), f"{HEALTHY}, apart from the warnings above"),
        (None, None, "not healthy: node 3 does not respond"),
        (READY, report(problems=[STALL]), "not healthy: node 3 reports a stalled chain"),
        (READY, report(problems=["chain 1 has halted here: a block is invalid"]), "not healthy: node 3 reports a stalled chain"),
        (LATE, report(problems=["chain 0 is behind, without progress"]), "not healthy: node 3 reports problems, which are listed above"),
        (LATE, report(), "not ready yet: node 3 is starting or catching up"),
        (READY, report(faults=[{"kind": "hold"}]), "degraded: node 3 has an injected fault"),
        (READY, report(waiting=[{"channel": "0:1"}]), "degraded: node 3 is still fetching cross-shard messages"),
        (READY, None, "running, but its health is unknown: node 3 has sent no health report"),
        (READY, {"error": "a proxy's page"}, "running, but its health is unknown: node 3 has sent no health report"),
    ],
)
def test_one_node_decides_the_verdict(status, health, expected):
    found = judged(*[(READY, report())] * 3, (status, health))
    assert found.sentence == f"The network is {expected}."
    assert found.exit_code == (1 if expected.startswith("not healthy") else 0)
    assert found.as_json()["verdict"] == expected.partition(":")[0].removesuffix(" yet").removeprefix("running, but its health is ")


@pytest.mark.parametrize(
    ("chain", "expected"),
    [
        ({"failures_tolerated": 0, "needed": [0, 1]}, "healthy: all 2 nodes"),
        ({"failures_tolerated": 0}, "not healthy: a chain has stalled."),
        ({"failures_tolerated": 0, "missing": [2, 3]}, "degraded: the votes of validators 2 and 3 are missing."),
        ({"failures_tolerated": None}, "running, but its health is unknown: a chain has had too few votes"),
    ],
)
def test_votes_count_before_any_node_reports_a_problem(chain, expected):
    assert verdict(*[(READY, report(chain=chain))] * 2).startswith(f"The network is {expected}")


def test_long_lists_of_nodes_are_shortened():
    stalled = (READY, report(problems=[STALL]))
    assert verdict(*[stalled] * 9) == "The network is not healthy: all 9 nodes report a stalled chain."
    assert verdict(stalled, stalled, *[(None, None)] * 7) == (
        "The network is not healthy: node 2, node 3, node 4 and 4 others do not respond, and node 0 and node 1 report a stalled chain."
    )


def test_single_node_does_not_vouch_for_its_network():
    observer = report(validators=(), chain={"failures_tolerated": None})
    for health in (report(), observer):
        assert (
            node_verdict(READY, health).sentence == "The node is healthy: it is ready and reports no problems; its peers were not checked."
        )
    assert node_verdict(READY, report(problems=[STALL])).sentence.startswith("The node is not healthy: it reports a stalled chain")
    assert node_verdict(READY, report(chain={"missing": [3]})).sentence.startswith(
        "The network is degraded: the votes of validator 3 are missing"
    )


def test_folder_with_some_nodes_does_not_vouch_for_the_others(tmp_path, monkeypatch, capsys):
    write_network(tmp_path, reserved_options(nodes=2, shards=1))
    monkeypatch.setattr("shardnet.cli.operate.status.require_network", lambda _: reserved_options(nodes=2, shards=1, only=(1,)))
    monkeypatch.setattr("shardnet.cli.operate.status.require_same_network", lambda *_: None)
    monkeypatch.setattr("shardnet.cli.operate.status._print_status", lambda *_: None)
    monkeypatch.setattr("shardnet.cli.operate.status.fetch_health", lambda *_: report())
    monkeypatch.setattr(StatusPoller, "poll", lambda *_: READY)
    assert run("status", "--data-dir", tmp_path) == 0
    assert capsys.readouterr().out.splitlines()[-1] == (
        "This machine's part of the network is healthy: node 1 is ready and reports no problems; "
        "the nodes on other machines were not checked."
    )


@pytest.mark.network
def test_dev_is_healthy_and_json_has_the_verdict(capsys):
    with running() as dev:
        assert run("status", "--rpc", dev.url) == 0
        assert capsys.readouterr().out.splitlines()[-1] == "The node is healthy: it is ready and reports no problems."
        assert run("status", "--rpc", dev.url, "--json") == 0
        told = json.loads(capsys.readouterr().out)
        assert (told["verdict"], told["summary"]) == ("healthy", "The node is healthy: it is ready and reports no problems.")
