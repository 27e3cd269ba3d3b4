"""Upgrades of simulated networks: the quorum of acceptances, nodes that do not know the version, and leaders who cheat."""

from dataclasses import replace

import pytest

from node.core import effects as fx
from node.core.history.bounds import beacon_begins
from node.faults.personas.substitutes import Substitute
from primitives.blocks import BeaconBlock, ShardBlock
from primitives.errors import BlockReason
from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.headers import ShardHeader
from primitives.parameters import Committees, Parameters
from primitives.settings.retention import Retention
from primitives.votes import Proposal, VoteKind
from shardnet.simulator import drawn
from shardnet.simulator.node.process import NodeProcess
from shardnet.simulator.runs import finish_upgrades, play
from shardnet.simulator.upgrades import WALLETS, UpgradePlan, Upgrading, accept
from shardnet.simulator.workload import sign
from shardnet.simulator.world import World, newest_parameters
from tests.simulation.cluster import Cluster

RULES_2 = UpgradePlan(2, {}, ()).apply_to(newest_parameters(1, 6, Committees.EVERYONE))
OSAKA = 31
AMSTERDAM = 32
UNKNOWN = 99


@pytest.fixture
def effects(monkeypatch):
    """Collect the penalties and observations of all nodes, as (node, effect)."""
    seen, act = [], NodeProcess._act

    def recording(process, effect):
        if isinstance(effect, fx.Penalize | fx.Observe):
            seen.append((process._port._index, effect))
        act(process, effect)

    monkeypatch.setattr(NodeProcess, "_act", recording)
    return seen


def penalties(effects):
    return {(effect.peer, effect.reason) for _, effect in effects if isinstance(effect, fx.Penalize)}


def refusers(effects):
    """Return the nodes that have withheld a vote from an upgrade."""
    reason = BlockReason.UPGRADE_NOT_ACCEPTED.code
    return {node for node, effect in effects if isinstance(effect, fx.Observe) and effect.labels.get("reason") == reason}


def upgrade(cluster, version, *nodes):
    """Accept a version on some nodes, and run until every chain of every honest node has it."""
    for index in nodes:
        accept(cluster.world, cluster.node(index), version)
    cluster.world.final_version = version
    assert finish_upgrades(cluster.world) == "", cluster.world.checks.violations
    cluster.check()


def wait(cluster, is_done):
    assert cluster.world.run_until(is_done, 300_000), cluster.world.checks.violations


@pytest.mark.parametrize(("nodes", "parameters", "version"), [(3, Parameters(shard_count=1, epoch_length=6), 11), (6, RULES_2, OSAKA)])
def test_exactly_two_thirds_change_nothing_and_one_more_validator_upgrades(nodes, parameters, version, effects):
    cluster, accepting = Cluster(nodes, 1, parameters=parameters), 2 * nodes // 3
    for index in range(accepting):
        accept(cluster.world, cluster.node(index), version)
    cluster.run_until_finalized(2 * parameters.epoch_length + 1)
    assert set(cluster.world.checks.versions.beacon) == {GENESIS_VERSION}
    assert refusers(effects) == set(range(accepting, nodes))
    upgrade(cluster, version, accepting)
    assert penalties(effects) == set()


def test_acceptances_of_different_versions_do_not_add_up():
    cluster = Cluster(4, 1, parameters=RULES_2)
    for index, version in enumerate((OSAKA, OSAKA, AMSTERDAM, AMSTERDAM)):
        accept(cluster.world, cluster.node(index), version)
    cluster.run_until_finalized(8)
    assert set(cluster.world.checks.versions.beacon) == {GENESIS_VERSION}


def test_outdated_validator_stops_at_the_upgrade_and_continues_with_a_newer_release(effects):
    cluster = Cluster(4, 1, parameters=RULES_2)
    world, outdated = cluster.world, cluster.node(3)
    outdated.settings.unknown_versions = frozenset({OSAKA})
    cluster.crash(3, down_seconds=0).run_until_finalized(1)
    accept(world, cluster.node(0), OSAKA)
    wait(cluster, lambda: refusers(effects))
    cluster.run_until_grown(2)  # A mere proposal does not stop the node.
    for index in (1, 2):
        accept(world, cluster.node(index), OSAKA)
    for _ in range(2):  # A restart changes nothing.
        wait(cluster, lambda: outdated.is_alive and outdated.core.beacon.halted)
        cluster.run(seconds=5)
        first = world.checks.versions.beacon.index(OSAKA)
        message = f"the network was upgraded to version 31 at beacon block {first}: install a newer shardnet"
        assert {chain.halted for chain in outdated.core.chains} == {message}
        assert cluster.state(3).height < first
        cluster.crash(3)
    outdated.settings.unknown_versions = frozenset()
    upgrade(cluster, OSAKA)
    assert penalties(effects) == set()


def test_outdated_node_stops_at_a_checkpoint_after_the_upgrade(effects):
    cluster = Cluster(2, 1, parameters=RULES_2, observers=[range(1)])
    world, outdated = cluster.world, cluster.node(2)
    world.stop(outdated)
    world.honest.remove(outdated)
    for index in (0, 1):
        cluster.node(index).settings.retention = Retention(5, 17)
        cluster.crash(index, down_seconds=0)
    upgrade(cluster, OSAKA, 0, 1)
    first = world.checks.versions.beacon.index(OSAKA)
    wait(cluster, lambda: all(beacon_begins(node.store.read) > first + 1 for node in world.honest))
    outdated.settings.unknown_versions = frozenset({OSAKA})
    world.start(outdated)
    wait(cluster, lambda: outdated.core.beacon.halted)
    cluster.run(seconds=5)
    assert outdated.core.beacon.halted.startswith("the network was upgraded to version 31 at or before beacon block ")
    assert cluster.state(2).height < first
    cluster.crash(2)
    outdated.settings.unknown_versions = frozenset()
    world.honest.append(outdated)
    upgrade(cluster, OSAKA)
    assert beacon_begins(outdated.store.read) > first
    assert penalties(effects) == set()


def test_node_that_missed_the_fork_is_not_blamed_for_the_transactions_that_it_gossips(effects):
    cluster = Cluster(4, 1, parameters=RULES_2).run_until_finalized(1).partition(3)
    world, behind = cluster.world, cluster.node(3)
    world.honest.remove(behind)
    upgrade(cluster, AMSTERDAM, 0, 1, 2)
    cluster.partition().cut(0, 3).cut(1, 3).cut(2, 3)
    behind.submit(0, sign(world.users[0], RULES_2, 0, b"\1" * 20, 0, b"\1" * 1000, nonce=1, gas=61_000), is_local=True)
    cluster.run(seconds=2)
    assert [len(node.core.shards[0].pool) for node in world.nodes] == [0, 0, 0, 1]
    world.honest.append(behind)
    upgrade(cluster.heal(), AMSTERDAM)
    assert len(behind.core.shards[0].pool) == 0
    assert penalties(effects) == set()


def cheat(cluster, chain, version):
    """Restart node 3 as a leader whose blocks on `chain` have `version`, and are otherwise valid. Return the list of their roots."""
    roots = []

    class WrongVersion(Substitute):
        def substitute(self, proposal):
            if proposal.vote.instance.chain != chain or not proposal.block:
                return proposal
            if chain == RULES_2.beacon:
                block = replace(BeaconBlock.decode(proposal.block), version=version)
                root = block.hash_tree_root()
            else:
                block = ShardBlock.decode(proposal.block)
                header = ShardHeader.decode(block.header)
                header = replace(header, extra_data=replace(header.extra(), version=version).encode())
                block, root = replace(block, header=header.encode()), header.hash()
            roots.append(root)
            return Proposal(block.encode(), proposal.parent, self.vote(proposal.vote, VoteKind.NOTARIZE, root))

    cluster.node(3).settings.persona_type = WrongVersion
    cluster.crash(3, down_seconds=0)
    return roots


@pytest.mark.parametrize("chain", [0, 1], ids=["shard", "beacon"])
@pytest.mark.parametrize("version", [UNKNOWN, AMSTERDAM, 21, GENESIS_VERSION], ids=["unknown", "not accepted", "older", "genesis"])
def test_leader_cannot_change_the_version_of_a_chain(chain, version, effects):
    cluster = Cluster(4, 1, parameters=RULES_2, personas={3: "lagger"})
    upgrade(cluster, OSAKA, 0, 1, 2)
    if chain == RULES_2.beacon:
        for index in (0, 1, 2):  # An operator's acceptance does not make an older version valid.
            accept(cluster.world, cluster.node(index), version if version not in (UNKNOWN, AMSTERDAM) else OSAKA)
    roots = cheat(cluster, chain, version)
    wait(cluster, lambda: len(roots) >= 2)
    cluster.run_until_grown(2)
    assert not set(roots) & set(cluster.world.checks.blocks.values())
    assert {peer for peer, _ in penalties(effects)} <= {"node-3"}
    upgrade(cluster, OSAKA)


def test_drawn_networks_start_from_all_rules_and_reach_every_version():
    networks = [drawn.draw(seed, 4) for seed in range(500)]
    plans = [network.upgrades for network in networks if network.upgrades]
    assert {plan.rules_version for plan in plans} == {1, 2, 3, 4}
    reached = {version for plan in plans for version in plan.versions}
    assert reached == set(UPGRADES)
    assert {len(plan.versions) for plan in plans} == {1, 2}
    assert {network.executors for network in networks if network.upgrades} >= {"stand-in", "both"}


@pytest.mark.parametrize("executors", ["stand-in", pytest.param("both", marks=pytest.mark.release)])
def test_users_are_served_through_two_upgrades_and_pools_drop_what_the_fork_invalidates(executors):
    plan = UpgradePlan(2, {}, (21, AMSTERDAM))
    parameters = plan.apply_to(newest_parameters(2, 8, Committees.EVERYONE))
    world = World(1, 4, 2, "none", executors=executors, parameters=parameters, wallets=WALLETS)
    Upgrading(world, plan)
    world.plan(40)
    report = play(world, 20, "")
    assert report.violations == []
    assert "upgrade" in report.events
    busy, parked = world.wallets
    assert any(executor.account(busy.address)[0] for executor in world.nodes[0].executors.values())
    assert not any(chain.pool.content(parked.address).queued for node in world.nodes for chain in node.core.shards.values())
