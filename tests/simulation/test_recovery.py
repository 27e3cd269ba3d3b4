"""Recovery: an honest node catches up if it can reach an up-to-date honest peer, and chains grow if enough validators run."""

from dataclasses import replace
from functools import partial

import pytest

from node.backend.health import SKIPPED_REFERENCE, HealthMonitor
from node.core import effects as fx
from node.core import records
from node.core.history.bounds import beacon_begins, read_height
from node.core.history.checkpoints import saved_checkpoints
from node.core.sync.search import SEARCH_MS_MAX
from node.driver import state_sync
from p2p.messages import AncestryOf, Blocks, BlocksByRange
from primitives.parameters import Committees
from primitives.settings.retention import Retention, kept_blocks
from primitives.settings.trust import TrustedBlock
from shardnet.simulator.world import World, newest_parameters
from tests.simulation.recovery_faults import pruning_too_far
from tests.simulation.test_pruning import height, wait

SHARD, BEACON = 0, 1
FAULTS = ["drips", *(pytest.param(fault, marks=pytest.mark.release) for fault in ("overstates", "silent", "stale"))]
SHORTEST = Retention(5, 17)


def started(epoch_length=60, observers=0, seed=1, nodes=4, executors="stand-in", idle_ms=1000):
    """Return validators and observers of one shard, once every chain has a few blocks."""
    parameters = newest_parameters(1, epoch_length, Committees.EVERYONE).model_copy(update={"idle_block_time_ms": idle_ms})
    world = World(seed, nodes, 1, "none", "fast", executors, parameters, observers=[(SHARD,)] * observers)
    wait(world, lambda: min(height(node, chain) for node in world.nodes for chain in (SHARD, BEACON)) > 2)
    return world


def run(world, seconds, done=lambda: False):
    """Run for at most `seconds`, and return whether `done` came true."""
    is_done = world.run_until(done, seconds * 1000)
    assert world.checks.violations == []
    return is_done


def leave_behind(world, absent, blocks):
    world.stop(absent)
    assert run(world, 10 * blocks, lambda: min(height(world.nodes[0], SHARD), height(world.nodes[0], BEACON)) > blocks)


def lag(world, node):
    return max(height(world.nodes[0], chain) - height(node, chain) for chain in (SHARD, BEACON))


def shard_grows(world, seconds=400):
    """Return whether the shard makes ten blocks. After a long absence, a validator first needs some epochs to get its seat back."""
    stalled = height(world.nodes[0], SHARD)
    return run(world, seconds, lambda: height(world.nodes[0], SHARD) > stalled + 10)


def prune_and_swap(world, retention):
    """Stop and prune the first three validators. Start two of them, and the fourth, which has been away."""
    for node in world.nodes[:3]:
        world.stop(node)
    for node in world.nodes[:3]:
        node.prune_stopped(retention)
        assert beacon_begins(node.store.read) > 10
    for index in (0, 1, 3):
        world.start(world.nodes[index])


def problems(world, node, seconds=60):
    """Return what `/health` of a node reports after some time."""
    monitor = HealthMonitor(node.core, node.clock.now())
    run(world, seconds)
    return monitor.problems(node.clock.now())


@pytest.mark.release
def test_shard_resumes_when_a_validator_returns_after_its_peers_ran_offline_pruning():
    world = started(epoch_length=16)
    leave_behind(world, world.nodes[3], 110)
    prune_and_swap(world, Retention(64, kept_blocks(world.genesis.parameters)))
    assert shard_grows(world)
    assert read_height(world.nodes[3].store.read, records.JUMP_KEY)


@pytest.mark.long
def test_stalled_shard_resumes_when_a_validator_returns_after_its_peers_enabled_pruning():
    world = started(epoch_length=16)
    witness, second, failing, absent = world.nodes
    leave_behind(world, absent, 110)
    world.stop(failing)
    for node in (witness, second):
        world.stop(node)
        node.settings.retention = Retention(64, kept_blocks(world.genesis.parameters))
        world.start(node)
    run(world, 40)
    assert witness.executors[SHARD].begins() > 10
    world.start(absent)
    assert shard_grows(world)
    assert run(world, 100, lambda: beacon_begins(witness.store.read) > 10), "the beacon chain is pruned once the shard grows"


def stop_with_notarized_block(world):
    """Run until a shard block is notarized that can become final only through a child."""
    gossip, held = world.gossip, []

    def late_votes(source, event, *rest):
        if event.topic.chain == SHARD and getattr(event.message, "votes", ()):
            held.append((source, event))
        if event.topic.chain != SHARD or event.message.proposals:
            gossip(source, event if event.topic.chain != SHARD else replace(event, message=replace(event.message, votes=())), *rest)

    engine, seed = world.nodes[0].core.shards[SHARD].engine, world.nodes[0].core.shards[SHARD].instances.seed
    wait(world, lambda: engine.newest_finalization.view == engine.view - 1 and engine.committee.leader(seed, SHARD, engine.view).index != 3)
    world.gossip = late_votes
    run(world, 5)  # all have voted for the block, and then to skip its view
    world.gossip = lambda source, event, *rest: event.topic.chain == SHARD or gossip(source, event, *rest)
    for source, event in held:
        gossip(source, event)
    run(world, 1)
    world.gossip = gossip
    assert engine.newest_notarization.view > engine.newest_finalization.view


def test_offline_pruning_keeps_the_beacon_blocks_that_a_notarized_shard_block_needs():
    world = started(epoch_length=1000)
    leave_behind(world, world.nodes[3], 60)
    stop_with_notarized_block(world)
    prune_and_swap(world, SHORTEST)
    assert shard_grows(world)


@pytest.mark.parametrize("executors", ["stand-in", pytest.param("reference", marks=pytest.mark.release)])
def test_shard_that_release_0_2_0_pruned_too_far_resumes_when_a_validator_returns(executors):
    world = started(epoch_length=1000, executors=executors)
    leave_behind(world, world.nodes[3], 50)
    chain = world.nodes[0].core.shards[SHARD]
    wait(world, lambda: world.nodes[0].core.beacon.final_state.shards[SHARD].hash == chain.engine.newest_notarization.root)
    with pruning_too_far():
        prune_and_swap(world, SHORTEST)
    ((_, offered),) = saved_checkpoints(world.nodes[0].store, world.genesis.parameters)
    assert shard_grows(world)
    assert world.nodes[3].executors[SHARD].begins() > offered.shards[SHARD].height, "it downloaded the crosslinked block's own state"


@pytest.mark.long
def test_validator_reports_a_remedy_when_a_referenced_beacon_block_is_missing():
    world = started(epoch_length=1000)
    leave_behind(world, world.nodes[3], 60)
    stop_with_notarized_block(world)
    with pruning_too_far():
        prune_and_swap(world, SHORTEST)
    run(world, 40)
    assert any(problem.endswith(SKIPPED_REFERENCE) for problem in problems(world, world.nodes[3]))
    world.start(world.nodes[2])
    assert shard_grows(world)
    assert run(world, 60, lambda: lag(world, world.nodes[3]) <= 2)


def catch_up_ms(world, fault, nodes=None):
    """Start the absent node, and return the time that it needs. The observer with `fault` connects three seconds before the rest."""
    *honest, returning, faulty = nodes or world.nodes
    faulty.peer_fault = fault
    returning.start()
    world.checks.after_restart(returning, world.now_ms)
    began_ms = world.now_ms
    for other in (faulty, *honest):
        other.receive(fx.PeerConnected(returning.name))
        returning.receive(fx.PeerConnected(other.name))
        run(world, 3 if other is faulty else 0)
    assert run(world, 200, lambda: lag(world, returning) <= 2)
    return world.now_ms - began_ms


@pytest.mark.parametrize("fault", FAULTS)
def test_returning_validator_catches_up_although_a_faulty_peer_connects_first(fault):
    world = started(observers=1)
    leave_behind(world, world.nodes[3], 100)
    assert catch_up_ms(world, fault) < 10_000


@pytest.mark.release
def test_slow_peer_increases_sync_time_of_2000_blocks_by_at_most_half():
    """One validator makes the blocks alone, and both measurements share them. Consensus costs far more than syncing."""
    world = started(epoch_length=10_000, nodes=1, observers=3)
    validator, *returning, faulty = world.nodes
    for node in returning:
        world.stop(node)
    leave_behind(world, faulty, 2005)
    world.start(faulty)
    assert run(world, 200, lambda: lag(world, faulty) <= 0)
    times = [catch_up_ms(world, fault, [validator, node, faulty]) for node, fault in zip(returning, (None, "drips"), strict=True)]
    assert all(node.executors[SHARD].begins() == 0 for node in returning), "they fetched blocks, and no state"
    print(f"without a dripping peer: {times[0]} ms, with one: {times[1]} ms")
    assert times[1] <= 1.5 * times[0]


@pytest.mark.release
def test_node_catches_up_in_time_even_if_only_a_slow_peer_has_the_old_blocks():
    world = started(observers=1)
    for node in world.nodes[:3]:
        world.stop(node)
        node.settings.retention = SHORTEST
        world.start(node)
    leave_behind(world, world.nodes[3], 100)
    assert catch_up_ms(world, "drips") < 150_000


@pytest.mark.long
@pytest.mark.parametrize("fault", FAULTS)
def test_synced_validators_stay_ready_despite_a_faulty_peer(fault):
    world = started(observers=1)
    *validators, faulty = world.nodes
    faulty.peer_fault = fault
    assert not run(world, 60, lambda: not all(node.core.has_caught_up((SHARD,)) for node in validators))
    assert all(node.executors[SHARD].begins() == 0 for node in validators)


def from_state_sync(world, nodes):
    for node in nodes:
        old = node.executors[SHARD]
        node.core.shards[SHARD].forks.mark_outdated()
        wait(world, lambda node=node, old=old: node.executors.get(SHARD, old) is not old and lag(world, node) <= 0)


@pytest.mark.parametrize("missed", [6, pytest.param(40, marks=pytest.mark.release)])
def test_node_catches_up_when_all_its_peers_started_from_state_sync(missed):
    world = started(observers=1)
    *validators, observer = world.nodes
    leave_behind(world, observer, missed)
    from_state_sync(world, validators)
    world.start(observer)
    assert run(world, 30, lambda: height(observer, SHARD) >= height(validators[0], SHARD) > missed)


@pytest.mark.parametrize("executors", ["stand-in", pytest.param("reference", marks=pytest.mark.release)])
@pytest.mark.parametrize("missed", [1, pytest.param(5, marks=pytest.mark.release)])
def test_observer_syncs_a_stalled_shard_from_peers_that_have_its_state_but_no_blocks(missed, executors, monkeypatch):
    world = started(epoch_length=1000, observers=1, executors=executors)
    *validators, observer = world.nodes
    last, gossip = height(observer, SHARD) + 1 + missed, world.gossip
    wait(world, lambda: height(observer, SHARD) == last - missed)
    world.stop(observer)
    wait(world, lambda: min(height(node, SHARD) for node in validators) == last)
    world.gossip = lambda source, event, *rest: event.topic.chain == SHARD or gossip(source, event, *rest)  # the shard stalls
    wait(world, lambda: all(node.core.beacon.final_state.shards[SHARD].height == last for node in validators))
    with monkeypatch.context() as patch:
        patch.setattr(state_sync, "can_join", lambda *_: False)
        from_state_sync(world, validators)
    assert [node.executors[SHARD].begins() for node in validators] == [last + 1] * 4
    world.start(observer)
    assert run(world, 120, lambda: SHARD in observer.core.shards and height(observer, SHARD) == last)
    world.gossip = gossip
    assert shard_grows(world)
    assert run(world, 30, lambda: lag(world, observer) <= 2)


@pytest.mark.release
def test_node_keeps_its_shard_database_while_peers_are_unreachable():
    world = started(observers=1)
    observer = world.nodes[4]
    leave_behind(world, observer, 100)
    disk = observer.disks[SHARD]
    world.start(observer)
    wait(world, lambda: observer.core.beacon.final_state.height > 100)
    world.network.island = frozenset({observer.index})
    observer.core.shards[SHARD].sync.ranges.clear()
    run(world, SEARCH_MS_MAX // 1000 + 10)
    world.network.island = frozenset()
    assert run(world, 60, lambda: lag(world, observer) <= 2)
    assert observer.disks[SHARD] is disk


@pytest.mark.parametrize("executors", ["stand-in", pytest.param("reference", marks=pytest.mark.release)])
@pytest.mark.parametrize("missed", [1, pytest.param(8, marks=pytest.mark.release)])
@pytest.mark.parametrize("serves_headers", [False, True])
def test_node_keeps_its_shard_database_while_no_peer_proves_a_newer_state(serves_headers, missed, executors):
    world = started(epoch_length=1000, observers=1, executors=executors)
    *validators, observer = world.nodes
    before, gossip = height(observer, SHARD) + 1, world.gossip
    wait(world, lambda: height(observer, SHARD) == before)
    world.stop(observer)
    wait(world, lambda: min(height(node, SHARD) for node in validators) == before + missed)
    world.gossip = lambda source, event, *rest: event.topic.chain == SHARD or gossip(source, event, *rest)  # the shard stalls
    wait(world, lambda: all(node.core.beacon.final_state.shards[SHARD].height == before + missed for node in validators))

    def withhold(peer, request, honest):
        if getattr(request, "chain", BEACON) != SHARD or (isinstance(request, AncestryOf) and serves_headers):
            return honest(peer, request)
        return Blocks((), ()) if isinstance(request, BlocksByRange) else None

    for node in validators:
        node.respond = partial(withhold, honest=node.respond)
    disk = observer.disks[SHARD]
    world.start(observer)
    run(world, 10)
    assert any("no peer serves block" in problem for problem in problems(world, observer, SEARCH_MS_MAX // 1000))
    assert observer.disks[SHARD] is disk
    assert height(observer, SHARD) == before
    for node in validators:
        node.respond = node.respond.keywords["honest"]
    world.gossip = gossip
    assert run(world, 60, lambda: height(observer, SHARD) > before + missed)


def test_syncing_from_a_beacon_checkpoint_does_not_discard_an_up_to_date_shard_database():
    world = started(epoch_length=1000, observers=1)
    observer, gossip = world.nodes[4], world.gossip
    world.gossip = lambda source, event, *rest: event.topic.chain == SHARD or gossip(source, event, *rest)  # the shard stalls
    run(world, 5)
    world.stop(observer)
    wait(world, lambda: height(world.nodes[0], BEACON) > 60)
    with pruning_too_far():
        for node in world.nodes[:4]:
            world.stop(node)
            node.prune_stopped(SHORTEST)
            node.store.database.write_batch([(records.JUMP_KEY, (40).to_bytes(8, "big"))], sync=True)
            world.start(node)
    disk = observer.disks[SHARD]
    world.start(observer)
    wait(world, lambda: read_height(observer.store.read, records.JUMP_KEY))
    run(world, 20)
    assert observer.disks[SHARD] is disk
    assert observer.core.has_caught_up((SHARD,))


def refuse(world, *kinds):
    for node in world.nodes:
        node.respond = lambda peer, request, honest=node.respond: None if isinstance(request, kinds) else honest(peer, request)


@pytest.mark.long
def test_node_that_receives_no_blocks_is_not_ready_and_reports_the_cause():
    world = started(epoch_length=1000)
    absent = world.nodes[3]
    leave_behind(world, absent, 40)
    refuse(world, BlocksByRange)
    world.start(absent)
    found = problems(world, absent, 150)
    assert not absent.core.has_caught_up(())
    assert any(problem.startswith("chain 1 is behind, without progress") and "no peer serves block" in problem for problem in found)


def test_state_download_reports_the_cause_when_no_peer_serves_the_state():
    world = started()
    node = world.nodes[3]
    refuse(world, AncestryOf)
    node.core.shards[SHARD].forks.mark_outdated()
    run(world, 30)
    (problem,) = node.process.state_sync.problems(21)
    assert problem.startswith("the state download of shard 0 has made no progress")
    assert "connect a node that hosts this shard" in problem


def test_node_halts_when_replayed_chain_does_not_match_its_trusted_root():
    world = started(epoch_length=10)
    absent = world.nodes[3]
    leave_behind(world, absent, 15)
    absent.settings.trusted = TrustedBlock(10, b"\7" * 32)
    world.start(absent)
    world.run_until(lambda: False, 30_000)
    assert "block 10 is not the trusted_root" in absent.core.beacon.halted
    assert height(absent, BEACON) < 10
