"""A simulated network is restored while an observer keeps the undone blocks."""

from dataclasses import replace

import pytest

from node.backend.health import conflict_problems
from node.core.effects import GossipReceived, KeysChecked
from node.core.history import restoring
from node.core.records import RESTORE_KEY
from p2p.messages import ConsensusBatch
from p2p.topics import Topic, TopicKind
from primitives.parameters import Committees
from shardnet.simulator.checks import Checks
from shardnet.simulator.restores.script import RestorePlan, Restoring, new_restore_id
from shardnet.simulator.world import World, newest_parameters

PLAN = RestorePlan(undone_blocks=8, return_blocks=2, lacks_greetings=False, has_stale_validator=False, has_given_id=False)


def started(nodes=2):
    parameters = newest_parameters(1, 600, Committees.EVERYONE)
    world = World(1, nodes, 1, "none", executors="stand-in", parameters=parameters)
    assert world.run_until_finalized(2)
    return world


def run_for(world, duration_ms):
    end_ms = world.now_ms + duration_ms
    world.run_until(lambda: world.now_ms >= end_ms, duration_ms)


@pytest.mark.parametrize("changes", [{}, {"lacks_greetings": True, "return_blocks": None}, {"has_given_id": True, "return_blocks": 0}])
def test_stale_observer_is_refused_and_joins_with_an_empty_folder(changes):
    world = started()
    assert Restoring(world, replace(PLAN, **changes)).play() == ""
    assert world.checks.violations == []


def test_undone_history_is_refused_although_it_was_given_the_id():
    world = started()
    script = Restoring(world, PLAN)
    assert script.run_on()
    script.restore()
    script.stale[0].store.database.write_batch([(RESTORE_KEY, world.nodes[0].store.read(RESTORE_KEY))], sync=True)
    assert script.return_stale()
    assert script.grow(PLAN.undone_blocks + 3)
    assert script.greetings.refused == {2}
    assert world.checks.violations == []


def halt_after_plain_copy(*, gossips_certificate):
    """Let the stale observer halt the validators, then restart them without it. Return the world, the script and the real checks."""
    world = started()
    script = Restoring(world, PLAN)
    assert script.run_on()
    script.restore(is_plain_copy=True)
    assert script.grow(2)
    checks = world.checks
    world.checks = Checks(frozenset(range(len(world.nodes))))  # They would end the run at the halt.
    validators = world.honest
    observer = script.stale[0]
    world.start(observer)
    if gossips_certificate:
        batch = ConsensusBatch(certificates=(observer.core.beacon.certificate,))
        for node in validators:
            node.receive(GossipReceived(observer.name, Topic(TopicKind.CONSENSUS, 1), batch))
    assert world.run_until(lambda: all(node.core.beacon.halted for node in validators), 60_000)
    run_for(world, 1000)
    for node in world.nodes:
        world.stop(node)
    run_for(world, 10_000)
    for node in validators:
        world.start(node)
    assert all("chain 1 has a conflict" in conflict_problems(node.core)[-1] for node in validators)
    return world, script, checks


def test_conflict_ends_when_the_chain_grows_again():
    world, script, _ = halt_after_plain_copy(gossips_certificate=False)
    assert script.grow(2)
    assert [node.core.beacon.conflict.found for node in world.honest] == [None, None]


def test_conflict_that_stalls_a_chain_lasts_until_it_is_cleared():
    world, script, checks = halt_after_plain_copy(gossips_certificate=True)
    validators = world.honest
    heads = [node.core.beacon.tree.head.info for node in validators]
    run_for(world, 60_000)
    assert [node.core.beacon.tree.head.info for node in validators] == heads
    assert all("chain 1 has a conflict" in conflict_problems(node.core)[-1] for node in validators)

    restore_id = new_restore_id(world)
    for node in validators:
        world.stop(node)
        scan = node.store.scan
        assert restoring.has_conflict(scan)
        changes = restoring.mark_restore(restore_id) | restoring.clear_conflicts(scan) | restoring.mark_lost_votes(scan)
        node.store.database.write_batch(changes.items(), sync=True)
    run_for(world, 10_000)
    checks.conduct._sent.clear()  # The operator has dropped these votes on every node.
    world.checks = checks
    for node in world.nodes:
        world.start(node)
    assert script.grow(PLAN.undone_blocks + 3)
    assert checks.violations == []
    assert [conflict_problems(node.core) for node in validators] == [[], []]


def test_stall_after_leaving_a_branch_is_a_conflict():
    world = started()
    for node in world.nodes:
        node.core.shards[0].instances.stop_voting()
        node.core.shards[0].engine.abstain()
    assert conflict_problems(node.core) == []
    run_for(world, 20_000)
    assert "chain 0 has a conflict: this node has given up final blocks" in conflict_problems(node.core)[0]


def test_node_whose_keys_are_in_use_follows_without_voting_and_is_careful_after_a_restart():
    world = started(4)
    node = world.nodes[3]
    node.receive(KeysChecked(are_in_use=True))
    run_for(world, 1000)
    sent = []
    world.checks.conduct.on_sent = lambda source, batch: sent.extend(batch.votes if source == node.index else ())
    assert world.run_until_finalized(8)
    assert sent == []
    view = node.core.beacon.engine.view
    world.crash(node, 100)
    assert world.run_until_finalized(14)
    assert sent
    assert node.core.context.vote_recovery.careful_below(node.core.beacon.instance) > view
    assert world.checks.violations == []
