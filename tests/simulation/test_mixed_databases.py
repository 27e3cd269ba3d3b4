"""A validator starts from any mix of missing, older and current databases, catches up, and never votes twice."""

import itertools

import pytest

from node.backend.health import LOST_VOTES
from shardnet.simulator.backups import MISSING, back_up, restore
from shardnet.simulator.drawn import run_drawn
from tests.simulation.test_recovery import height, problems, started
from tests.simulation.test_skipped_blocks import grows

SHARD, STORE = 0, 1
AGES = ("missing", "older", "current")
QUICK = [("missing", "current"), ("older", "current")]


@pytest.mark.parametrize(
    ("store", "shard"),
    [ages if ages in QUICK else pytest.param(*ages, marks=pytest.mark.release) for ages in list(itertools.product(AGES, AGES))[:-1]],
)
def test_node_catches_up_and_votes_after_the_committee_has_changed(store, shard):
    world = started(epoch_length=4)
    _, other, absent, node = world.nodes
    backups = {"missing": MISSING, "older": back_up(world, node)}
    world.stop(absent)
    assert world.run_until(lambda: node.core.shards[SHARD].tree.head.info.epoch > 0, 900_000)
    world.start(absent)
    assert world.run_until(lambda: node.core.shards[SHARD].committee.position(absent.index) is not None, 900_000)
    assert grows(world, world.nodes)
    world.stop(node)
    sources = {chain: backups[age] for chain, age in ((STORE, store), (SHARD, shard)) if age != "current"}
    restore(world, node, sources, has_record=shard != "current")
    world.start(node)
    assert node.core.context.vote_recovery.is_silent(node.core.beacon.instance) == (store != "current")
    assert grows(world, world.nodes), world.checks.violations
    assert node.executors[SHARD].begins() == 0, "the shard keeps its history"
    world.stop(other)
    assert grows(world, [node]), "it is needed, and votes"
    assert world.checks.violations == []


def test_head_of_a_newer_shard_does_not_count_as_crosslinked():
    world = started(epoch_length=1000)
    node = world.nodes[0]
    assert world.run_until(lambda: height(node, SHARD) > node.executors[SHARD].head().finalized_number, 10_000)
    world.stop(node)
    crosslinked = node.executors[SHARD].head().finalized_number
    restore(world, node, {STORE: MISSING})
    world.network.island = frozenset({node.index})
    world.start(node)
    world.run_until(lambda: False, 1000)
    assert node.executors[SHARD].head().finalized_number == crosslinked


def test_restart_before_the_node_has_caught_up_keeps_it_from_voting():
    world = started(epoch_length=1000)
    node = world.nodes[0]
    backup = back_up(world, node)
    assert grows(world, world.nodes)
    world.stop(node)
    restore(world, node, {STORE: backup, SHARD: backup})
    world.network.island = frozenset({node.index})
    world.start(node)
    world.run_until(lambda: False, 1000)
    world.stop(node)
    assert not node.folder.has_lost_votes
    world.start(node)
    world.run_until(lambda: False, 10_000)
    assert all(node.core.context.vote_recovery.is_silent(chain.instance) for chain in node.core.chains)
    world.heal()
    assert grows(world, world.nodes), world.checks.violations


@pytest.mark.parametrize(
    ("lead_ms", "configured"), [(20_000, slice(0)), pytest.param(60_000, slice(1, 4), marks=pytest.mark.release), (60_000, slice(1, 5))]
)
def test_stale_first_peer_does_not_make_the_node_vote_in_old_views(lead_ms, configured):
    world = started(epoch_length=1000, observers=1)
    node, stale = world.nodes[0], world.nodes[-1]
    backup = back_up(world, node)
    world.network.island = frozenset({stale.index})
    assert grows(world, [node])
    world.stop(node)
    restore(world, node, {STORE: backup, SHARD: backup})
    world.network.island = frozenset({stale.index, node.index})
    world.start_with_one_peer(node, stale, lead_ms)
    node.core.context.expected_peers = frozenset(peer.name for peer in world.nodes[configured]) or None
    world.run_until(lambda: False, lead_ms)
    assert all(node.core.context.vote_recovery.is_silent(chain.instance) for chain in node.core.chains)
    world.heal()
    assert grows(world, world.nodes), world.checks.violations


def test_network_resumes_if_every_validator_has_lost_votes():
    world = started(epoch_length=1000)
    backups = []
    for node in world.nodes:
        backups.append(back_up(world, node))
        world.run_until(lambda: False, 1500)
        world.stop(node)
    for node, backup in zip(world.nodes, backups, strict=True):
        restore(world, node, {STORE: backup, SHARD: backup})
        world.start(node)
    assert grows(world, world.nodes), world.checks.violations


def test_nobody_votes_if_every_store_is_lost_and_the_shards_are_kept():
    """A new beacon chain would discard the only copies of the shard."""
    world = started(epoch_length=1000)
    assert grows(world, world.nodes)
    kept = [node.executors[SHARD].head().result.number for node in world.nodes]
    for node in world.nodes:
        world.stop(node)
        restore(world, node, {STORE: MISSING})
    for node in world.nodes:
        world.start(node)
    world.run_until(lambda: False, 300_000)
    assert world.checks.violations == []
    assert [(height(node, SHARD), height(node, STORE)) for node in world.nodes] == [(blocks, 0) for blocks in kept]
    assert all(node.core.context.vote_recovery.is_silent(chain.instance) for node in world.nodes for chain in node.core.chains)
    assert any(problem.endswith(LOST_VOTES) for problem in problems(world, world.nodes[0]))


@pytest.mark.release
def test_validator_may_skip_a_view_that_only_its_lost_store_had_seen_notarized():
    assert run_drawn(492, nodes=2).violations == []
