"""Network partitions, one-way link failures and paused nodes."""

import signal
import threading

import pytest

from tests.e2e.harness import wait_for
from tests.network.harness import NetworkCluster, say
from tests.network.namespaces import Bridged

ALONE_SECONDS = 5.0
"""Ten block times, during which neither half may finalize a block."""

pytestmark = pytest.mark.timeout(480)


def wait_peers(cluster: NetworkCluster, count: int, *nodes: int) -> None:
    """Wait until each of `nodes` has dropped its silent peers and has `count` left."""
    for node in nodes:
        wait_for(f"{count} peers at node {node}", lambda node=node: (status := cluster.status(node)) and status.peers == count)


def test_partition_into_equal_halves_stalls_both_until_it_heals(cluster: NetworkCluster, fabric: Bridged) -> None:
    fabric.part([0, 1], [2, 3])
    assert fabric.hears(0, 1)
    assert not fabric.hears(0, 2)
    wait_peers(cluster, 1, *range(4))
    before = {node: cluster.heights(node) for node in range(4)}
    threading.Event().wait(ALONE_SECONDS)  # expires: the length of the partition
    assert {node: cluster.heights(node) for node in range(4)} == before
    fabric.heal()
    seconds = max(cluster.wait_resumed(before))
    say(f"2/2 until each half had given up the other: final blocks on every chain of every node {seconds:.1f} s after it healed")
    cluster.require_agreement()


def test_three_nodes_continue_in_a_partition_and_the_fourth_catches_up(cluster: NetworkCluster, fabric: Bridged) -> None:
    fabric.part([0, 1, 2], [3])
    assert not fabric.hears(3, 0)
    cluster.wait_growth(0, 5)
    stuck, ahead = cluster.heights(3), cluster.heights(0)
    fabric.heal()
    seconds = max(cluster.wait_resumed({3: ahead}))
    say(f"3/1: the fourth, stopped at {stuck}, was past {ahead} {seconds:.1f} s after it healed")
    cluster.require_agreement()


def test_one_way_link_failure_stalls_no_node(cluster: NetworkCluster, fabric: Bridged) -> None:
    fabric.deafen(listener=1, speaker=0)
    assert not fabric.hears(listener=1, speaker=0)
    assert fabric.hears(listener=0, speaker=1)
    before = cluster.heights(1)
    for node in range(4):
        cluster.wait_growth(node, 4, before)
    say("what 0 says does not reach 1: every chain of every node went on by 4 final blocks")
    fabric.undeafen(listener=1, speaker=0)
    assert fabric.hears(listener=1, speaker=0)
    cluster.require_agreement()


def test_paused_node_catches_up_after_the_network_continues_without_it(cluster: NetworkCluster) -> None:
    cluster.processes[2].send_signal(signal.SIGSTOP)
    before = cluster.heights(0)
    wait_peers(cluster, 2, 0, 1, 3)
    ahead = cluster.wait_growth(0, 3, before)
    cluster.processes[2].send_signal(signal.SIGCONT)
    seconds = max(cluster.wait_resumed({2: ahead}))
    say(f"paused until the others had given it up: past their {ahead} {seconds:.1f} s after it went on")
    cluster.require_agreement()
