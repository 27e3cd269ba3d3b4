"""The first node of a network finishes catching up, although the other validator leaves meanwhile."""

from dataclasses import replace

import pytest

from p2p.messages import Blocks, BlocksByRange, BlocksByRoot
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.votes import EMPTY_SIGNATURE
from shardnet.simulator.backups import back_up, restore
from tests.simulation.test_joining_one_node import deposit, make_world, wait_for_seats
from tests.simulation.test_recovery import BEACON, SHARD, height, run

pytestmark = pytest.mark.long


def second_validator_leaves():
    world = make_world()
    second = world.nodes[1]
    deposit(world)
    wait_for_seats(world)
    context = second.core.context
    leave = Instruction(1, 0, InstructionKind.LEAVE, 0, 0, 0, bytes(20), EMPTY_SIGNATURE)
    message = instruction_message(context.parameters.fork_version, context.genesis.root, leave)
    second.process.instruct(replace(leave, signature=context.scheme.sign(1, message)))
    run(world, 3)
    return world


def is_shard_range(request):
    return isinstance(request, BlocksByRange) and request.chain == SHARD


@pytest.mark.parametrize("is_pruned", [False, True])
def test_shard_below_its_crosslink(is_pruned):
    world = second_validator_leaves()
    first, second = world.nodes
    world.stop(first)
    first.disks[SHARD] = world.new_disk(SHARD, 0)
    world.checks.on_release(first, SHARD)
    world.filter_request = lambda source, target, request, receive: (lambda _: None) if is_shard_range(request) else receive
    world.start(first)
    assert run(world, 200, lambda: first.core.production.is_sole_producer)
    assert first.core.shards[SHARD].is_behind
    assert first.core.shards[SHARD].lacks_final_blocks
    world.stop(first)
    world.filter_request = None
    honest = second.respond
    second.respond = lambda peer, request: Blocks((), ()) if is_pruned and is_shard_range(request) else honest(peer, request)
    goal = height(second, SHARD) + 3
    world.start(first)
    assert run(world, 120, lambda: height(first, SHARD) >= goal)
    assert not first.core.shards[SHARD].sync.is_active


def test_node_with_an_older_store_fetches_the_blocks_that_it_built_alone():
    world = second_validator_leaves()
    first, second = world.nodes
    older = back_up(world, first)
    assert run(world, 200, lambda: first.core.production.is_sole_producer)
    alone_at = height(first, BEACON)
    run(world, 90)
    world.stop(first)
    restore(world, first, {SHARD: older, BEACON: older})
    run(world, 1)
    goal = height(second, BEACON) + 3
    honest = second.respond
    second.respond = lambda peer, request: None if getattr(request, "first_height", 0) > alone_at else honest(peer, request)
    world.start(first)
    run(world, 3)
    assert height(first, BEACON) < goal - 20
    world.stop(first)
    # The newest block would prove that the node is behind.
    second.respond = lambda peer, request: None if isinstance(request, BlocksByRoot) else honest(peer, request)
    world.start(first)
    assert first.core.production.is_sole_producer
    assert run(world, 200, lambda: height(first, BEACON) >= goal and height(second, BEACON) >= goal)


def test_sole_producer_ignores_a_peer_that_only_claims_more_blocks():
    world = make_world()
    first, second = world.nodes
    second.peer_fault = "overstates"
    assert world.run_until_finalized(2)
    assert not run(world, 10, lambda: any(chain.is_behind or chain.sync.is_active for chain in first.core.chains))
