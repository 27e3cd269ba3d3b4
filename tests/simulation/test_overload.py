"""Overload: the simulator's frozen and slow nodes, and the stalls that they must not cause."""

import pytest

from node.core.chains import tree
from p2p.messages import BlocksByRange, BlocksByRoot
from shardnet.simulator import drawn
from shardnet.simulator.faults import SILENCE_MS
from shardnet.simulator.overload import EXECUTOR_FREEZE, FREEZE, OVERLOADS, SLOWDOWN
from tests.simulation.test_pruning import height
from tests.simulation.test_recovery import BEACON, SHARD, lag, refuse, run, started

BLOCKS_HELD_MAX = 40


def exchange(world, client, server, request):
    """Return the response to a request, and the simulated time that it took in ms."""
    responses = []
    sent_ms = world.now_ms
    world.exchange(client, server, request, responses.append)
    assert run(world, 60, lambda: bool(responses))
    return responses[0], world.now_ms - sent_ms


@pytest.mark.parametrize(("kind", "stopped"), [(FREEZE, {SHARD, BEACON}), (EXECUTOR_FREEZE, {SHARD})])
def test_freeze_stops_the_chains_of_one_node_until_it_ends(kind, stopped):
    world = started()
    node = world.nodes[3]
    before = {chain: height(node, chain) for chain in (SHARD, BEACON)}
    node.load.begin(kind, 12_000)
    run(world, 11)
    assert {chain for chain, old in before.items() if height(node, chain) == old} == stopped
    assert lag(world, node) > 2
    assert run(world, 10, lambda: lag(world, node) <= 0)


@pytest.mark.parametrize(("kind", "frozen"), [(FREEZE, 0), (FREEZE, 1), (EXECUTOR_FREEZE, 1)])
def test_request_waits_for_a_short_freeze_and_times_out_in_a_long_one(kind, frozen):
    world = started()
    request = BlocksByRange(SHARD, 1, 2)
    world.nodes[frozen].load.begin(kind, 3_000)
    response, took_ms = exchange(world, 0, 1, request)
    assert response is not None
    assert took_ms >= 3_000
    world.nodes[frozen].load.begin(kind, SILENCE_MS + 1_000)
    assert exchange(world, 0, 1, request)[0] is None


def test_slow_node_falls_behind_and_catches_up_when_the_slowdown_ends():
    world = started(nodes=7)
    node = world.nodes[3]
    node.load.begin(SLOWDOWN, 600_000)
    assert run(world, 120, lambda: lag(world, node) > 3)
    world.heal()
    assert run(world, 10, lambda: lag(world, node) <= 0)


def test_generated_networks_draw_every_kind_of_overload():
    draws = [drawn.draw(seed, 4).overloads for seed in range(1000)]
    assert 250 < sum(map(bool, draws)) < 350
    assert {overload.kind for overloads in draws for overload in overloads} == set(OVERLOADS)


def miss_gossip(world, node, blocks):
    """Cut a node off until the beacon chain has grown by `blocks`."""
    last = height(world.nodes[0], BEACON) + blocks
    world.network.island = frozenset({node.index})
    assert run(world, 60, lambda: height(world.nodes[0], BEACON) >= last)
    world.network.island = frozenset()


def test_range_does_not_evict_its_own_blocks_that_gossip_had_delivered(monkeypatch):
    """The node lags until gossip has almost filled its tree. The range then fills two gaps, and the second one needs room."""
    monkeypatch.setattr(tree, "BLOCKS_HELD_MAX", BLOCKS_HELD_MAX)
    monkeypatch.setattr("node.core.sync.range_requests.BLOCKS_PER_RESPONSE_MAX", BLOCKS_HELD_MAX // 2)
    world = started(epoch_length=1000, observers=1)
    observer = world.nodes[4]
    held = observer.core.beacon.tree
    refuse(world, BlocksByRange, BlocksByRoot)
    miss_gossip(world, observer, 2)
    assert run(world, 60, lambda: len(held) >= 4)
    miss_gossip(world, observer, 12)
    assert run(world, 120, lambda: len(held) >= BLOCKS_HELD_MAX - 8)
    for node in world.nodes:
        del node.respond
    refuse(world, BlocksByRoot)
    assert run(world, 20, lambda: lag(world, observer) <= 2), observer.core.beacon.sync.obstacle(height(observer, BEACON))


@pytest.mark.release
def test_node_that_joins_a_shard_and_has_seen_no_finalization_yet_is_not_reported_as_a_stall():
    assert drawn.run_drawn(359, nodes=4, may_upgrade=False).violations == []
