"""A leader on the fast engine does not stall a shard whose other validators execute loops hundreds of times more slowly."""

from dataclasses import dataclass
from itertools import pairwise

import pytest

from node.core.production.network.code_gas_limit import LAPSE_BLOCKS, CodeGasLimit
from primitives.parameters import Parameters
from primitives.types import Address
from shardnet.simulator.executors import standin
from shardnet.simulator.executors.machine import LOOP, REFERENCE_GAS_PER_MS
from shardnet.simulator.workload import sign
from shardnet.simulator.world import World

GAS_LIMIT = 150_000_000
RUN_MS = 120_000
MANY = (1_500_000,) * 40
"""Loops of which a block of the reference engine holds one."""
HUGE = (140_000_000,) * 8
"""Loops that are too slow for the reference engine, and for any view of it."""
MIXED = (300_000, 1_500_000, 6_000_000, 20_000_000, 60_000_000, 140_000_000) * 2


@pytest.fixture(autouse=True)
def whole_blocks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(standin, "USER_GAS_PER_BLOCK_MAX", GAS_LIMIT)


def network(slow: int, nodes: int = 4, seed: int = 1) -> World:
    """Return a running network with the budgets of `shardnet up`. Its last `slow` nodes have the reference engine's speed."""
    parameters = Parameters(shard_count=1, gas_limit=GAS_LIMIT, execution_budget_ms=1000, build_budget_ms=250)
    world = World(seed, nodes, 1, "none", executors="stand-in", parameters=parameters, abusers=len(MANY))
    for index in range(nodes - slow, nodes):
        world.machines[index].gas_per_ms = REFERENCE_GAS_PER_MS
    assert world.run_until_finalized(1)
    return world


def loop(world: World, user, gas: int, nonce: int = 0, tip: int = 10**9) -> bytes:
    return sign(user, world.genesis.parameters, 0, LOOP, 0, gas.to_bytes(4, "big"), nonce, gas + 30_000, tip)


def send_loops(world: World, sizes: tuple[int, ...], for_ms: int) -> None:
    """Keep one loop of each size in the first node's pool."""
    node, end_ms = world.nodes[0], world.now_ms + for_ms

    def send() -> None:
        for user, gas in zip(world.abusers, sizes, strict=False):
            if not node.core.shards[0].pool.content(Address(user.address)).pending:
                node.submit(0, loop(world, user, gas, node.executors[0].account(user.address)[0], 10**9 + world.now_ms), is_local=True)
        if world.now_ms < end_ms:
            world.at(world.now_ms + 500, send)

    send()


def height(world: World, node: int = 0) -> int:
    return world.nodes[node].core.shards[0].tree.head.info.height


def limits(world: World) -> list[int | None]:
    return [node.core.shards[0].policy.limits.code_gas_max for node in world.nodes]


@dataclass(frozen=True)
class Service:
    blocks: int
    gap_ms_max: int
    """Longest time without a new final block."""
    transfers: int
    """Number of final transfers of a user who sends one after the other."""


def measure(world: World, for_ms: int = RUN_MS) -> Service:
    node, user, end_ms, first = world.nodes[0], world.users[0], world.now_ms + for_ms, height(world)
    began = sent = node.executors[0].account(user.address)[0]
    final_ms = [world.now_ms]
    while world.now_ms < end_ms:
        if node.executors[0].account(user.address)[0] == sent:
            node.submit(0, sign(user, world.genesis.parameters, 0, b"\1" * 20, 1, nonce=sent, gas=21_000), is_local=True)
            sent += 1
        if not world.run_until(lambda known=height(world): height(world) > known, end_ms - world.now_ms):  # noqa: B008
            break
        final_ms.append(world.now_ms)
    assert not world.checks.violations
    return Service(height(world) - first, max(later - earlier for earlier, later in pairwise([*final_ms, end_ms])), sent - began - 1)


def under_loops(sizes: tuple[int, ...], slow: int, stopped: int = 0) -> Service:
    world = network(slow)
    for node in world.nodes[1 : 1 + stopped]:
        world.stop(node)
    send_loops(world, sizes, RUN_MS)
    return measure(world)


def is_good(service: Service) -> bool:
    """Return whether the shard lost no more than one long view at once, and made a block with a transfer every 3 s on average."""
    return service.gap_ms_max < 25_000 and min(service.blocks, service.transfers) > RUN_MS // 3000


@pytest.mark.parametrize(("slow", "stopped"), [(3, 0), (2, 0), (1, 1)])
@pytest.mark.parametrize("sizes", [MANY, HUGE, MIXED], ids=["many", "huge", "mixed"])
def test_shard_keeps_its_pace_under_loops_if_the_quorum_needs_slow_validators(sizes: tuple[int, ...], slow: int, stopped: int) -> None:
    service = under_loops(sizes, slow, stopped)
    assert is_good(service), service


@pytest.mark.parametrize(("sizes", "slow", "stopped"), [(MANY, 2, 0), (HUGE, 1, 1)])
def test_shard_crawls_without_the_limit(sizes: tuple[int, ...], slow: int, stopped: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(CodeGasLimit, "on_proposed", lambda *_: None)
    assert not is_good(under_loops(sizes, slow, stopped))


@pytest.mark.parametrize(("nodes", "slow"), [(1, 0), (4, 0), (4, 1)])
def test_leaders_keep_their_full_speed_if_a_quorum_is_fast(nodes: int, slow: int) -> None:
    world = network(slow, nodes)
    send_loops(world, MANY, 10_000)
    assert not world.run_until(lambda: any(limits(world)), 12_000)
    assert world.nodes[0].executors[0].account(world.abusers[-1].address)[0] >= 5
    reached = height(world)
    assert world.run_until(lambda: height(world, nodes - 1) >= reached, 300_000), "a slow minority catches up afterwards"


def test_loop_that_fits_the_slow_engine_is_mined_beside_others_that_do_not() -> None:
    world = network(slow=2)
    send_loops(world, HUGE, RUN_MS)
    assert world.run_until(lambda: any(limits(world)), RUN_MS)
    user = world.users[0]
    world.nodes[0].submit(0, loop(world, user, 1900 * REFERENCE_GAS_PER_MS), is_local=True)
    assert world.run_until_each(lambda node: node.executors[0].account(user.address)[0] == 1, RUN_MS)


def test_limit_is_lifted_after_the_slow_validators_have_switched_engines() -> None:
    world = network(slow=2)
    send_loops(world, MANY, 40_000)
    assert world.run_until(lambda: all(limits(world)[:2]), 40_000)
    for machine in world.machines.values():
        machine.gas_per_ms = world.machines[0].gas_per_ms
    user = world.users[0]
    world.nodes[0].submit(0, loop(world, user, 70_000_000), is_local=True)
    assert world.run_until_each(lambda node: node.executors[0].account(user.address)[0] == 1, RUN_MS)
    assert world.run_until(lambda: not any(limits(world)), 8 * LAPSE_BLOCKS * world.genesis.parameters.idle_block_time_ms)
