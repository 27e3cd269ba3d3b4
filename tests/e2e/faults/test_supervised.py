"""A network started by `shardnet up`, when one of its nodes exits."""

import json
import os
import signal
from pathlib import Path

import pytest

from shardnet.cluster.layout import Layout
from shardnet.cluster.processes import find_nodes
from tests.e2e.background import background
from tests.e2e.harness import ROOT, command_line, lines_of, make_options, run_command, wait_for

pytestmark = pytest.mark.timeout(300)


@pytest.mark.parametrize("nodes", [1, 4])
def test_supervised_network_stays_up_while_a_node_is_killed_and_restarted(nodes: int, tmp_path: Path) -> None:
    options, layout = make_options(nodes, shards=1), Layout(tmp_path / "network")
    place = ("--data-dir", str(layout.folder))
    ports = [word for port, option in options.ports_of(0) for word in (option, str(port))]
    started = run_command("up", "--detach", "--nodes", str(nodes), "--shards", "1", "--idle-block-time", "2", *ports, *place)
    try:
        assert started.returncode == 0, started.stderr
        before = find_nodes(layout, options)
        killed = run_command("chaos", "kill", "0", "--for", "3s", "--json", *place)
        assert killed.returncode == 0, killed.stdout + killed.stderr
        assert [event["event"] for event in lines_of(killed)] == ["began", "ended", "went_on", "went_on"]
        after = find_nodes(layout, options)
        assert after.pop(0) != before.pop(0)
        assert after == before
        if nodes > 1:
            os.kill(before[1], signal.SIGTERM)
            wait_for("word of the node", lambda: "node 1 was stopped; the others keep running" in layout.supervisor_log.read_text())
        told = json.loads(run_command("status", "--json", *place).stdout)
        assert told["supervisor"]["state"] == "ready"
        assert [node["answers"] for node in told["nodes"]] == [node != 1 for node in range(nodes)]
    finally:
        assert run_command("down", *place).returncode == 0
    assert find_nodes(layout, options) == {}


def test_terminating_the_up_command_during_startup_leaves_no_node_running(tmp_path: Path) -> None:
    options, layout = make_options(2, shards=1), Layout(tmp_path / "network")
    ports = [word for port, option in options.ports_of(0) for word in (option, str(port))]
    command = command_line("up", "--detach", "--nodes", "2", "--shards", "1", *ports, "--data-dir", str(layout.folder))
    with background("shardnet up", command, cwd=ROOT) as up:
        wait_for("nodes", lambda: find_nodes(layout, options) or None)
        assert up.stop() == 1
    assert find_nodes(layout, options) == {}
