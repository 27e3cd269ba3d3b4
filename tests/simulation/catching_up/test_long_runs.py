"""A node replays runs of blocks whose finalization lies beyond what fits a response."""

import pytest

from node.core.records import beacon_block_key, certificate_key
from node.core.sync.range_requests import SCAN_BLOCKS_MAX
from p2p.messages import Blocks, BlocksByRoot
from primitives.parameters import Parameters
from shardnet.simulator.world import World
from tests.simulation.catching_up.support import forget_finalizations, left_behind, replays
from tests.simulation.test_recovery import BEACON, SHARD, height, run, started

pytestmark = pytest.mark.long


@pytest.mark.parametrize("blocks", [70, pytest.param(SCAN_BLOCKS_MAX + 100, marks=pytest.mark.release)])
def test_beacon_run_longer_than_a_range(blocks):
    world, joiner = left_behind(blocks + 30, peers=2)
    forget_finalizations(world, BEACON, range(10, 9 + blocks))
    assert replays(world, joiner, BEACON, blocks + 30, 200)


def test_beacon_run_larger_than_a_response_under_the_first_rules(monkeypatch):
    parameters = Parameters(shard_count=1, idle_block_time_ms=1000)
    assert parameters.rules_version == 1
    world = World(1, 1, 1, "none", executors="stand-in", parameters=parameters, observers=[()], observers_join_ms=10**9)
    assert run(world, 200, lambda: height(world.nodes[0], BEACON) > 50)
    forget_finalizations(world, BEACON, range(5, 15))
    monkeypatch.setattr("node.peers.serving.BLOCKS_RESPONSE_BYTES_MAX", 1)
    assert replays(world, world.nodes[1], BEACON, 50, 100)


def test_shard_run_larger_than_a_response(monkeypatch):
    world = started(epoch_length=1000, observers=1)
    peer, *_, joiner = world.nodes
    world.stop(joiner)
    world.network.late_votes_ms[SHARD] = 10_000
    assert run(world, 300, lambda: len(peer.core.shards[SHARD].tree) > 3)
    world.network.late_votes_ms.clear()
    first = height(peer, SHARD) + 1
    assert run(world, 200, lambda: height(peer, SHARD) > first + 30)
    assert not any(peer.store.read(certificate_key(SHARD, number)) for number in range(first, first + 3))
    monkeypatch.setattr("node.peers.serving.BLOCKS_RESPONSE_BYTES_MAX", 1)
    assert replays(world, joiner, SHARD, first + 30, 100)


@pytest.mark.parametrize("peers", [1, pytest.param(2, marks=pytest.mark.release)])
def test_run_that_exceeds_the_scan_and_the_memory_is_replayed(monkeypatch, peers):
    world, joiner = left_behind(110, peers=peers)
    forget_finalizations(world, BEACON, range(10, 76))
    monkeypatch.setattr("node.core.sync.range_requests.SCAN_BLOCKS_MAX", 8)
    monkeypatch.setattr("node.core.sync.runs.RUN_BLOCKS_MAX", 8)
    monkeypatch.setattr("node.core.chains.tree.BLOCKS_HELD_MAX", 8)
    assert replays(world, joiner, BEACON, 100, 100)


def test_peer_that_sends_another_block_than_the_parent_is_penalized(monkeypatch):
    world, joiner = left_behind(40, peers=1)
    forget_finalizations(world, BEACON, range(10, 15))
    monkeypatch.setattr("node.peers.serving.BLOCKS_RESPONSE_BYTES_MAX", 1)
    peer = world.nodes[0]
    honest = peer.respond
    parent = BlocksByRoot(BEACON, (peer.core.beacon.root_at(12),))
    other = Blocks((peer.store.read(beacon_block_key(BEACON, 11)),), ())
    peer.respond = lambda name, request: other if request == parent else honest(name, request)
    world.start(joiner)
    world.run_until(lambda: False, 60_000)
    assert "node 1 finds node-0 guilty" in world.checks.violations[0]
