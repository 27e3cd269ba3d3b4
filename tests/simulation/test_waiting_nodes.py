"""A node with a full tree does not download the same blocks over and over while it waits, and takes part again afterwards."""

import pytest

from shardnet.simulator.low_limits.limits import lowered
from shardnet.simulator.low_limits.world import LowLimitsWorld
from shardnet.simulator.overload import EXECUTOR_FREEZE
from tests.simulation.test_low_limits import plan_of
from tests.simulation.test_recovery import SHARD, height, run

HANG_SECONDS = 30


@pytest.mark.parametrize("is_stalled", [True, False])
def test_node_with_a_hung_executor_downloads_each_block_a_few_times(is_stalled):
    """A stalled shard fills the tree with failed proposals, and a running one with certified blocks. The world counts the downloads."""
    with lowered({"BLOCKS_HELD_MAX": 2}):
        world = LowLimitsWorld(1, plan_of({}), "none")
        run(world, 3)
        first, _, hung, spare = world.nodes
        if is_stalled:
            world.stop(spare)
        hung.load.begin(EXECUTOR_FREEZE, 1000 * HANG_SECONDS)
        run(world, HANG_SECONDS)
        assert len(hung.core.shards[SHARD].tree.loaded()) == 2
        if not is_stalled:
            world.stop(spare)
        goal = height(first, SHARD) + 2
        assert run(world, 60, lambda: height(hung, SHARD) >= goal), "the shard needs the vote of the node that has waited"
