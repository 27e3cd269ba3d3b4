"""Blocks that take longer than a view: views lengthen on slow machines, and one slow validator delays only its own views."""

from dataclasses import dataclass
from typing import Any

import pytest

from node.core import effects as fx
from primitives.blocks import ShardBlock
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from shardnet.simulator.node.jobs import Jobs
from shardnet.simulator.world import World

BLOCK_MS = 7000
"""CPU time to build or execute one block of shard 0. A view lasts half a second at first."""
OTHER_MS = 5
CORES = 2
MINUTES_MS = 240_000
"""To execute a block of the one validator that makes them so; it builds them as fast as others."""
SLOW_PROPOSER = 0
HEIGHT = 10
WITHIN_MS = 120_000
"""Without it being taken back, one such execution alone takes longer, and the shard stands still meanwhile."""


@dataclass(eq=False)
class _Share:
    """One executor task, scheduled on one CPU core."""

    effect: Any
    core: int
    end_ms: int
    is_withdrawn: bool = False


@pytest.fixture
def slow(monkeypatch: pytest.MonkeyPatch) -> None:
    free, given = [0] * CORES, dict[tuple[Jobs, int], list[_Share]]()

    def has_work(jobs: Jobs, shard: int, effect: Any) -> None:
        now_ms, shares = jobs._clock.now_ms, given.setdefault((jobs, shard), [])
        core = free.index(min(free))
        costs = BLOCK_MS if shard == 0 and isinstance(effect, fx.Build | fx.Execute) else OTHER_MS
        free[core] = max(now_ms, free[core], shares[-1].end_ms if shares else 0) + costs
        share = _Share(effect, core, free[core])
        shares[:] = [share for share in shares if share.end_ms > now_ms] + [share]
        jobs._clock.later(share.end_ms - now_ms, done, jobs, share)

    def done(jobs: Jobs, share: _Share) -> None:
        if not share.is_withdrawn:
            jobs._deliver(jobs._result_of(share.effect))

    def withdraw(jobs: Jobs, shard: int, root: bytes) -> None:
        for share in given.get((jobs, shard), ()):
            if isinstance(share.effect, fx.Execute) and share.effect.root == root and share.end_ms > jobs._clock.now_ms:
                if free[share.core] == share.end_ms:
                    # work already scheduled after it keeps its time
                    free[share.core] = jobs._clock.now_ms
                share.is_withdrawn, share.end_ms = True, jobs._clock.now_ms
                jobs._clock.later(OTHER_MS, jobs._deliver, fx.ExecutionWithdrawn(shard, root))

    monkeypatch.setattr(Jobs, "add", has_work)
    monkeypatch.setattr(Jobs, "withdraw", withdraw)


def test_shard_progresses_when_validators_share_slow_cpu_cores(slow: None) -> None:
    grows(World(seed=1, nodes=4, shards=1, faults="none"))


def test_slow_shard_progresses_even_if_its_blocks_reference_very_old_beacon_blocks(slow: None) -> None:
    parameters = Parameters(shard_count=2, block_time_ms=500, idle_block_time_ms=1000)
    world = World(seed=1, nodes=4, shards=2, faults="none", parameters=parameters)
    grows(world)
    core = world.nodes[0].core
    outcome = core.shards[0].tree.head.outcome
    assert core.beacon.tree.head.info.height - outcome.reference_height > core.context.parameters.reference_lag_max, "a block is that slow"


@pytest.mark.parametrize("seed", [1, 2])
def test_very_slow_validator_delays_only_its_own_views(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    costs, slow_ones = Jobs._cost_ms, [0]

    def cost_ms(jobs: Jobs, effect: Any) -> int:
        is_slow = isinstance(effect, fx.Execute) and effect.shard == 0
        is_slow = is_slow and ShardHeader.decode(ShardBlock.decode(effect.block).header).extra().proposer == SLOW_PROPOSER
        slow_ones[0] += is_slow
        return costs(jobs, effect) + (MINUTES_MS if is_slow else 0)

    monkeypatch.setattr(Jobs, "_cost_ms", cost_ms)
    world = World(seed=seed, nodes=4, shards=1, faults="none", executors="stand-in", signatures="fast")
    honest = [node for node in world.nodes if node.index != SLOW_PROPOSER]

    def is_there() -> bool:
        return all(is_at(node, HEIGHT) for node in honest)

    assert world.run_until(is_there, WITHIN_MS), ([node.core.shards[0].tree.head.info.height for node in world.nodes], slow_ones)
    assert slow_ones[0] >= 2 * len(honest), "it had its turns"
    assert not world.checks.violations


def grows(world: World) -> None:
    for height in (1, 2):
        reached = world.run_until(lambda: all(is_at(node, height) for node in world.nodes), 200_000)  # noqa: B023
        assert reached, (height, world.checks.violations)


def is_at(node: Any, height: int) -> bool:
    return node.is_alive and node.core.shards[0].tree.head.info.height >= height
