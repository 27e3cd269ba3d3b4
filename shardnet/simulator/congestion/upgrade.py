"""Makes a congested network upgrade while it has a backlog."""

from __future__ import annotations

from collections.abc import Callable

from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.receipts import BUNDLE_RECEIPTS_MAX
from primitives.upgrades import versions_under
from shardnet.simulator.congestion.loads import DESTINATION, SOURCE
from shardnet.simulator.congestion.plan import CongestionPlan
from shardnet.simulator.runtime import SimulatedRuntime
from shardnet.simulator.upgrades import Upgrading, notarized_version
from shardnet.simulator.world import World

POLL_SECONDS = 0.1


class BackloggedUpgrade:
    """Plays a plan's upgrades, if it has any. Create it before `World.plan`, like `Upgrading`.

    The operators begin once messages wait. No node gets those until the first block of the new rules is notarized, and the wave is sent
    at that moment. So both the channel and the source's pool are full when the shards change their rules.
    """

    def __init__(self, world: World, plan: CongestionPlan) -> None:
        self._world = world
        self._plan = plan
        self._version = GENESIS_VERSION
        """The first version with the rules under which the network ends."""
        upgrades = plan.network.upgrades
        if upgrades is None:
            return
        Upgrading(world, upgrades, self._has_backlog if plan.loads else None)
        if upgrades.versions:
            last = versions_under(UPGRADES[upgrades.versions[-1]].rules_version)
            self._version = next(version for version in upgrades.versions if version in last)

    def plan_wave(self, send: Callable[[], None], usual_ms: int) -> None:
        """Withhold the bundles until the upgrade, and call `send` then. Without an upgrade, call it at `usual_ms`."""
        world = self._world
        if self._version == GENESIS_VERSION:
            world.at(usual_ms, send)
            return
        held = {(node.index, SOURCE, DESTINATION) for node in world.nodes if node.index not in self._plan.lacking}
        world.network.withheld |= held
        runtime = SimulatedRuntime(lambda: world.now_ms, lambda delay_ms, action: world.at(world.now_ms + delay_ms, action))

        async def release() -> None:
            while self._version not in (*world.checks.versions.beacon, *map(notarized_version, world.nodes)):
                await runtime.sleep(POLL_SECONDS)
            world.network.withheld -= held
            send()

        runtime.spawn(release)

    def _has_backlog(self) -> bool:
        states = [node.core.beacon.final_state for node in self._world.honest if node.is_alive]
        waiting = [state.recorded_out(SOURCE, DESTINATION).count - state.recorded_in(SOURCE, DESTINATION).count for state in states]
        return max(waiting, default=0) >= BUNDLE_RECEIPTS_MAX // 4
