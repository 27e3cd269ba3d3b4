"""Sampled committees in simulated networks: committees rotate, and leaders crosslink shards that they do not run."""

import pytest
from click.testing import CliRunner

from consensus.beacon.committees import seated_shards
from primitives.errors import InvalidConfig
from shardnet.cli.verify.simulate import simulate
from shardnet.simulator.runs import play, run
from shardnet.simulator.world import World, newest_parameters


def make_world(seed, faults="standard", shards=2, **options):
    parameters = newest_parameters(shards, options["epoch_length"])
    return World(seed, 4 * shards, shards, faults, "fast", "stand-in", parameters=parameters)


@pytest.mark.release
@pytest.mark.parametrize("seed", [1, 2])
def test_sampled_committees_rotate_under_faults_without_violations(seed):
    world = make_world(seed, epoch_length=8)
    world.plan(60)
    assert play(world, 60, "").violations == []
    state = world.honest[0].core.beacon.final_state
    assert min(record.instance_epoch for record in state.shards) > 1
    assert state.forced_at == (0, 0)


@pytest.mark.release
@pytest.mark.parametrize(("seed", "faults", "shards"), [(1, "standard", 2), (4, "light", 4)])
def test_nodes_sync_newly_assigned_shards_in_time_to_avoid_a_forced_handover(seed, faults, shards):
    world = make_world(seed, faults, shards, epoch_length=8)
    for node in world.nodes:
        node.settings.follows_seats = True
    world.plan(60)
    assert play(world, 60, "").violations == []
    state = world.honest[0].core.beacon.final_state
    assert state.forced_at == (0,) * shards
    for node in world.nodes:
        assert seated_shards(state, {node.index}) <= set(node.core.shards) == set(node.executors)
    assert sum(len(node.executors) for node in world.nodes) < 2 * len(world.nodes)


@pytest.mark.release
def test_simulate_runs_sampled_committees_and_prints_a_replay_command():
    report = run(3, 8, 2, 30, "light", executors="stand-in", committees="sampled")
    assert report.violations == []
    assert report.replay.endswith(" --executors stand-in --committees sampled")
    assert report.digest != run(3, 8, 2, 30, "light", executors="stand-in").digest
    refused = CliRunner().invoke(simulate, ["--seed", "1", "--drawn", "--committees", "sampled"])
    assert isinstance(refused.exception, InvalidConfig)


@pytest.mark.release
@pytest.mark.parametrize(("seed", "nodes", "epoch_length", "join_ms"), [(2, 8, 4, 0), (4, 9, 4, 30_000), (5, 8, 6, 60_000)])
def test_dozens_of_handovers_succeed_regardless_of_state_sync_duration(seed, nodes, epoch_length, join_ms):
    world = World(seed, nodes, 2, "light", "fast", "stand-in", parameters=newest_parameters(2, epoch_length))
    for node in world.nodes:
        node.settings.follows_seats, node.load.join_ms = True, join_ms
    world.plan(160)
    assert play(world, 160, "").violations == []
    state = world.honest[0].core.beacon.final_state
    assert min(record.instance_epoch for record in state.shards) > 20
    assert state.forced_at == (0, 0)


def run_own_shards_alone(world):
    """Let each node run only the shards on which it has a seat. Return the largest gap between a shard's crosslinks, in beacon blocks."""
    _, genesis = world.beacon_genesis
    for node in world.nodes:
        node.settings.follows_seats = True
        for shard, seats in enumerate(genesis.seats[0]):
            if node.index not in seats:
                del node.disks[shard]
    gaps, on_state = [], world.checks.value.on_beacon_state

    def look(node, state):
        on_state(node, state)
        gaps.extend(state.height - at for at in state.crosslinked_at)

    world.checks.value.on_beacon_state = look
    world.plan(40)
    assert world.run_until_finalized(30)
    assert world.checks.violations == []
    assert all(len(node.executors) == 1 for node in world.nodes)
    return max(gaps)


@pytest.mark.release
def test_beacon_leaders_use_announced_heads_to_crosslink_shards_that_they_do_not_run(monkeypatch):
    told = run_own_shards_alone(make_world(3, "none", epoch_length=1000))
    monkeypatch.setattr("node.core.core.Core._publish_head", lambda core, shard: None)
    untold = run_own_shards_alone(make_world(3, "none", epoch_length=1000))
    assert told <= 3 < untold
