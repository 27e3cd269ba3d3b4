"""A node fetches the beacon blocks that it has skipped, over a slow link and across runs without a finalization."""

import pytest

from node.core.effects import SlowTransfer
from node.core.history.bounds import beacon_begins
from shardnet.simulator.checks.repeats import Repeats
from shardnet.simulator.faults import HIDES
from tests.simulation.catching_up.support import SlowLink, forget_finalizations
from tests.simulation.test_recovery import BEACON, run
from tests.simulation.test_skipped_blocks import stalled_and_skipped

pytestmark = pytest.mark.long


def start_peers(world):
    for node in world.nodes[:3]:
        world.start(node)


def closes_gap_while_shards_wait(world, node, seconds):
    start_peers(world)
    assert run(world, 10, lambda: node.core._backfill.pending() and node.core.beacon.is_backfilling)
    postponement = node.core._backfill._postponement
    run(world, seconds, lambda: not beacon_begins(node.store.read) or postponement.is_over(world.now_ms))
    return not beacon_begins(node.store.read)


@pytest.mark.parametrize("cuts", [False, True])
def test_large_blocks(padded_link, cuts):
    world = stalled_and_skipped()
    node = world.nodes[3]
    forget_finalizations(world, BEACON, range(7, 10))
    link = padded_link(world, node, chain=BEACON, large=range(6, 12), block_bytes=500_000, cuts=cuts)
    assert closes_gap_while_shards_wait(world, node, 120)
    assert link.received_bytes < 2 * 6 * 500_000


def test_dripping_peers_lose_their_requests():
    world = stalled_and_skipped()
    node = world.nodes[3]
    SlowLink(world, node)
    for peer in world.nodes[:3]:
        peer.peer_fault = "drips"
    start_peers(world)
    assert run(world, 60, lambda: any(sent.is_overdue for sent in node.core._backfill.pending()))
    world.nodes[4].peer_fault = None
    world.start(world.nodes[4])
    assert run(world, 60, lambda: not beacon_begins(node.store.read) and not node.core._backfill.pending())


@pytest.mark.parametrize("first_peer_fault", [None, HIDES])
def test_run_larger_than_a_response(monkeypatch, first_peer_fault):
    world = stalled_and_skipped()
    node = world.nodes[3]
    forget_finalizations(world, BEACON, range(6, 11))
    world.nodes[0].peer_fault = first_peer_fault
    node.process.rotation.after_turn = lambda: None
    node.core._backfill._is_dripping = lambda gap, last: False  # Both leave the shard no state sync instead.
    monkeypatch.setattr("node.peers.serving.BLOCKS_RESPONSE_BYTES_MAX", 1)
    start_peers(world)
    assert run(world, 100, lambda: not beacon_begins(node.store.read))


def test_run_larger_than_a_scan_is_not_downloaded_over_and_over(monkeypatch):
    world = stalled_and_skipped()
    node = world.nodes[3]
    forget_finalizations(world, BEACON, range(6, 11))
    node.process.rotation.after_turn = lambda: None
    node.core._backfill._is_dripping = lambda gap, last: False  # Both leave the shard no state sync instead.
    monkeypatch.setattr("node.peers.serving.BLOCKS_RESPONSE_BYTES_MAX", 1)
    monkeypatch.setattr("node.core.sync.runs.RUN_BLOCKS_MAX", 2)
    monkeypatch.setattr("shardnet.simulator.checks.repeats.REPEATS_MAX", 5)
    world.checks.repeats = Repeats(world.checks.report)
    start_peers(world)
    run(world, 40)
    assert beacon_begins(node.store.read)


def test_peer_that_sends_single_blocks_just_in_time_loses_its_turn():
    world = stalled_and_skipped()
    node = world.nodes[3]
    node.process.rotation.after_turn = lambda: None
    node.core._backfill._is_dripping = lambda gap, last: False  # Both leave the shard no state sync instead.
    node.enqueue(SlowTransfer())
    world.nodes[4].peer_fault = "drips"
    world.start(world.nodes[4])
    assert run(world, 20, lambda: node.core._backfill._stored_ms >= 0)
    start_peers(world)
    assert run(world, 15, lambda: not beacon_begins(node.store.read))
