"""Runs a whole simulation in three phases: faults, recovery, and the delivery of all cross-shard messages."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from consensus.beacon.committees import instance_of
from node.core.history.bounds import read_height
from node.core.records import JUMP_KEY
from primitives.forks import GENESIS_VERSION
from primitives.parameters import Committees
from shardnet.simulator.checks.agreement import digest
from shardnet.simulator.checks.recovery import RECOVERY_MS_MAX, Recovery
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.rules import NO_CHOICE, RulesChoice
from shardnet.simulator.world import EPOCH_LENGTH, NODES_PER_NEWCOMER, QUICK_ECONOMY, SETTLE_TIMEOUT_MS, World, newest_parameters

VIEW_TIMEOUT_MS = 60_000
"""Time allowed per beacon view, in simulated ms. A simulation whose views take longer on average is reported as stuck."""
ACCIDENTS_TIMEOUT_MS = 7_200_000
"""Simulated time allowed for a script of accidents. Each of its waits has a shorter limit."""
UPGRADES_TIMEOUT_MS = 600_000
"""Simulated time allowed for a script of upgrades under faults, and again without. A leader tries an upgrade only once per epoch."""
LOOK_MS = 1_000


@dataclass(frozen=True, slots=True)
class SimulationReport:
    """The result of one simulation run."""

    seed: int
    digest: str
    """Hash over each honest node's final block hashes and latest state roots. Equal hashes show that two runs had the same outcome."""
    blocks: dict[int, int]
    """Height of each chain's newest final block when the simulation ended, by chain number."""
    violations: list[str]
    simulated_seconds: float
    replay: str
    """The shell command that reproduces this run."""
    events: tuple[str, ...] = ()
    """The notable events that happened, such as "upgrade", "new-rules", "pruning", "state-sync", "handover" and "restore"."""


def run(
    seed: int,
    nodes: int = 7,
    shards: int = 2,
    views: int = 40,
    faults: str = "standard",
    signatures: str = "fast",
    personas: Mapping[int, str] | None = None,
    executors: str = "reference",
    committees: str = "everyone",
    rules: RulesChoice = NO_CHOICE,
) -> SimulationReport:
    """Simulate a network for `views` beacon consensus rounds, wait until all messages are delivered, and return the report.

    Faults are injected during the first two thirds. `committees` is "everyone" (all validators run all shards), or "sampled" or
    "wide" (new shard committees every `EPOCH_LENGTH` blocks). See `World` for the other arguments.

    Raises:
        InvalidConfig: a persona or node is unknown, or there are too many personas.
        AssertionError: a node hit a bug. The exception's notes give the replay command.
    """
    is_sampled = committees != Committees.EVERYONE
    replay = f"shardnet simulate --seed {seed} --nodes {nodes} --shards {shards} --views {views} --faults {faults}"
    replay += f" --signatures {signatures} --executors {executors}"
    replay += f" --committees {committees}" if is_sampled else ""
    replay += rules.options
    replay += "".join(f" --persona {name}@{index}" for index, name in sorted((personas or {}).items()))
    world = World(
        seed,
        nodes,
        shards,
        faults,
        signatures,
        executors,
        personas=personas,
        newcomers=nodes // NODES_PER_NEWCOMER,
        parameters=rules.apply_to(newest_parameters(shards, EPOCH_LENGTH, Committees(committees), QUICK_ECONOMY)),
    )
    for node in world.nodes:
        node.settings.follows_seats = is_sampled
    world.plan(views)
    return play(world, views, replay)


def play(
    world: World, views: int, replay: str, afterwards: Callable[[], str] = lambda: "", on_recovered: Callable[[], str] = lambda: ""
) -> SimulationReport:
    """Run a prepared simulation until all cross-shard messages are delivered. Return the report.

    The run lasts at least `views` beacon views. Faults are injected during the first two thirds of them. `afterwards` then
    continues the run, and returns why it got stuck, or "". `on_recovered` does so earlier, once the network has recovered.

    Raises:
        AssertionError: a node hit a bug. A note on the error gives `replay`, the command that reproduces the run.
    """
    violations = world.checks.violations
    try:
        if (stuck := _play(world, views, on_recovered) or afterwards()) and not violations:
            violations.append(stuck)
        found = digest(world.honest)
    except AssertionError as error:
        error.add_note(f"replay with: {replay}")
        raise
    blocks: dict[int, int] = {}
    for chain, height in sorted(world.checks.blocks):
        blocks[chain] = height
    return SimulationReport(world.seed, found, blocks, list(violations), world.now_ms / 1000, replay, _events(world))


def _events(world: World) -> tuple[str, ...]:
    checks = world.checks
    parameters = world.genesis.parameters
    state = max([node.core.beacon.final_state for node in world.nodes if node.boot], key=lambda state: state.height)
    happened = {
        "upgrade": checks.versions.beacon[-1] != GENESIS_VERSION,
        "new-rules": parameters.block_rules(checks.versions.beacon[-1]) != parameters.block_rules(GENESIS_VERSION),
        "pruning": checks.history.rounds > 0,
        "state-sync": checks.agreement.has_state_sync,
        "checkpoint": any(read_height(node.store.read, JUMP_KEY) for node in world.honest),
        "handover": any(instance_of(state, chain).epoch for chain in range(state.beacon + 1)),
        "outdated-node": bool(checks.versions.stopped),
        "restore": world.greetings is not None,
    }
    return tuple(name for name, has_happened in happened.items() if has_happened)


def recover(world: World) -> bool:
    """Run the simulation until all chains grow again and all honest nodes have caught up. Return False if that fails."""
    recovery = Recovery(world.checks.report, world.honest, world.now_ms)

    def look() -> None:
        recovery.look(world.now_ms)
        world.at(world.now_ms + LOOK_MS, look)

    look()
    return world.run_until(lambda: recovery.is_recovered, 2 * RECOVERY_MS_MAX)


def finish_upgrades(world: World) -> str:
    """Run until all chains of all honest nodes have the version `world.final_version`, if any. Return why that timed out, or ""."""
    version = world.final_version
    if version is None:
        return ""
    if not world.run_until(lambda: not world.is_upgrading, UPGRADES_TIMEOUT_MS):
        return f"the beacon chain did not reach version {version}, although every operator accepted it"
    lag_of = world.checks.versions.lag_of
    world.run_until_each(lambda node: not lag_of(node, version), SETTLE_TIMEOUT_MS)
    return max([lag_of(node, version) for node in world.honest])


def _play(world: World, views: int, on_recovered: Callable[[], str]) -> str:
    """Inject faults, let the network recover, and wait for pending deliveries. Return why the run timed out, or ""."""

    def past(view: int) -> Callable[[SimulatedNode], bool]:
        # Views restart with each committee, and accidents take long enough. So those runs count blocks as well.
        return lambda node: node.is_alive and max(node.core.beacon.engine.view, counts_blocks * node.core.beacon.final_state.height) >= view

    limit_ms = views * VIEW_TIMEOUT_MS
    faulty_views = max(1, views * 2 // 3)
    counts_blocks = world.counts_blocks or world.has_accidents
    if world.has_accidents:
        if not world.run_until(lambda: not world.has_accidents, ACCIDENTS_TIMEOUT_MS):
            return "the accidents did not end"
        world.run_until(lambda: any(map(past(faulty_views), world.honest)), RECOVERY_MS_MAX)
    elif not world.run_until_each(past(faulty_views), limit_ms):
        return f"the beacon chain did not pass {faulty_views} views in {limit_ms / 1000:.0f} s"
    world.run_until(lambda: not world.is_upgrading, UPGRADES_TIMEOUT_MS)
    world.heal()
    if not recover(world):
        return "the network did not recover"
    if stuck := on_recovered():
        return stuck
    if not world.run_until_each(past(views), limit_ms):
        return f"the beacon chain did not pass {views} views after the faults had ended"
    if stuck := finish_upgrades(world):
        return stuck
    heads: dict[int, int] = {}
    for honest in world.honest if world.honest[0].settings.follows_seats else world.honest[:1]:
        for chain in honest.core.chains:
            heads[chain.number] = max(heads.get(chain.number, 0), chain.tree.head.info.height)

    def settled(node: SimulatedNode) -> bool:
        grown = node.is_alive and all(c.tree.head.info.height > heads.get(c.number, 0) for c in node.core.chains)
        return grown and world.has_delivered_at(node) and world.has_slashed_at(node)

    if not world.run_until_each(settled, SETTLE_TIMEOUT_MS):
        when = f"{SETTLE_TIMEOUT_MS / 1000:.0f} s after the faults had ended"
        if not world.has_delivered_all():
            return f"not everything sent had arrived {when}"
        if not world.has_slashed_all():
            return f"validators that contradicted themselves were not slashed {when}"
        return f"some chain had not grown {when}"
    return ""
