"""One node has a supply imbalance, while the other nodes are consistent."""

from dataclasses import replace

import msgspec

from node.core.effects import Publish
from p2p.messages import ConsensusBatch
from shard.views import big, small
from shardnet.simulator.node.process import NodeProcess
from tests.simulation.cluster import Cluster


def test_node_with_a_supply_imbalance_stops_voting_until_its_state_is_consistent(monkeypatch) -> None:
    cluster = Cluster(nodes=4, shards=2).with_users().run_until_finalized(3)
    node, said = cluster.node(1), []
    cluster.world.checks.tampered.add(1)
    executor, carry_out = node.executors[0], NodeProcess._act
    execute, build = executor.execute, executor.build

    def wrong(result):
        return msgspec.structs.replace(result, supply=big(small(result.supply) + 1))

    def note(process, effect):
        if process is node.process and isinstance(effect, Publish) and isinstance(effect.message, ConsensusBatch):
            said.extend((*effect.message.votes, *effect.message.proposals))
        carry_out(process, effect)

    monkeypatch.setattr(NodeProcess, "_act", note)
    cluster.run_until_grown(2)
    assert said
    executor.execute = lambda *arguments: wrong(execute(*arguments))  # type: ignore[method-assign]

    def build_wrong(*arguments):
        built = build(*arguments)
        return msgspec.structs.replace(built, result=wrong(built.result))

    executor.build = build_wrong  # type: ignore[method-assign]
    assert cluster.world.run_until(lambda: bool(node.core.context.imbalance), 60_000)
    assert node.core.context.imbalance.startswith("the balances of shard 0 are off by 1 wei at block ")
    said.clear()
    cluster.run_until_grown(5)
    assert said == []
    assert not any(chain.halted for chain in node.core.chains)
    cluster.crash(1).run_until_grown(3)
    assert node.boot == 2
    assert node.core.context.imbalance == "", "its store is right"
    assert said, "it takes part again"
    cluster.run_until_delivered()


def test_node_with_corrupted_beacon_state_stops_voting_on_all_chains() -> None:
    cluster = Cluster(nodes=4, shards=1).run_until_finalized(2)
    node = cluster.node(2)
    beacon = node.core.beacon
    for held in (beacon.tree.head, *beacon.tree):
        if held.outcome is not None:
            held.outcome = replace(held.outcome, treasury=held.outcome.treasury + 9)

    def is_found() -> bool:
        cluster.world.checks.violations.clear()  # the test makes this node's state differ on purpose
        return bool(node.core.context.imbalance)

    assert cluster.world.run_until(is_found, 60_000)
    assert node.core.context.imbalance.startswith("the supply invariant is off by 9 wei at beacon block ")
    assert all(not chain.engine._state.local for chain in node.core.chains)


def test_checker_reports_a_supply_imbalance_found_by_a_node() -> None:
    cluster = Cluster(nodes=4, shards=1).run_until_finalized(1)
    cluster.node(3).core.context.report_imbalance("nothing adds up")
    cluster.world.run_until(lambda: False, 2_000)
    assert [violation.split(": ", 1)[1] for violation in cluster.world.checks.violations] == ["node 3: nothing adds up"]
