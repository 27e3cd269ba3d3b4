"""A long branch becomes final although every node lacks a part of it, or although blocks arrive during its commit."""

from dataclasses import replace

import pytest

from node.core.chains.tree import BlockEntry
from node.core.records import body_key
from node.core.sync.ranges import WALK_BLOCKS_MAX
from primitives.votes import VoteKind
from shardnet.simulator.low_limits.limits import lowered
from shardnet.simulator.low_limits.world import LowLimitsWorld
from tests.simulation.test_low_limits import HELD, plan_of
from tests.simulation.test_recovery import BEACON, SHARD, height, run


def branch_of(node, number):
    chain = node.core.chain(number)
    return chain.tree.path(chain.engine.newest_notarization.root)[0]


@pytest.mark.parametrize("chain", [pytest.param(SHARD, marks=pytest.mark.long), pytest.param(BEACON, marks=pytest.mark.release)])
def test_finalized_branch_that_no_node_has_in_full_is_fetched_by_root(chain):
    """The branch is too long for a starting node to request each block that it has a notarization of."""
    world = LowLimitsWorld(1, plan_of({}), "none")
    run(world, 5)
    world.lost_votes[chain] = VoteKind.FINALIZE
    assert run(world, 900, lambda: len(branch_of(world.nodes[0], chain)) > WALK_BLOCKS_MAX + 72)
    branch = branch_of(world.nodes[0], chain)
    for node, missed in zip(world.nodes, branch[WALK_BLOCKS_MAX + 2 :], strict=False):
        world.stop(node)
        # A node keeps only the blocks that it has voted for.
        node.store.records.write_batch([(body_key(chain, missed.info.root), None)], True)
    world.lost_votes.clear()
    for node in world.nodes:
        world.start(node)
    assert run(world, 120, lambda: all(node.is_alive and height(node, chain) > branch[-1].info.height for node in world.nodes))


@pytest.mark.long
def test_blocks_that_are_being_committed_are_not_evicted(monkeypatch):
    """A notarized block with an unknown parent arrives while the executor writes a branch that fills the tree."""
    with lowered({"BLOCKS_HELD_MAX": HELD}):
        world = LowLimitsWorld(1, plan_of({}), "none")
        run(world, 5)
        world.lost_votes[SHARD] = VoteKind.FINALIZE
        assert run(world, 100, lambda: len(branch_of(world.nodes[0], SHARD)) > HELD)
        world.lost_votes.clear()
        assert run(world, 100, lambda: any(node.core.shards[SHARD].committing for node in world.nodes))
        node = next(node for node in world.nodes if node.core.shards[SHARD].committing)
        chain = node.core.shards[SHARD]
        last = chain.committing
        with monkeypatch.context() as patch:
            newest = replace(chain.engine.newest_notarization, root=b"n" * 32)
            patch.setattr(type(chain.engine), "newest_notarization", newest)
            chain.blocks.room.add(BlockEntry(replace(last, root=newest.root, parent=b"p" * 32, height=last.height + 2), b"body"))
        assert run(world, 30, lambda: height(node, SHARD) > last.height)
