"""`status` and `can-stop` do not rely on a node that votes but cannot validate blocks."""

import json
from itertools import count

import pytest

from shardnet.cluster.generation.files import write_network
from shardnet.cluster.status import NodeStatus, StatusPoller
from tests.shardnet.cli.operate.test_can_stop import CHAIN
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cluster.support import reserved_options
from tests.waiting import HANG_TIMEOUT_SECONDS

HUNG = "the executor of shard 0 is hung: it has not responded for 15 s, and its process is suspended"
PROBLEMS = [
    HUNG,
    "the executor of shard 0 is not running",
    "chain 0 has halted here: a block is invalid",
    "chain 0 is behind, without progress for 30 s; it waits for the beacon chain",
    "the state download of shard 0 waits for disk space",
]


class Polled(BaseException):
    """Raised in place of a timeout, once `can-stop` has refused several reports with new votes."""


@pytest.fixture
def network(tmp_path, monkeypatch):
    """Return a function that simulates four nodes, of which node 1 has a problem. All report the fields `shard` for shard 0."""
    options = reserved_options(nodes=4, shards=1)
    write_network(tmp_path, options)
    views = count(9, 100)

    def simulate(problem, **shard):
        def health(node):
            view = next(views)
            if view > 10_000:
                raise Polled
            chains = [CHAIN | {"view": view} | shard, CHAIN | {"view": view, "chain": 1}]
            report = {"quorum": {"validators": [node], "chains": chains, "unseated": []}}
            return {"problems": [problem] if node == 1 else []} | report

        nodes = {options.url(node): node for node in range(4)}
        monkeypatch.setattr("shardnet.cli.operate.can_stop.fetch_health_at", lambda url: health(nodes[url]))
        monkeypatch.setattr("shardnet.cli.operate.status.fetch_health", lambda _, node: health(node))

    monkeypatch.setattr("shardnet.cli.operate.can_stop.POLL_SECONDS", 0)
    monkeypatch.setattr("shardnet.cli.operate.status.require_same_network", lambda *_: None)
    monkeypatch.setattr("shardnet.cli.operate.status._print_status", lambda *_: None)
    monkeypatch.setattr(StatusPoller, "poll", lambda _, node, *__: NodeStatus(node, True, 3, ()))
    return simulate


def can_stop(folder, node):
    try:
        return run("can-stop", "--data-dir", folder, "--node", node, "--timeout", HANG_TIMEOUT_SECONDS) == 0
    except Polled:
        return False


@pytest.mark.parametrize("problem", PROBLEMS)
def test_node_that_cannot_validate_counts_as_failed_on_that_chain(network, tmp_path, capsys, problem):
    network(problem)
    run("status", "--data-dir", tmp_path)
    assert capsys.readouterr().out.splitlines()[-3:] == [
        "shard 0  further node failures tolerated: 0; validator 1 (node 1) cannot validate its blocks",
        "beacon  further node failures tolerated: 1",
        f"The network is not healthy: node 1 reports {'a stalled chain' if 'halted' in problem else 'problems, which are listed above'}.",
    ]
    assert run("can-stop", "--data-dir", tmp_path, "--node", 2, "--timeout", 0) == 1
    assert "shard 0 could stall without it, because validator 1 cannot validate its blocks; see status" in capsys.readouterr().err
    assert can_stop(tmp_path, 1)
    assert not can_stop(tmp_path, 2)


@pytest.mark.parametrize(
    ("problem", "shard", "unable"),
    [
        (HUNG, {"failures_tolerated": 2}, [1]),
        (HUNG, {"voting": [0, 2, 3], "missing": [1]}, []),
        ("chain 0 has finalized nothing for 30 s although idle blocks are due", {}, []),
    ],
)
def test_remaining_margin_still_allows_a_stop(network, tmp_path, capsys, problem, shard, unable):
    network(problem, **shard)
    run("status", "--data-dir", tmp_path, "--json")
    shown = json.loads(capsys.readouterr().out)["quorum"][0]
    assert (shown["failures_tolerated"], shown["cannot_validate"]) == (1, unable)
    assert can_stop(tmp_path, 2)
