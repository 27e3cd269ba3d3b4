"""A validator whose store is an older copy deletes no shard database on the word of that store."""

import pytest

from consensus.beacon.committees import has_successors, seated_shards
from shardnet.simulator.backups import back_up, restore
from shardnet.simulator.world import World, newest_parameters
from tests.simulation.test_pruning import height
from tests.simulation.test_recovery import run

BEACON = 2


@pytest.mark.release
def test_database_of_a_seat_that_the_older_store_does_not_know_is_kept():
    """The store is too few blocks behind for the node to wait for the beacon chain before it changes shards."""
    world = World(2, 8, 2, "none", "fast", "stand-in", parameters=newest_parameters(2, 4))
    for node in world.nodes:
        node.settings.follows_seats = True
    assert world.run_until_finalized(1)
    first = world.nodes[0]
    assert run(world, 600, lambda: height(first, BEACON) > 12 and all(has_successors(first.core.beacon.final_state, n) for n in (0, 1)))
    old = first.core.beacon.final_state
    backups = {node: back_up(world, node) for node in world.nodes}

    def new_seats():
        return [
            (node, shard)
            for node in world.nodes
            for shard, chain in node.core.shards.items()
            if shard not in seated_shards(old, {node.index})
            and chain.committee.position(node.index) is not None
            and chain.tree.head.info.epoch == chain.instance.epoch
        ]

    assert run(world, 600, lambda: bool(new_seats()))
    node, shard = new_seats()[0]
    assert height(node, BEACON) <= old.height + 16
    world.stop(node)
    disk = node.disks[shard]
    restore(world, node, {BEACON: backups[node]}, has_record=False)
    world.start(node)
    assert run(world, 60, lambda: height(node, BEACON) >= height(world.nodes[node.index - 1], BEACON))
    assert node.disks.get(shard) is disk
