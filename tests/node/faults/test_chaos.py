"""A chaos command file in a node's folder is applied once, or logged as invalid. It is removed either way."""

import json
import os
import signal
from functools import partial

import pytest
import trio

from node.faults.bundle_faults import FaultKind
from node.faults.chaos import ORDER_BYTES_MAX, ActiveChaos, apply_command, serve_commands
from node.faults.order_file import ORDER_FILE
from p2p.node_key import load_or_create_identity


class Node:
    def __init__(self):
        self.done = []
        self.told = trio.Event()

    def ban(self, peer, seconds, cause):
        self.done.append(("ban", peer, seconds))
        return True

    def pardon(self, peer):
        self.done.append(("pardon", peer))

    def delay_gossip(self, seconds, for_seconds):
        self.done.append(("delay", seconds, for_seconds))
        self.told.set()

    def begin(self, fault, margin_seconds):
        self.done.append(fault)
        return len(self.done) < 3


async def test_chaos_command_is_applied_on_sigusr1_and_its_file_removed(tmp_path):
    peer, node, path = load_or_create_identity(tmp_path / "key"), Node(), tmp_path / ORDER_FILE
    async with trio.open_nursery() as nursery:
        await nursery.start(partial(serve_commands, tmp_path, node, node, node, ActiveChaos()))
        path.write_text(f'{{"refuse": ["{peer}"], "refuse_seconds": 30, "delay_ms": 500, "delay_seconds": 10}}')
        os.kill(os.getpid(), signal.SIGUSR1)
        await node.told.wait()
        nursery.cancel_scope.cancel()
    assert node.done == [("ban", peer, 30.0), ("delay", 0.5, 10.0)]
    assert not path.exists()


def test_chaos_command_unbans_the_listed_peers_when_it_gives_no_ban_duration(tmp_path):
    peer, node, path = load_or_create_identity(tmp_path / "key"), Node(), tmp_path / ORDER_FILE
    path.write_text(f'{{"refuse": ["{peer}"]}}')
    apply_command(path, node, node, node, ActiveChaos(), 0.0)
    assert node.done == [("pardon", peer)]


@pytest.mark.parametrize(
    "order",
    [
        "",
        "[]",
        '{"refuse": ["nobody"]}',
        '{"refuse_seconds": -1}',
        '{"delay_ms": 1e9}',
        '{"burn": true}',
        '{"refuse": "a"}',
        '{"bundles": [{"kind": "burn", "source": 0, "destination": 1, "seconds": 5}]}',
        '{"bundles": [{"kind": "drop"}]}',
        " " * (ORDER_BYTES_MAX + 1),
    ],
)
def test_invalid_chaos_command_is_logged_and_changes_nothing(order, tmp_path, caplog):
    node, path = Node(), tmp_path / ORDER_FILE
    path.write_text(order)
    apply_command(path, node, node, node, ActiveChaos(), 0.0)
    assert node.done == []
    assert not path.exists()
    assert "chaos_refused" in caplog.text


def test_missing_chaos_command_file_is_logged_and_changes_nothing(tmp_path, caplog):
    node = Node()
    apply_command(tmp_path / ORDER_FILE, node, node, node, ActiveChaos(), 0.0)
    assert node.done == []
    assert "chaos_refused" in caplog.text


def test_chaos_command_with_bundle_faults_starts_each_of_them_and_nothing_else(tmp_path, caplog):
    node, path = Node(), tmp_path / ORDER_FILE
    drop = {"kind": "drop", "source": 0, "destination": 1, "seconds": 5.0}
    path.write_text(json.dumps({"bundles": [drop, drop | {"kind": "hold"}, drop | {"kind": "reorder"}]}))
    apply_command(path, node, node, node, ActiveChaos(), 0.0)
    assert [fault.kind for fault in node.done] == [FaultKind.DROP, FaultKind.HOLD, FaultKind.REORDER]
    assert "limit of 8 active faults" in caplog.text
    assert not path.exists()


def test_delay_and_partition_faults_expire_independently(tmp_path):
    peer, node, suffered, path = load_or_create_identity(tmp_path / "key"), Node(), ActiveChaos(), tmp_path / ORDER_FILE

    def give(now, **order):
        path.write_text(json.dumps(order | {"margin_seconds": 5}))
        apply_command(path, node, node, node, suffered, now)
        return suffered.report(now)

    slow = {"kind": "slow", "delay_ms": 700, "seconds_left": 60.0}
    assert give(0.0, delay_ms=700, delay_seconds=60) == [slow]
    apart = {"kind": "partition", "peers": [str(peer)], "seconds_left": 20.0}
    assert give(10.0, refuse=[str(peer)], refuse_seconds=20) == [apart, slow | {"seconds_left": 50.0}]
    assert suffered.report(34.0) == [apart | {"seconds_left": 0.0}, slow | {"seconds_left": 26.0}]
    assert suffered.report(36.0) == [slow | {"seconds_left": 24.0}]
    assert give(12.0, refuse=[str(peer)], refuse_seconds=0) == [slow | {"seconds_left": 48.0}]
    assert give(13.0, delay_ms=0, delay_seconds=0) == []
    assert node.done == [("delay", 0.7, 65.0), ("ban", peer, 25.0), ("pardon", peer), ("delay", 0.0, 5.0)]


@pytest.mark.parametrize(("now", "is_pardoned"), [(10.0, True), (34.0, True), (36.0, False)])
def test_new_partition_unbans_the_peers_of_the_previous_one_unless_that_has_expired(now, is_pardoned, tmp_path):
    old, shared = (load_or_create_identity(tmp_path / name) for name in ("old", "shared"))
    node, active, path = Node(), ActiveChaos(), tmp_path / ORDER_FILE
    for time, peers in ((0.0, [old, shared]), (now, [shared])):
        node.done.clear()
        path.write_text(json.dumps({"refuse": list(map(str, peers)), "refuse_seconds": 30, "margin_seconds": 5}))
        apply_command(path, node, node, node, active, time)
    # After the expiry, a ban of the old peer is a penalty, and must stay.
    assert node.done == [("pardon", old)] * is_pardoned + [("ban", shared, 35.0)]
    assert active.report(now)[0]["peers"] == [str(shared)]
