"""A validator that loses its data folder rejoins the running network and votes again, without conflicting with its earlier votes."""

import pytest

from consensus.simplex import journal
from node.core.chains.chain import Chain
from node.core.records import engine_key
from node.core.sync.vote_recovery import CAREFUL_VIEWS
from primitives.parameters import Parameters
from shardnet.simulator.storage import SimulatedStore
from shardnet.simulator.world import World, newest_parameters

pytestmark = pytest.mark.long

LOST_AT_HEIGHT = 3
DEAF_MS = 3000
LATE_MS = 15_000


def lose_all(world, node):
    """Erase the node's disk, and reset the checks' expectations about it."""
    node.folder.store = SimulatedStore()
    node.folder.disks = {shard: world.new_disk(shard, node.index) for shard in node.disks}
    for chain in range(world.genesis.parameters.shard_count + 1):
        world.checks.on_release(node, chain)


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.release) for seed in (1, 2, 3))])
def test_node_that_lost_its_vote_log_resumes_voting_without_double_voting(seed):
    world = World(seed, 4, 2, "light", parameters=Parameters(shard_count=2, idle_block_time_ms=1000))
    node = world.nodes[seed % 4]
    world.plan(20)
    assert world.run_until_finalized(LOST_AT_HEIGHT)
    before = {chain.number: chain.engine.view for chain in node.core.chains}
    world.crash(node, down_ms=50 + 200 * seed)
    lose_all(world, node)
    world.network.cut = {(other.index, node.index) for other in world.nodes}
    back_ms = world.now_ms + DEAF_MS
    assert world.run_until(lambda: world.now_ms > back_ms, 2 * DEAF_MS), "it speaks before it hears"
    world.heal()
    assert world.run_until_finalized(20)
    world.crash(world.nodes[(seed + 1) % 4], down_ms=10**9)
    assert world.run_until(lambda: all(chain.tree.head.info.height >= 26 for chain in node.core.chains), 30_000), "it is needed, and votes"
    assert world.checks.violations == []
    for chain in node.core.chains:
        careful = node.core.context.vote_recovery.careful_below(chain.instance)
        assert careful >= before[chain.number] + CAREFUL_VIEWS - 1


def test_new_network_starts_without_waiting_for_vote_recovery():
    world = World(1, 4, 2, "none")
    assert world.run_until_finalized(1, 5_000)
    assert not any(node.core.context.vote_recovery.careful_below(chain.instance) for node in world.nodes for chain in node.core.chains)


@pytest.mark.parametrize("seed", [0, pytest.param(1, marks=pytest.mark.release)])
@pytest.mark.parametrize(("late", "begun"), [((2, 1), {1}), ((2, 0), {1, 2}), ((4, 0), {1})])
def test_stalled_chains_start_once_their_missing_validators_come_online(seed, late, begun):
    """Sampled committees start one by one. `late` lists each shard's late members, and `begun` the chains that can start without them."""
    world = World(seed, 8, 2, "none", parameters=newest_parameters(2, 60))
    assert world.run_until(lambda: all(node.is_alive for node in world.nodes), LATE_MS)
    members = {chain.number: chain.instances.committee for chain in world.nodes[0].core.chains}
    for node in world.nodes:
        node.settings.follows_seats = True
    for shard, count in enumerate(late):
        for node in [node for node in world.nodes if members[shard].position(node.index) is not None][:count]:
            world.crash(node, down_ms=LATE_MS)
            lose_all(world, node)

    def with_blocks():
        return {chain.number for node in world.nodes if node.is_alive for chain in node.core.chains if chain.tree.head.info.height}

    assert not world.run_until(lambda: len(with_blocks()) == 3, LATE_MS - 1)
    assert with_blocks() == begun
    assert world.run_until(lambda: len(with_blocks()) == 3, 30_000)
    assert world.checks.violations == []


def lose_shard_in_a_later_instance(seed):
    """Return a world, a stopped member of shard 0 that lost only that shard's database, and the instance that it voted in."""
    world = World(seed, 8, 2, "none", "fast", "stand-in", parameters=newest_parameters(2, 8))
    world.plan(60)

    def voters():
        chains = [(node, node.core.shards[0]) for node in world.nodes if node.is_alive]
        return [
            node
            for node, chain in chains
            if chain.instance.epoch and chain.engine.view > 2 and chain.committee.position(node.index) is not None
        ]

    assert world.run_until(lambda: bool(voters()), 300_000)
    node = voters()[0]
    instance = node.core.shards[0].instance
    world.crash(node, down_ms=50)
    node.disks[0] = world.new_disk(0, node.index)
    world.checks.on_release(node, 0)
    return world, node, instance


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.release) for seed in (1, 2))])
def test_lost_shard_database_is_rebuilt_by_replaying_blocks_across_committee_changes(seed):
    world, node, _ = lose_shard_in_a_later_instance(seed)
    height = max(other.core.shards[0].tree.head.info.height for other in world.nodes if other.is_alive)
    assert world.run_until(lambda: node.is_alive and node.core.shards[0].tree.head.info.height > height + 3, 60_000)
    assert world.checks.violations == []


def test_validator_keeps_its_stored_votes_while_it_rebuilds_a_lost_shard_database(monkeypatch):
    world, node, instance = lose_shard_in_a_later_instance(0)
    prefix = engine_key(0, instance.epoch)
    votes = {key[len(prefix) :]: value for key, value in node.store.scan(prefix).items() if journal.binds(key[len(prefix) :])}
    given, make_engine = [], Chain._make_engine

    def noting(chain, records):
        if chain.context.local == (node.index,) and chain.instances.instance == instance:
            given.append(records)
        return make_engine(chain, records)

    monkeypatch.setattr(Chain, "_make_engine", noting)
    assert world.run_until(lambda: bool(given), 60_000)
    assert votes
    assert votes.items() <= given[0].items()
