"""Chaos faults: parsing partition groups, nodes that are not running, and networks that stop during a fault."""

import itertools
import json
import os
import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from types import SimpleNamespace
from unittest.mock import Mock

import psutil
import pytest

from primitives.errors import InvalidConfig, UserError
from shardnet.cluster.faults import chaos
from shardnet.cluster.faults.chaos import Kill, Pause, Slow, parse_groups
from shardnet.cluster.fleet import is_restart_pending
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.supervisor import lock_folder
from tests.waiting import HANG_TIMEOUT_SECONDS

OPTIONS = Options(nodes=2)


@pytest.fixture
def layout(tmp_path):
    write_network(tmp_path, OPTIONS)
    return Layout(tmp_path)


@pytest.mark.parametrize(("text", "groups"), [("0,1/2,3", [[0, 1], [2, 3]]), ("3", [[3], [0, 1, 2]]), ("0/1/2,3", [[0], [1], [2, 3]])])
def test_partition_groups_are_parsed(text, groups):
    assert parse_groups(text, 4) == groups


@pytest.mark.parametrize("text", ["", "0,", "a/b", "0,1/2", "0,1/1,2,3", "0,1,2,3", "0/1,2,3,4", "-1/0,1,2,3"])
def test_invalid_partition_is_rejected_with_an_example(text):
    with pytest.raises(InvalidConfig, match="write only 0 to isolate node 0"):
        parse_groups(text, 4)


def test_single_node_network_cannot_be_partitioned() -> None:
    with pytest.raises(InvalidConfig, match="with only one node"):
        parse_groups("0", 1)


@pytest.mark.parametrize("kind", [Kill, Pause, lambda *words: Slow(*words, 100)])
def test_injecting_a_fault_into_a_stopped_node_fails_and_suggests_shardnet_start(kind, layout):
    with pytest.raises(UserError, match=r"cannot inject the fault: start the network with .* start --data-dir"):
        kind(layout, OPTIONS, 1).inject(1.0)


def test_ending_a_pause_that_never_started_does_nothing(layout):
    Pause(layout, OPTIONS, 0).end()


@pytest.mark.parametrize("was_running", [False, True])
def test_recovery_waits_for_an_unresponsive_node_only_if_it_ran_before_the_fault(was_running, layout, monkeypatch):
    chain = SimpleNamespace(name="shard 0", finalized=SimpleNamespace(number=8))
    monkeypatch.setattr(chaos, "find_nodes", lambda layout, options: {0: 100, 1: 101} if was_running else {0: 100})
    monkeypatch.setattr(chaos.StatusPoller, "poll", lambda self, node, *_: None if node else SimpleNamespace(chains=[chain]))
    monkeypatch.setattr(chaos, "time", SimpleNamespace(monotonic=itertools.count().__next__, sleep=lambda seconds: None))
    monkeypatch.setattr("shardnet.cluster.catching_up.fetch_health", lambda *_: None)
    progress = chaos.await_progress(Pause(layout, OPTIONS, 0), [7], print)
    if was_running:
        with pytest.raises(UserError, match="not every chain recovered"):
            list(progress)
    else:
        assert [name for name, _ in progress] == ["shard 0"]


@pytest.fixture
def start_idle_process():
    """Yield a function that starts a process which runs until it is stopped or the test ends."""
    with ExitStack() as stack:
        yield lambda: stack.enter_context(subprocess.Popen([sys.executable, "-c", "import sys; sys.stdin.read()"], stdin=subprocess.PIPE))


@pytest.fixture
def killed(layout, monkeypatch, start_idle_process):
    """Yield a `chaos kill` fault that has killed a node, and the list of nodes started since."""
    process = start_idle_process()
    started = []
    running = {0: os.getpid(), 1: process.pid}
    monkeypatch.setattr(chaos, "find_nodes", lambda layout, options: dict(running))
    monkeypatch.setattr(chaos, "start_node", lambda layout, node, before: started.append(node))
    write_state(layout, "ready")
    with lock_folder(layout):
        fault = Kill(layout, OPTIONS, 1)
        fault.inject(1.0)
        assert process.wait() == -signal.SIGKILL
        assert is_restart_pending(layout, 1)
        del running[1]
        yield fault, started


def write_state(layout, state):
    layout.state.write_text(json.dumps({"state": state}))


def test_a_killed_node_is_started_again(killed, layout):
    fault, started = killed
    fault.end()
    fault.require_network()
    assert started == [1]
    assert not is_restart_pending(layout, 1)


@pytest.mark.parametrize("state", ["stopping", "stopped", "failed"])
def test_killed_node_is_not_restarted_while_the_network_stops(state, killed, layout, monkeypatch):
    fault, started = killed
    write_state(layout, state)
    clock = Mock(monotonic=time.monotonic, sleep=lambda seconds: pytest.fail("the fault outlasts the network"))
    monkeypatch.setattr(chaos, "time", clock)
    fault.wait(HANG_TIMEOUT_SECONDS)
    fault.end()
    assert started == []
    with pytest.raises(UserError, match=r"was stopped during the fault .* restarts no node: check the network with \S*shardnet status"):
        fault.require_network()


def test_killed_node_is_not_restarted_without_a_supervisor(killed, monkeypatch):
    fault, started = killed
    monkeypatch.setattr(chaos, "find_supervisor", lambda layout: None)
    fault.end()
    assert started == []
    assert fault.is_network_stopped()


def test_network_shutdown_also_stops_a_node_that_is_just_restarting(killed, layout, monkeypatch, start_idle_process):
    fault, _ = killed
    process = start_idle_process()

    def start(layout, node, before):
        write_state(layout, "stopping")
        return process

    monkeypatch.setattr(chaos, "start_node", start)
    fault.end()
    assert not psutil.pid_exists(process.pid)
