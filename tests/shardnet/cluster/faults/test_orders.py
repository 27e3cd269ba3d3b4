"""Chaos commands to nodes, sent singly or concurrently. Each is accepted before the next, or leaves no trace."""

import json
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from unittest.mock import Mock

import pytest

from primitives.errors import UserError
from shardnet.cluster.faults import chaos, orders
from shardnet.cluster.faults.bundle_faults import ChannelFault
from shardnet.cluster.faults.chaos import Partition, Slow
from shardnet.cluster.faults.orders import LOCK_FILE, ORDER_FILE, OrderNotAccepted, order_lock, send_order
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options, replace_file

OPTIONS = Options(nodes=2)
DEAF = "import signal; signal.signal(signal.SIGUSR1, signal.SIG_IGN); print(flush=True); signal.pause()"
OBEDIENT = """
import os, pathlib, signal, sys, time
order, taken = map(pathlib.Path, sys.argv[1:])
def obey(number, frame):
    if order.exists():
        with taken.open("a") as file:
            file.write(order.read_text() + chr(10))
        order.unlink()
signal.signal(signal.SIGUSR1, obey)
print(flush=True)
while True:
    time.sleep(60)
"""


@pytest.fixture
def layout(tmp_path, monkeypatch):
    write_network(tmp_path, OPTIONS)
    monkeypatch.setattr(orders, "fetch_health", lambda options, node: {})
    return Layout(tmp_path)


@pytest.fixture
def processes(layout, monkeypatch):
    """Return a function that starts a stand-in process for a node, which the node lookup then finds."""
    begun = {}

    def start(node, code):
        place = layout.node(node)
        process = subprocess.Popen(
            [sys.executable, "-c", code, place / ORDER_FILE, place / "taken"], stdout=subprocess.PIPE, start_new_session=True
        )
        begun[node] = process
        assert process.stdout.readline()
        return process

    monkeypatch.setattr(chaos, "find_nodes", lambda *_: {node: one.pid for node, one in begun.items() if one.poll() is None})
    yield start
    for process in begun.values():
        process.kill()
        process.communicate()


def taken(layout, node):
    path = layout.node(node) / "taken"
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def test_concurrent_chaos_commands_are_each_delivered_once(layout, processes):
    processes(0, OBEDIENT)
    with ThreadPoolExecutor(8) as pool:
        done = [pool.submit(Slow(layout, OPTIONS, 0, number).inject, 60.0) for number in range(24)]
        for one in done:
            one.result()
    assert sorted(order["delay_ms"] for order in taken(layout, 0)) == list(range(24))
    assert not list(layout.node(0).glob("*.new"))


def test_no_fault_stays_active_after_concurrent_faults_are_ended(layout, processes):
    for node in range(2):
        processes(node, OBEDIENT)
    faults = [Slow(layout, OPTIONS, 0, 100 + number) for number in range(3)] + [Partition(layout, OPTIONS, [[0], [1]]) for _ in range(3)]
    with ThreadPoolExecutor(len(faults)) as pool:
        for act in (lambda fault: fault.inject(60.0), lambda fault: fault.end()):
            list(pool.map(act, faults))
    last = {"refuse" in order: order for order in taken(layout, 0)}
    assert all(order.get("delay_seconds", 0.0) == order.get("refuse_seconds", 0.0) == 0.0 for order in last.values())
    assert sum("margin_seconds" in order for order in taken(layout, 0)) == 6
    assert [order["refuse_seconds"] for order in taken(layout, 1)][:4] == [60.0, 60.0, 60.0, 0.0]
    assert not list(layout.folder.glob("node-*/*.owner"))


def test_lock_timeout_names_the_process_that_holds_the_lock(layout, monkeypatch):
    monkeypatch.setattr(orders, "LOCK_TIMEOUT_SECONDS", 0.1)
    message = rf"node 0 has been locked by another command \(process {os.getpid()}\) for more than 0.1 s"
    with order_lock(layout, 0), pytest.raises(OrderNotAccepted, match=message), order_lock(layout, 0):
        pass
    with order_lock(layout, 0), order_lock(layout, 1):
        assert (layout.node(1) / LOCK_FILE).read_text() == str(os.getpid())


def test_fault_is_rolled_back_on_all_nodes_if_one_does_not_accept_it(layout, processes, monkeypatch):
    """The clock runs only while the deaf node has an order, so the other node cannot time out."""
    ticks = count(0, orders.ORDER_TIMEOUT_SECONDS)
    unread = layout.node(1) / ORDER_FILE
    monkeypatch.setattr(orders, "time", Mock(monotonic=lambda: next(ticks) if unread.exists() else 0, sleep=time.sleep))
    processes(0, OBEDIENT)
    deaf = processes(1, DEAF)
    told = rf"fault command: node 1 \(process {deaf.pid}\) does not answer, .* logs --node 1 .*; .* removed from the other nodes"
    with pytest.raises(UserError, match=told):
        Partition(layout, OPTIONS, [[0], [1]]).inject(1.0)
    assert [order["refuse_seconds"] for order in taken(layout, 0)] == [1.0, 0.0]
    assert not (layout.node(1) / ORDER_FILE).exists()


def test_ending_a_fault_on_a_paused_node_explains_how_to_resume_it(layout, processes, monkeypatch):
    monkeypatch.setattr(chaos, "time", Mock(monotonic=lambda: 0))
    processes(0, OBEDIENT)
    process = processes(1, OBEDIENT)
    fault = Partition(layout, OPTIONS, [[0], [1]])
    fault.inject(60.0)
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)
    told = (
        rf"not fully restored: .*node 1 \(process {process.pid}\) is paused .* kill -CONT {process.pid}; the fault expires .* within 6\d s"
    )
    with pytest.raises(UserError, match=told):
        fault.end()
    process.send_signal(signal.SIGCONT)
    fault.end()
    assert [order["refuse_seconds"] for order in taken(layout, 1)] == [60.0, 0.0]
    assert len(taken(layout, 0)) == 2, "what has ended is not ended again"


def test_chaos_command_is_not_sent_to_a_node_that_is_still_starting(layout, processes, monkeypatch):
    monkeypatch.setattr(orders, "ORDER_TIMEOUT_SECONDS", 0.1)
    monkeypatch.setattr(orders, "fetch_health", lambda options, node: None)
    # SIGUSR1 would kill it, like any process without a handler.
    process = processes(0, "import signal; print(flush=True); signal.pause()")
    with pytest.raises(OrderNotAccepted, match="it is starting or very busy"):
        send_order(layout, OPTIONS, 0, process.pid, {})
    assert process.poll() is None


def test_ending_a_fault_succeeds_after_the_node_has_exited(layout, processes):
    process = processes(0, OBEDIENT)
    fault = Slow(layout, OPTIONS, 0, 100)
    fault.inject(60.0)
    process.kill()
    process.wait()
    fault.end()


def test_injection_fails_with_a_limit_error_if_the_node_does_not_list_the_new_fault(layout, processes, monkeypatch):
    processes(0, OBEDIENT)
    drop = {"source": 0, "destination": 1, "kind": "drop"}
    monkeypatch.setattr("shardnet.cluster.faults.bundle_faults.fetch_health", lambda options, node: None)
    ChannelFault(layout, OPTIONS, [0], drop).inject(1.0)
    monkeypatch.setattr("shardnet.cluster.faults.bundle_faults.fetch_health", lambda options, node: {"faults": [{"kind": "slow"}]})
    with pytest.raises(UserError, match="node 0 has reached its limit of active faults"):
        ChannelFault(layout, OPTIONS, [0], drop).inject(1.0)


def test_concurrent_file_replacements_are_atomic(tmp_path):
    path = tmp_path / "file"
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: replace_file(path, str(number) * 5_000, mode=0o600), range(8)))
    assert len(set(path.read_text())) == 1
    assert path.stat().st_mode & 0o777 == 0o600
    assert list(tmp_path.iterdir()) == [path]
