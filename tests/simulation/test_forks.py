"""A committee that is at least a third Byzantine finalizes two blocks, or an invalid one.

The crosslink decides, and other shards are unharmed.
"""

import pytest

from node.core.chains.shard.forks import ForkHandler
from p2p.topics import TopicKind
from shardnet.simulator.checks.agreement import final_root
from tests.simulation.corrupted import Forgers, Gang, corrupt, forge, make_world, state_of, tell


def run_to(world, height, limit_ms=600_000):
    assert world.run_until_each(lambda node: node.is_alive and state_of(node).height >= height, limit_ms), world.checks.violations
    assert world.checks.violations == []


@pytest.mark.long
@pytest.mark.parametrize("seed", [2, pytest.param(3, marks=pytest.mark.release)])
def test_nodes_on_conflicting_shard_branches_converge_on_the_crosslinked_one(seed, monkeypatch):
    left, leave = [], ForkHandler._leave
    monkeypatch.setattr(ForkHandler, "_leave", lambda forks, why: (left.append(forks._chain.number), leave(forks, why))[1])
    world = make_world(seed, 8, 2, liars=2, epoch_length=12)
    corrupt(world, Gang)
    world.plan(40)
    run_to(world, 40)
    assert world.checks.agreement.forks
    assert set(left) == {0}
    record = state_of(world.honest[0]).shards[0]
    assert record.height > 10
    hosts = [node for node in world.honest if 0 in node.core.shards]
    assert not any(node.core.shards[0].is_lost or node.core.shards[0].halted for node in hosts)
    assert world.run_until(lambda: all(node.core.shards[0].tree.head.info.height >= record.height for node in hosts), 60_000)
    assert {final_root(node, 0, record.height) for node in hosts} == {record.hash}
    assert all(validator in world.personas for validator, known in enumerate(state_of(hosts[0]).validators) if known.slashed_at)


@pytest.mark.long
@pytest.mark.parametrize("changes", [{"state_root": b"\1" * 32}, {"parent_hash": b"\2" * 32}], ids=["invalid", "does not descend"])
def test_other_shards_continue_when_one_crosslinks_a_forged_block(changes, monkeypatch):
    lost, release = [], ForkHandler._leave
    world = make_world(1, 12, 3, liars=3, epoch_length=1000)
    corrupt(world, Forgers)
    run_to(world, 6)

    def leave(forks, why):
        release(forks, why)
        chain = forks._chain
        if chain.is_lost:
            lost.append((chain.number, chain.context.local[0]))

    monkeypatch.setattr(ForkHandler, "_leave", leave)
    monkeypatch.setattr(Forgers, "is_quiet", True)
    world.run_until(lambda: False, 5_000)
    head = forge(world, **changes)
    tell(world, TopicKind.HEADS, head)
    assert world.run_until(lambda: state_of(world.honest[0]).shards[0].hash == head.finalization.root, 60_000)
    (victim,) = (node for node in world.honest if 0 in node.core.shards)
    assert world.run_until(lambda: (0, victim.index) in lost, 60_000)
    heights = [record.height for record in state_of(victim).shards]
    run_to(world, state_of(victim).height + 10)
    assert all(record.height > height + 3 for record, height in list(zip(state_of(victim).shards, heights, strict=True))[1:])
    assert victim.core.context.imbalance == ""
