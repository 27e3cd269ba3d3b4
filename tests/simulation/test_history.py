"""A node that wants a shard's whole history gets it from any peer that has it, and skips only the blocks that no peer serves."""

import pytest

from node.core.sync.search import SEARCH_MS_MAX
from tests.simulation.test_pruning import height, wait
from tests.simulation.test_recovery import SHARD, from_state_sync, lag, run, started

REPLAY_BLOCKS_MAX = 3
BLOCKS = 20


def long_chain(*, is_archive=True):
    """Return a validator and two observers of a shard that is too long to replay, unless a node archives it."""
    world = started(epoch_length=1000, observers=2, nodes=1)
    wait(world, lambda: min(height(node, SHARD) for node in world.nodes) > BLOCKS)
    for node in world.nodes:
        node.settings.replay_blocks_max = REPLAY_BLOCKS_MAX
        node.settings.archived_shards = frozenset({SHARD} if is_archive else ())
    return world, *world.nodes


def lose_history(world, nodes):
    """Replace the nodes' databases with a recent state, and run until the shard has grown on it."""
    before = height(world.nodes[0], SHARD)
    from_state_sync(world, nodes)
    wait(world, lambda: min(height(node, SHARD) for node in world.nodes) > before + 3)


def repair(world, node):
    """Restart a node with an empty database of the shard. All other nodes are its configured peers."""
    world.stop(node)
    node.disks[SHARD] = node.folder.new_disk(SHARD)
    world.checks.on_release(node, SHARD)
    world.start(node)
    node.core.context.expected_peers = frozenset(other.name for other in world.nodes if other is not node)


def has_caught_up(world, node):
    return SHARD in node.core.shards and height(node, SHARD) > BLOCKS and lag(world, node) <= 0


@pytest.mark.parametrize("is_archive", [True, False])
def test_repaired_node_replays_a_long_shard_only_if_it_archives_it(is_archive):
    world, _, repaired, _ = long_chain(is_archive=is_archive)
    repair(world, repaired)
    assert repaired.core.shards[SHARD].lacks_final_blocks
    assert run(world, 30, lambda: has_caught_up(world, repaired))
    assert (repaired.executors[SHARD].begins() == 0) == is_archive


@pytest.mark.parametrize("does_return", [True, False])
def test_repaired_node_waits_a_minute_for_the_absent_peer_that_has_the_history(does_return):
    world, validator, repaired, holder = long_chain()
    lose_history(world, [validator])
    world.stop(holder)
    repair(world, repaired)
    assert not run(world, SEARCH_MS_MAX // 1000 - 5, lambda: repaired.core.has_caught_up((SHARD,)))
    if does_return:
        world.start(holder)
    assert run(world, 60, lambda: has_caught_up(world, repaired))
    assert (repaired.executors[SHARD].begins() == 0) == does_return


def test_repaired_node_soon_syncs_the_state_if_no_peer_has_the_blocks():
    world, validator, repaired, other = long_chain()
    lose_history(world, [validator, other])
    repair(world, repaired)
    assert run(world, 20, lambda: has_caught_up(world, repaired))
    assert repaired.executors[SHARD].begins() > BLOCKS // 2


def test_diverged_database_is_replayed_once_and_then_replaced_by_a_state():
    world, _, node, _ = long_chain()
    world.stop(node)
    world.start(node)
    begins = []
    for _ in range(2):
        old = node.executors[SHARD]
        node.core.shards[SHARD].forks.mark_lost("a test")
        assert run(world, 30, lambda old=old: node.executors.get(SHARD, old) is not old and has_caught_up(world, node))
        begins.append(node.executors[SHARD].begins())
    assert begins[0] == 0
    assert begins[1] > BLOCKS // 2
