"""Validators join a network whose only node has the developer controls."""

import pytest

from consensus.simplex.pacing import Rhythm
from node.core.production.developer.events import SetMining
from node.core.records import INCARNATION_KEY
from primitives.parameters import Committees
from shardnet.simulator.stakers import deposit_validator
from shardnet.simulator.world import QUICK_ECONOMY, World, newest_parameters

LIMIT_MS = 120_000


def make_world(newcomers: int = 1) -> World:
    parameters = newest_parameters(1, 4, Committees.EVERYONE, QUICK_ECONOMY)
    parameters = parameters.model_copy(update={"developer_controls": True, "devnet": True, "idle_block_time_ms": 1000})
    return World(1, 1, 1, "none", "fast", "stand-in", parameters=parameters, newcomers=newcomers)


def deposit(world: World) -> None:
    assert world.run_until_finalized(2)
    deposit_validator(world, world.nodes[1])
    assert world.run_until(lambda: world.nodes[1].settings.validator == 1 and world.nodes[1].is_alive, LIMIT_MS)


def wait_for_seats(world: World) -> None:
    assert world.run_until_each(lambda node: len(node.core.shards[0].committee.members) == len(world.nodes), LIMIT_MS)


def require_all_propose(world: World) -> None:
    """Run until every node has seen a new final block of every validator, on both chains."""
    start = max(chain.tree.head.info.height for node in world.nodes for chain in node.core.chains) + 2
    seen = set()

    def is_complete() -> bool:
        heads = [(node.index, chain.number, chain.tree.head.info) for node in world.nodes for chain in node.core.chains]
        seen.update((node, chain, head.proposer) for node, chain, head in heads if head.height > start)
        return len(seen) == 2 * len(world.nodes) ** 2

    assert world.run_until(is_complete, LIMIT_MS), (sorted(seen), world.checks.violations)


def test_deposit_leaves_the_first_node_alone_until_the_validator_has_caught_up_and_voted():
    world = make_world()
    first, second = world.nodes
    deposit(world)
    world.stop(second)
    world.run_until(lambda: not first.core.production.is_sole_producer, 90_000)
    assert (len(first.core.beacon.committee.members), first.core.production.is_sole_producer) == (2, True)
    world.start(second)
    assert world.run_until(lambda: not first.core.production.is_sole_producer, LIMIT_MS)
    assert len(first.core.shards[0].committee.members) == 1, "the node knows it in advance"
    require_all_propose(world)


@pytest.mark.parametrize("control", ["time", "revert", "manual mining"])
def test_both_nodes_build_blocks_after_a_control(control):
    world = make_world()
    first = world.nodes[0]
    if control == "time":
        first.clock.skew_ms = 86_400_000
    if control == "revert":
        first.store.database.write_batch([(INCARNATION_KEY, (2).to_bytes(8, "big"))], sync=True)
    deposit(world)
    if control == "manual mining":
        first.receive(SetMining(False, Rhythm.ON_REQUEST))
    wait_for_seats(world)
    require_all_propose(world)


def test_first_node_abstains_after_lost_votes_and_resumes():
    world = make_world()
    first = world.nodes[0]
    deposit(world)
    wait_for_seats(world)
    world.stop(first)
    first.folder.has_lost_votes = True
    world.start(first)
    assert first.core.context.vote_recovery.is_silent(first.core.beacon.instance)
    require_all_propose(world)


@pytest.mark.release
def test_first_node_catches_up_with_chains_that_grew_without_it():
    world = make_world(newcomers=3)
    first, second = world.nodes[:2]
    deposit(world)
    wait_for_seats(world)
    assert world.run_until(lambda: first.core.beacon.committee.has_quorum([1, 2, 3]), LIMIT_MS)
    world.stop(first)
    goal = second.core.shards[0].tree.head.info.height + 100
    assert world.run_until(lambda: second.core.shards[0].tree.head.info.height >= goal, 3 * LIMIT_MS)
    world.start(first)
    require_all_propose(world)
