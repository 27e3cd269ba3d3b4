"""Plays a congested network: the loads meet obstacles and faults, and the backlog must drain afterwards.

Deadlines apply only once the network has recovered from its ordinary faults. Bundles stay withheld beyond that point, so that a healthy
network has to mine local transactions next to a backlog, and then has to fetch it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from random import Random

from consensus.beacon.state import BeaconState
from primitives.receipts import Summary
from shardnet.simulator.congestion.checks import RoundTrips
from shardnet.simulator.congestion.loads import (
    DESTINATION,
    SOURCE,
    Load,
    Payment,
    competing_payments,
    local_payment,
    payments_of,
    spending_payments,
    wave_payments,
)
from shardnet.simulator.congestion.plan import CongestionPlan, draw_congestion
from shardnet.simulator.congestion.senders import Senders
from shardnet.simulator.congestion.upgrade import BackloggedUpgrade
from shardnet.simulator.congestion.world import CongestedWorld
from shardnet.simulator.drawn import plan_recovery
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.runs import LOOK_MS, UPGRADES_TIMEOUT_MS, SimulationReport, play
from shardnet.simulator.world import FAULTS_FROM_MS

VIEWS = 15
"""Minimum length of a run, in beacon views."""
LOADS_START_MS = (FAULTS_FROM_MS, 7000)
"""Earliest and latest time at which a load is submitted. The faults last longer."""
DOWN_MS = (200, 2500)
DEADLINE_MS = 120_000
"""Time in which a recovered network must mine the loads, and again a local transfer, and again drain the backlog."""


def run_congested(seed: int, faults: str = "standard", rules_version: int | None = None) -> SimulationReport:
    """Simulate the congested network of a seed, and return the report. If a node hits a bug, raise `AssertionError`."""
    plan = draw_congestion(seed).under(rules_version, seed)
    world = CongestedWorld(seed, plan, faults)
    upgrade = BackloggedUpgrade(world, plan)
    world.plan(VIEWS)
    plan_recovery(world, plan.network)
    script = Script(world, plan, upgrade)
    replay = f"shardnet simulate --congested --seed {seed} --faults {faults}{RulesChoice(rules_version).options}"
    return play(world, VIEWS, replay, on_recovered=script.finish)


class Script:
    """Sends a plan's loads, and waits for their results."""

    deadline_ms = DEADLINE_MS

    def __init__(self, world: CongestedWorld, plan: CongestionPlan, upgrade: BackloggedUpgrade) -> None:
        """Schedule the plan's loads and obstacles."""
        self._world = world
        self._plan = plan
        self._rng = Random(f"loads {world.seed}")
        self._senders = Senders(world, self._rng)
        parameters = plan.load_parameters()
        for load in plan.loads:
            self._plan_load(payments_of(load, parameters, self._rng))
        if plan.has_spending_calls:
            self._plan_load(spending_payments(parameters, self._rng))
        if plan.wave_messages:
            upgrade.plan_wave(partial(self._senders.send, wave_payments(plan.wave_messages, parameters, self._rng)), LOADS_START_MS[1])
        world.network.withheld.update((node, SOURCE, DESTINATION) for node in plan.lacking)
        if plan.stall_ms:
            world.at(FAULTS_FROM_MS, partial(world.network.stalled.add, DESTINATION))
            world.at(FAULTS_FROM_MS + plan.stall_ms, world.network.stalled.clear)

    def _plan_load(self, payments: Sequence[Payment]) -> None:
        self._world.at(self._rng.randint(*LOADS_START_MS), partial(self._senders.send, payments))

    def finish(self) -> str:
        """Run the recovered network until the backlog has drained. Return why that timed out, or ""."""
        world = self._world
        deadline = f"within {self.deadline_ms // 1000} s"
        if not world.run_until(lambda: not world.is_upgrading, UPGRADES_TIMEOUT_MS):
            return "the upgrades did not end, although the network had recovered"
        if not self._wait(lambda: self._senders.are_mined() and self._is_crosslinked()):
            return f"the loads were not mined and crosslinked {deadline}"
        if self._plan.lacking:
            if not self._mine_local_transfer():
                return f"a local transfer was not mined {deadline} while nodes {sorted(self._plan.lacking)} lacked messages"
            state = self._state()
            backlog = range(state.recorded_in(SOURCE, DESTINATION).count, state.recorded_out(SOURCE, DESTINATION).count)
            world.round_trips = RoundTrips(world.checks.report, backlog)
            world.network.withheld.clear()
        if Load.REPLIES in self._plan.loads:
            self._senders.send(competing_payments(self._plan.load_parameters()))
        world.sent += self._senders.arrivals()
        if not self._wait(lambda: self._is_drained() and self._senders.have_arrived()):
            return f"the backlog did not drain {deadline}"
        return ""

    def _mine_local_transfer(self) -> bool:
        """Restart the plan's nodes, and then send a transfer within the destination. Return whether it is mined in time."""
        world = self._world
        for index in sorted(self._plan.restarted):
            world.crash(world.nodes[index], self._rng.randint(*DOWN_MS))
        self._wait(lambda: all(node.is_alive for node in world.honest))
        self._senders.send([local_payment(DESTINATION)])
        return self._wait(self._senders.are_mined)

    def _state(self) -> BeaconState:
        return max([node.core.beacon.final_state for node in self._world.honest], key=lambda state: state.height)

    def _is_crosslinked(self) -> bool:
        """Return whether the beacon chain has recorded all receipts of the congested channel."""
        heads = [node.executors[SOURCE].head() for node in self._world.honest if node.is_alive and SOURCE in node.executors]
        recorded = self._state().recorded_out(SOURCE, DESTINATION).count
        return all(Summary.decode(head.result.summary).outgoing[DESTINATION].count <= recorded for head in heads)

    def _is_drained(self) -> bool:
        """Return whether no recorded receipt between shards is undelivered. This includes refunds and results."""
        state = self._state()
        shards = range(state.beacon)
        return all(state.recorded_out(one, other) == state.recorded_in(one, other) for one in shards for other in shards)

    def _wait(self, is_done: Callable[[], bool]) -> bool:
        """Run until `is_done()`, which is too expensive to call after every event. Return False at the deadline or on a violation."""
        world = self._world
        deadline_ms = world.now_ms + self.deadline_ms
        while not is_done():
            if world.checks.violations or world.now_ms >= deadline_ms:
                return False
            world.at(world.now_ms + LOOK_MS, lambda: None)  # Time advances only with events.
            world.run_until(lambda: False, LOOK_MS)
        return True
