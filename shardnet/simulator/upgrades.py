"""Simulates operators who upgrade a running network, and wallets that ignore the fork (docs/contributing/long-runs.md#upgrades)."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from random import Random

from consensus.beacon.committees import committee_of
from node.core.chains.upgrades import encoded_version
from node.core.effects import AcceptVersion
from primitives.forks import GENESIS_VERSION, LATER_FORKS, OSAKA, UPGRADES, Fork
from primitives.parameters import Parameters
from primitives.rules import VERSIONS
from primitives.upgrades import upgrade_error, version_name, versions_under
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.runtime import SimulatedRuntime
from shardnet.simulator.workload import gas_factor, sign
from shardnet.simulator.world import GENESIS_TIME, World

WALLETS = 2
"""Number of accounts that `Upgrading` needs at the end of `World.wallets`."""
SECOND_SHARE = 0.6
"""Probability that a second upgrade follows the first, if there is a later version."""
REAL_ENGINES_SHARE = 0.06
REACHED_SHARE = 0.5
"""Probability that a network reaches the rules that a user has named by an upgrade. The others start with them."""
FORK_UPGRADE_SHARE = 0.25
"""Probability that such a network also has an upgrade that does not lead to those rules: a step before them, or a later fork."""
OUTDATED_SHARE = 0.25
"""Probability that a node runs a release that does not know the new version."""
RESTART_SHARE = 0.3
"""Probability that an operator accepts a version by editing the node's settings and restarting it."""
SCHEDULED_SECONDS = (10, 60)
"""Earliest and latest time after genesis of a fork in the genesis file's schedule."""
FIRST_SECONDS = (4, 70)
"""Earliest and latest time at which the first operator accepts the first version. Most accidents happen in that span."""
PAUSE_SECONDS = (0, 0, 1, 3, 12)
"""Possible times between two operators' acceptances, and between two upgrades."""
QUORUM_SECONDS = 20
"""Time for which the other operators hold back once a quorum has accepted. If the upgrade succeeds meanwhile, they never accept it."""
OUTDATED_SECONDS = 120
"""Additional time for which the operator of an outdated node holds back. It covers an epoch, in which each leader tries only once."""
HESITATING_SHARE = 0.5
"""Probability that the operator who completes the quorum first waits for `QUORUM_SECONDS`."""
CRASHING_SHARES = (0.0, 0.3, 0.3, 1.0)
"""Possible shares of the nodes that crash around an activation."""
DOWN_MS = (200, 4000)
WALLET_SECONDS = 2
_OLD_DATA = b"\1" * 1000
_OLD_GAS = 61_000
"""The gas limit that a transaction with `_OLD_DATA` needs before Amsterdam, which needs more."""
_NEW_GAS = 15_000
"""The gas limit that an empty call needs under Amsterdam. Earlier forks need more."""


@dataclass(frozen=True, slots=True)
class UpgradePlan:
    """The rules that a network starts with, and the versions that its operators accept one after the other."""

    rules_version: int
    schedule: Mapping[Fork, int]
    """The forks that the genesis file schedules, with their time after genesis in seconds."""
    versions: tuple[int, ...]
    has_real_engines: bool = False

    def __str__(self) -> str:
        start = f"rules {self.rules_version}" + "".join([f" with {fork.name} at {at} s" for fork, at in self.schedule.items()])
        return " to ".join([start, *[f"({version_name(version)})" for version in self.versions]])

    def apply_to(self, parameters: Parameters) -> Parameters:
        """Return `parameters` with this plan's rules, their default limits and its forks. Parameters of rules 1 stay as they are."""
        rules = VERSIONS[self.rules_version]
        if not rules.has_staking:
            return parameters
        parameters = RulesChoice(self.rules_version).apply_to(parameters)
        values = {name: getattr(parameters, name) for name in parameters.model_fields_set}
        if rules.has_osaka:
            values.update({fork.time_field: _unix_time(self.schedule.get(fork)) for fork in LATER_FORKS})
        return Parameters(**values)


def _unix_time(seconds: int | None) -> int | None:
    return None if seconds is None else GENESIS_TIME + seconds


def _schedules(rules_version: int, soon: int) -> list[dict[Fork, int]]:
    """Return fork schedules that a genesis file of these rules can have. In some, a fork comes `soon` seconds after genesis."""
    if not VERSIONS[rules_version].has_osaka:
        return [{}]
    return [{}, {OSAKA: 0}, *[{**dict.fromkeys(LATER_FORKS[:index], 0), fork: soon} for index, fork in enumerate(LATER_FORKS)]]


def draw_upgrades(rng: Random, *, has_staking: bool) -> UpgradePlan:
    """Return a random plan that starts from rules 2, 3 or 4 if `has_staking` is true, and otherwise from rules 1."""
    soon = rng.randint(*SCHEDULED_SECONDS)
    starts = [(version, schedule) for version in (2, 2, 2, 2, 3, 4) for schedule in _schedules(version, soon)]
    rules_version, schedule = rng.choice(starts) if has_staking else (1, {})
    genesis = UpgradePlan(rules_version, schedule, ()).apply_to(Parameters())
    versions = [GENESIS_VERSION]
    choices = [version for rules in VERSIONS for version in versions_under(rules)]
    for share in (1.0, SECOND_SHARE):
        later = [version for version in choices if not upgrade_error(genesis, versions[-1], version, GENESIS_TIME + soon)]
        if later and rng.random() < share:
            versions.append(rng.choice(later))
    return UpgradePlan(rules_version, schedule, tuple(versions[1:]), rng.random() < REAL_ENGINES_SHARE)


def draw_upgrades_to(rng: Random, rules_version: int) -> UpgradePlan:
    """Return a random plan that ends under `rules_version`. It starts with them, or with earlier rules that have staking."""
    soon = rng.randint(*SCHEDULED_SECONDS)
    earlier = [rules for rules in range(1, rules_version) if VERSIONS[rules].has_staking]
    is_reached = bool(earlier) and rng.random() < REACHED_SHARE
    first = rng.choice(earlier) if is_reached else rules_version
    schedule = rng.choice(_schedules(first, soon))
    genesis = UpgradePlan(first, schedule, ()).apply_to(Parameters())

    def follows(before: int, after: int) -> bool:
        return not upgrade_error(genesis, before, after, GENESIS_TIME + soon)

    possible = [version for version in UPGRADES if follows(GENESIS_VERSION, version)]
    last = [version for version in versions_under(rules_version) if version in possible]
    shortest: list[tuple[int, ...]] = [(version,) for version in last] if is_reached else [()]
    longer: list[tuple[int, ...]] = [(one, other) for one in possible for other in last if follows(one, other)]
    longer += [(version,) for version in last if not is_reached]
    versions = rng.choice(longer if longer and rng.random() < FORK_UPGRADE_SHARE else shortest)
    return UpgradePlan(first, schedule, versions, rng.random() < REAL_ENGINES_SHARE)


def accept(world: World, node: SimulatedNode, version: int) -> None:
    """Accept a version as a node's operator. A running node learns of it at once, and a stopped one when it starts."""
    world.checks.versions.on_accept(node.index, version)
    node.settings.accepted_version = version
    node.receive(AcceptVersion(version))


class Upgrading:
    """Plays an `UpgradePlan`. Create it before `World.plan`, which signs the users' transactions."""

    def __init__(self, world: World, plan: UpgradePlan, may_begin: Callable[[], bool] | None = None) -> None:
        """Schedule the operators. They begin at a random time, or as soon as `may_begin` returns True."""
        self._may_begin = may_begin
        self._world = world
        self._plan = plan
        self._rng = Random(f"operators {world.seed}")
        self._runtime = SimulatedRuntime(lambda: world.now_ms, lambda delay_ms, action: world.at(world.now_ms + delay_ms, action))
        world.is_upgrading = True
        world.final_version = (GENESIS_VERSION, *plan.versions)[-1]
        self._runtime.spawn(self._play)
        for node in world.honest:
            if plan.versions and self._rng.random() < OUTDATED_SHARE:
                node.settings.unknown_versions = frozenset(plan.versions[self._rng.randrange(len(plan.versions)) :])
                self._runtime.spawn(functools.partial(self._install_when_stopped, node))
        factor = gas_factor([*plan.schedule, *[UPGRADES[version].fork for version in plan.versions]])
        if factor > 1:
            world.gas_factor = factor
            self._runtime.spawn(self._send_tight_transactions)

    async def _play(self) -> None:
        if self._may_begin is None:
            await self._runtime.sleep(self._rng.uniform(*FIRST_SECONDS))
        else:
            await self._until(self._may_begin, FIRST_SECONDS[1])
        for version in self._plan.versions:
            self._runtime.spawn(functools.partial(self._crash_at_activation, version))
            await self._upgrade(version)
            await self._runtime.sleep(self._rng.choice(PAUSE_SECONDS))
        repriced = max([0, *[at for fork, at in self._plan.schedule.items() if fork.prices.has_state_gas]])
        await self._runtime.sleep(max(0, repriced - self._runtime.now()) + 2 * WALLET_SECONDS)
        self._world.is_upgrading = False

    async def _upgrade(self, version: int) -> None:
        """Accept a version on each node in turn, misbehaving ones first and outdated ones last. Return when the beacon chain has it."""
        world = self._world

        def is_active() -> bool:
            return version in world.checks.versions.beacon

        shuffled = self._rng.sample(world.nodes, len(world.nodes))
        for node in sorted(shuffled, key=lambda node: (node.settings.persona_type is None, version in node.settings.unknown_versions)):
            if self._has_quorum(version, node) and not self._has_quorum(version) and self._rng.random() < HESITATING_SHARE:
                await self._until(is_active, QUORUM_SECONDS)
            if version in node.settings.unknown_versions and self._has_quorum(version):
                await self._until(is_active, OUTDATED_SECONDS)
            if is_active():
                break
            if version in node.settings.unknown_versions or self._rng.random() < RESTART_SHARE:
                self._install(node)
            accept(world, node, version)
            await self._until(is_active, QUORUM_SECONDS if self._has_quorum(version) else self._rng.choice(PAUSE_SECONDS))
        while not is_active():
            await self._runtime.sleep(1)

    def _has_quorum(self, version: int, besides: SimulatedNode | None = None) -> bool:
        """Return whether the nodes that have accepted a version are a quorum of the beacon committee, if the node `besides` joins them."""
        nodes = self._world.nodes
        state = max([node.core.beacon.final_state for node in nodes if node.boot], key=lambda state: state.height)
        committee = committee_of(state, state.beacon)
        places = [committee.position(node.index) for node in nodes if node.settings.accepted_version == version or node is besides]
        return committee.has_quorum([place for place in places if place is not None])

    def _install(self, node: SimulatedNode) -> None:
        """Give a node a release that knows every version, and restart it if it runs."""
        self._world.crash(node, self._rng.randint(*DOWN_MS))
        node.settings.unknown_versions = frozenset()

    async def _install_when_stopped(self, node: SimulatedNode) -> None:
        """Leave an outdated node alone until it asks for a newer release. One that never asks fails the run by lagging."""
        while node.settings.unknown_versions and not (node.is_alive and node.core.beacon.halted):
            await self._runtime.sleep(1)
        await self._runtime.sleep(self._rng.choice(PAUSE_SECONDS))
        if node.settings.unknown_versions:
            self._install(node)

    async def _crash_at_activation(self, version: int) -> None:
        """Crash some nodes, or all, soon after the first block of a version is notarized. Half of them crash in the middle of a turn."""
        world = self._world
        rng = self._rng
        while not any(notarized_version(node) == version for node in world.nodes):
            await self._runtime.sleep(0.1)
        share = rng.choice(CRASHING_SHARES) if world.network.faults.crashes and not world.network.is_healed else 0.0
        for node in world.nodes:
            if rng.random() >= share:
                continue
            if rng.random() < 0.5:
                node.arm_crash(rng.choice((None, *range(6))), rng.randint(*DOWN_MS))
            else:
                world.at(world.now_ms + rng.randint(0, 2500), functools.partial(world.crash, node, rng.randint(*DOWN_MS)))

    async def _send_tight_transactions(self) -> None:
        """Offer transactions that are valid only before Amsterdam, or only under it, to random nodes until the upgrades end.

        Nodes learn of the fork at different times, so they gossip transactions that their peers reject. The second wallet leaves a nonce
        gap, so its transaction stays pooled until the fork.
        """
        world = self._world
        parameters = world.genesis.parameters
        busy, parked = world.wallets[-WALLETS:]
        while world.is_upgrading:
            await self._runtime.sleep(self._rng.uniform(0, WALLET_SECONDS))
            shard = self._rng.randrange(parameters.shard_count)
            node = self._rng.choice(world.nodes)
            if node.is_alive and shard in node.executors:
                nonce = node.executors[shard].account(busy.address)[0]
                node.submit(shard, sign(busy, parameters, shard, parked.address, 0, _OLD_DATA, nonce, _OLD_GAS), is_local=True)
                node.submit(shard, sign(busy, parameters, shard, parked.address, 0, b"", nonce, _NEW_GAS), is_local=True)
                node.submit(shard, sign(parked, parameters, shard, busy.address, 0, _OLD_DATA, 1, _OLD_GAS), is_local=True)

    async def _until(self, is_done: Callable[[], bool], seconds: int) -> None:
        for _ in range(seconds):
            if not is_done():
                await self._runtime.sleep(1)


def notarized_version(node: SimulatedNode) -> int | None:
    """Return the version of the newest notarized beacon block that a node has, or None if the node is down."""
    if not node.is_alive:
        return None
    beacon = node.core.beacon
    return encoded_version((beacon.tree.get(beacon.engine.newest_notarization.root) or beacon.tree.head).data)
