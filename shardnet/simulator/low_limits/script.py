"""Plays a network with low limits: its long faults, the recovery, and an observer that joins afterwards."""

from __future__ import annotations

from random import Random

from primitives.votes import VoteKind
from shardnet.simulator.drawn import plan_recovery
from shardnet.simulator.low_limits.limits import DELTA_MAX_MS, lowered
from shardnet.simulator.low_limits.plan import LongFault, LowLimitsPlan, Symptom, draw_low_limits
from shardnet.simulator.low_limits.world import LowLimitsWorld
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.overload import EXECUTOR_FREEZE
from shardnet.simulator.rules import NO_CHOICE, RulesChoice
from shardnet.simulator.runs import SimulationReport, play
from shardnet.simulator.runtime import SimulatedRuntime
from shardnet.simulator.upgrades import Upgrading

VIEWS = 15
"""Minimum length of a run, in beacon views."""
START_SECONDS = (6, 20)
FAULT_SECONDS_MAX = 400
"""A fault ends after this time, even if its chain has stopped counting views."""
LATE_DELTAS = 6
"""Number of network delays by which late votes outlast a view's execution budget."""
DOWN_MS = (200, 2500)
HANG_MS = 2000
"""Time for which executors freeze. A hang renews it every second."""
CATCH_UP_SECONDS_MAX = 180
JOIN_MS_MAX = 600_000
"""Time in which a new observer must reach the heads of the recovered network."""


def run_low_limits(seed: int, faults: str = "standard", rules_version: int | None = None) -> SimulationReport:
    """Simulate the network with low limits of a seed, and return the report. If a node hits a bug, raise `AssertionError`."""
    return play_low_limits(seed, draw_low_limits(seed, rules_version), faults, RulesChoice(rules_version))


def play_low_limits(seed: int, plan: LowLimitsPlan, faults: str, rules: RulesChoice = NO_CHOICE) -> SimulationReport:
    """Simulate a plan, and return the report. `rules` completes its replay command."""
    with lowered(plan.limits):
        world = LowLimitsWorld(seed, plan, faults)
        if plan.network.upgrades is not None:
            Upgrading(world, plan.network.upgrades)
        world.plan(VIEWS)
        plan_recovery(world, plan.network)
        script = _Script(world, plan)
        return play(world, VIEWS, f"shardnet simulate --low-limits --seed {seed} --faults {faults}{rules.options}", afterwards=script.join)


class _Script:
    def __init__(self, world: LowLimitsWorld, plan: LowLimitsPlan) -> None:
        self._world = world
        self._plan = plan
        self._rng = Random(f"long faults {world.seed}")
        self._runtime = SimulatedRuntime(lambda: world.now_ms, lambda delay_ms, action: world.at(world.now_ms + delay_ms, action))
        world.has_accidents = True
        self._runtime.spawn(self._play)

    async def _play(self) -> None:
        world = self._world
        await self._runtime.sleep(self._rng.uniform(*START_SECONDS))
        absent = None if self._plan.absent is None else world.nodes[self._plan.absent]
        if absent is not None:
            await self._stop(absent)
        for fault in self._plan.faults[:-1]:
            await self._inject(fault)
            self._repair()
        await self._inject(self._plan.faults[-1])
        if absent is not None:
            # The others must not finalize without the absent validator. So the spare ones stop first, and their late votes arrive.
            for spare in self._rng.sample([node for node in world.nodes if node is not absent], (self._plan.nodes - 1) // 3):
                await self._stop(spare)
                world.honest.remove(spare)
            await self._runtime.sleep(2 * self._late_ms / 1000)
            world.start(absent)
        self._repair()
        if absent is not None:
            await self._await_finality()
        world.has_accidents = False

    async def _await_finality(self) -> None:
        """Give the returning validator time to catch up. The usual checks count views, which are short here and fail without it."""
        end = self._runtime.now() + CATCH_UP_SECONDS_MAX
        stalled = self._heights()
        while self._runtime.now() < end and any(height <= stalled[chain] for chain, height in self._heights().items()):
            await self._runtime.sleep(1)

    def _heights(self) -> dict[int, int]:
        """Return the greatest final height of each chain among the honest nodes."""
        followed = [chain for node in self._world.honest for chain in node.core.chains]
        numbers = range(self._plan.shards + 1)
        return {number: max([each.tree.head.info.height for each in followed if each.number == number]) for number in numbers}

    async def _stop(self, node: SimulatedNode) -> None:
        """Stop a node until the script starts it. A node that has crashed restarts by itself, so wait for that first."""
        while not node.is_alive:
            await self._runtime.sleep(1)
        self._world.stop(node)

    @property
    def _late_ms(self) -> int:
        return self._world.genesis.parameters.execution_budget_ms + LATE_DELTAS * DELTA_MAX_MS

    async def _inject(self, fault: LongFault) -> None:
        """Start a fault, and return once it has lasted for its views."""
        world = self._world
        match fault.symptom:
            case Symptom.LATE_VOTES:
                world.network.late_votes_ms[fault.chain] = self._late_ms
            case Symptom.NO_FINALIZE_VOTES:
                world.lost_votes[fault.chain] = VoteKind.FINALIZE
            case Symptom.NO_NOTARIZE_VOTES:
                world.lost_votes[fault.chain] = VoteKind.NOTARIZE
        end = self._runtime.now() + FAULT_SECONDS_MAX
        before = self._rng.randint(fault.views // 2, fault.views)
        await self._pass_views(fault, before, end)
        for index in sorted(fault.restarted):
            world.crash(world.nodes[index], self._rng.randint(*DOWN_MS))
        await self._pass_views(fault, fault.views - before, end)

    def _repair(self) -> None:
        self._world.network.late_votes_ms.clear()
        self._world.lost_votes.clear()

    async def _pass_views(self, fault: LongFault, views: int, end: float) -> None:
        """Keep a fault's executors frozen until its chain has passed so many views, or until the time `end`.

        Views start again with each committee.
        """
        view = self._view(fault.chain)
        while views > 0 and self._runtime.now() < end:
            if fault.hung is not None:
                self._world.nodes[fault.hung].load.begin(EXECUTOR_FREEZE, HANG_MS)
            await self._runtime.sleep(1)
            previous = view
            view = self._view(fault.chain)
            views -= max(0, view - previous)

    def _view(self, chain: int) -> int:
        followed = [node.core.chain(chain) for node in self._world.honest if node.boot]
        return max([(each.instance.epoch, each.engine.view) for each in followed if each is not None], default=(0, 0))[1]

    def join(self) -> str:
        """Start a new observer, and run until it has caught up. Return what went wrong, or ""."""
        world = self._world
        joiner = world.join(range(self._plan.shards))
        goals = self._heights()

        def lagging() -> list[int]:
            heights = {chain.number: chain.tree.head.info.height for chain in joiner.core.chains}
            return [chain for chain, goal in goals.items() if heights.get(chain, 0) < goal]

        if world.run_until(lambda: not lagging(), JOIN_MS_MAX):
            return ""
        return f"a new observer did not catch up on chain {lagging()[0]} within {JOIN_MS_MAX // 1000} s"
