"""Nodes with `checkpoint_start` join a network that does not prune."""

import pytest

from consensus.beacon.committees import committee_of
from node.core import records
from node.core.chains.beacon.lineage import provable_block
from node.core.history import checkpoint_start
from node.core.history.bounds import beacon_begins, lineage_begins
from p2p.messages import CheckpointAfter
from primitives.parameters import Committees
from shardnet.simulator.node.folder import Folder
from shardnet.simulator.world import QUICK_ECONOMY, World, newest_parameters

EPOCH_LENGTH = 6
NEVER_MS = 10**9
LIMIT_MS = 400_000


def height(node):
    return node.core.beacon.final_state.height


def aged(blocks=30, **options):
    """Return a running network whose beacon committee has changed in its first three epochs."""
    parameters = newest_parameters(1, EPOCH_LENGTH, Committees.EVERYONE, QUICK_ECONOMY)
    world = World(1, 4, 1, "none", "fast", "stand-in", parameters, frozenset({0, 1, 2}), observers_join_ms=NEVER_MS, **options)
    run_to(world, blocks)
    return world


def run_to(world, blocks):
    assert world.run_until(lambda: world.nodes[0].is_alive and height(world.nodes[0]) >= blocks, 10 * LIMIT_MS)


def start_from_checkpoint(world, node, source):
    node.settings.trusted = provable_block(source.core.beacon)
    node.settings.checkpoint_start = True
    world.start(node)


def reaches_head(world, node):
    """Run until the node has every chain at a height that the network has not reached yet."""
    heights = {chain.number: chain.tree.head.info.height for chain in world.nodes[0].core.chains}

    def has_passed():
        chains = node.core.chains if node.is_alive else ()
        return len(chains) == len(heights) and all(chain.tree.head.info.height > heights[chain.number] for chain in chains)

    return world.run_until(has_passed, LIMIT_MS)


def stored_heights(node):
    prefix = records.beacon_block_key(node.core.beacon.number, 0)[:-8]
    return [int.from_bytes(key[-8:], "big") for key in node.store.scan(prefix)]


@pytest.mark.long
def test_joiner_gets_no_block_below_its_trusted_root_and_can_lead_another_joiner():
    world = aged(observers=[(0,), (0,)])
    first, second = world.nodes[-2:]
    start_from_checkpoint(world, first, world.nodes[0])
    assert reaches_head(world, first)
    root = first.settings.trusted.height
    assert root >= 3 * EPOCH_LENGTH
    assert stored_heights(first)[:2] == [0, root]
    assert beacon_begins(first.store.read) >= 30
    assert lineage_begins(first.store.read) == root // EPOCH_LENGTH

    world.filter_request = only_checkpoints_of(first)
    start_from_checkpoint(world, second, first)
    assert reaches_head(world, second)
    assert stored_heights(second)[1] >= root
    assert not world.checks.violations


def only_checkpoints_of(node):
    def screen(source, target, request, resume):
        is_dropped = isinstance(request, CheckpointAfter) and target != node.index
        return (lambda response: resume(None)) if is_dropped else resume

    return screen


@pytest.mark.long
def test_validator_survives_a_crash_at_each_stage_of_its_join_and_is_then_needed_for_the_quorum():
    world = aged(blocks=1)
    joiner = world.nodes[3]
    world.crash(joiner, NEVER_MS)
    run_to(world, 30)
    joiner.folder = Folder(lambda shard: world.new_disk(shard, joiner.index), [0])
    start_from_checkpoint(world, joiner, world.nodes[0])
    stages = (
        lambda: joiner.core.beacon.lineage_height > 0,
        lambda: height(joiner) > 0,
        lambda: 0 in joiner.process.state_sync.progress,
        lambda: 0 in joiner.core.shards and joiner.core.shards[0].tree.head.info.height > 0,
    )
    for stage in stages:
        assert world.run_until(lambda stage=stage: joiner.is_alive and stage(), LIMIT_MS)
        world.crash(joiner, 500)
    assert reaches_head(world, joiner)
    assert stored_heights(joiner)[1] >= joiner.settings.trusted.height

    def can_spare_a_node():
        committees = [committee_of(joiner.core.beacon.final_state, chain) for chain in (0, 1)]
        return all(one.has_quorum([at for at, member in enumerate(one.members) if member.index != 2]) for one in committees)

    assert world.run_until(can_spare_a_node, 10 * LIMIT_MS)
    world.crash(world.nodes[2], NEVER_MS)
    for _ in range(3):
        assert reaches_head(world, joiner)
    assert not world.checks.violations


@pytest.mark.long
@pytest.mark.parametrize("has_new_root", [False, True])
def test_node_skips_after_a_long_absence_but_not_after_a_short_one(has_new_root, monkeypatch):
    monkeypatch.setattr(checkpoint_start, "REPLAY_BLOCKS_MAX", 40)
    world = aged(blocks=4, observers=[(0,)])
    node = world.nodes[-1]
    start_from_checkpoint(world, node, world.nodes[0])
    for absence, has_skipped in ((25, False), (60, True)):
        assert reaches_head(world, node)
        world.crash(node, NEVER_MS)
        left_at = height(node)
        run_to(world, left_at + absence)
        if has_new_root:
            node.settings.trusted = provable_block(world.nodes[0].core.beacon)
        world.start(node)
        assert reaches_head(world, node)
        assert (left_at + 5 not in stored_heights(node)) == has_skipped
    assert not world.checks.violations


@pytest.mark.long
def test_node_joins_while_a_shard_is_stalled_and_follows_it_afterwards():
    world = aged(blocks=20, observers=[(0,)])
    node = world.nodes[-1]
    world.network.stalled.add(0)
    run_to(world, 30)
    start_from_checkpoint(world, node, world.nodes[0])
    crosslinked = world.nodes[0].core.beacon.final_state.shards[0].height
    assert world.run_until(lambda: 0 in node.core.shards and node.core.shards[0].tree.head.info.height >= crosslinked, LIMIT_MS)
    world.network.stalled.clear()
    assert reaches_head(world, node)
    assert stored_heights(node)[1] >= node.settings.trusted.height


@pytest.mark.long
def test_root_of_a_node_that_stands_at_a_change_of_committee_leads_to_its_head():
    world = aged(blocks=1, observers=[(0,)])
    source, node = world.nodes[0], world.nodes[-1]
    assert world.run_until(lambda: source.core.beacon.instance.epoch == 3, LIMIT_MS)
    world.network.stalled.add(source.core.beacon.number)
    assert height(source) == 3 * EPOCH_LENGTH
    start_from_checkpoint(world, node, source)
    assert world.run_until(lambda: height(node) == height(source), LIMIT_MS)
