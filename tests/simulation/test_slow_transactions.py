"""Slow transactions are mined, and neither senders nor proposers can use them to stop a shard."""

from collections import defaultdict
from dataclasses import dataclass
from itertools import pairwise
from random import Random
from statistics import median

import pytest

from node.backend.health import HealthMonitor
from node.core.building import long_views
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.types import Address
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.executor.building import slow_pass
from shard.pool import DropReason
from shard.pool.slow import SlowQueue
from shardnet.simulator.abusers import ENDLESS_MS, JUST_OVER_MS, JUST_UNDER_MS, SLOW_GAS, VARIATIONS, flood, slow_transaction
from shardnet.simulator.executors.standin import USER_GAS_PER_BLOCK_MAX
from shardnet.simulator.workload import sign
from shardnet.simulator.world import World

BYZANTINE = 3
SEND_INTERVAL_MS = 2500


def network(nodes: int = 4, shards: int = 1, block_time_ms: int = 500, abusers: int = 0, busy_factor: int = 1, seed: int = 1) -> World:
    """Return a running network with the time budgets that `shardnet up` chooses."""
    parameters = Parameters(
        shard_count=shards, block_time_ms=block_time_ms, execution_budget_ms=block_time_ms, build_budget_ms=block_time_ms // 4
    )
    world = World(seed, nodes, shards, "none", executors="stand-in", parameters=parameters, abusers=abusers)
    for machine in world.machines.values():
        machine.busy_factor = busy_factor
    assert world.run_until_finalized(1)
    return world


def send_slow(world: World, cpu_ms: int, user: int = 0, nonce: int = 0) -> bytes:
    raw = slow_transaction(world.users[user], world.genesis.parameters, 0, cpu_ms, nonce)
    world.nodes[0].submit(0, raw, is_local=True)
    return keccak256(raw)


def is_mined(world: World, within_ms: int, count: int = 1) -> bool:
    """Return whether the first user's first `count` transactions become final on all nodes in time."""
    return world.run_until_each(lambda node: node.executors[0].account(world.users[0].address)[0] == count, within_ms)


def drop_reason(world: World, transaction_hash: bytes, within_ms: int) -> DropReason:
    pool = world.nodes[0].core.shards[0].pool
    assert world.run_until(lambda: pool.why_dropped(transaction_hash) is not None, within_ms)
    return pool.why_dropped(transaction_hash).reason


@pytest.mark.parametrize(("block_time_ms", "busy_factor"), [(1000, 1), (500, 3)])
def test_two_second_transaction_is_mined_in_the_next_extended_view(block_time_ms: int, busy_factor: int) -> None:
    world = network(block_time_ms=block_time_ms, busy_factor=busy_factor)
    executor, sender = world.nodes[0].executors[0], world.users[0].address
    before = executor.account(sender)[1]
    send_slow(world, 2000)
    assert is_mined(world, 10_000 + 2 * 2000 * busy_factor)
    assert executor.account(sender)[1] < before


def test_eight_slow_transactions_of_one_sender_are_mined_within_14_seconds() -> None:
    world = network()
    for nonce in range(8):
        send_slow(world, 250, nonce=nonce)
    assert is_mined(world, 14_000, count=8)


def test_transaction_over_the_time_limit_is_dropped_as_too_slow() -> None:
    world = network(block_time_ms=1000)
    assert drop_reason(world, send_slow(world, JUST_OVER_MS), 120_000) is DropReason.TOO_SLOW
    assert world.nodes[0].executors[0].account(world.users[0].address)[0] == 0


def test_transaction_is_dropped_after_repeated_timeouts_on_an_overloaded_validator() -> None:
    world = network(nodes=2, block_time_ms=1500, busy_factor=2)
    world.machines[1].busy_factor = 1000
    assert drop_reason(world, send_slow(world, 2000), 600_000) is DropReason.SLOW_ATTEMPTS


def test_single_validator_allows_a_transaction_to_run_for_thirty_seconds() -> None:
    world = network(nodes=1, block_time_ms=1000)
    send_slow(world, 30_000)
    assert is_mined(world, 32_000)
    assert drop_reason(world, send_slow(world, 40_000, user=1), 40_000) is DropReason.TOO_SLOW


def test_slow_transaction_is_mined_despite_a_later_flood_of_slow_transactions() -> None:
    world = network(abusers=3)
    send_slow(world, 2000)
    assert not is_mined(world, 3000)
    flood(world, 0, [JUST_OVER_MS])
    assert is_mined(world, 5 * 10_000), "among five long views, one of the four validators leads two"


def flood_left(world: World) -> int:
    """Return the number of the abusers' transactions in all pools."""
    pools = [node.core.shards[0].pool for node in world.nodes]
    return sum(len(pool.content(Address(user.address)).pending) for pool in pools for user in world.abusers)


def flooded(varied: tuple[str, ...]) -> World:
    """Return a network on which 60 senders have each sent one endless transaction three seconds ago."""
    world = network(block_time_ms=1000, abusers=60)
    flood(world, 0, [ENDLESS_MS], varied, once=True)
    world.run_until(lambda: False, 3000)
    assert flood_left(world) > 200
    return world


def send_innocent(world: World, nonce: int, gas: int, target: int = 0) -> None:
    raw = slow_transaction(world.users[0], world.genesis.parameters, 0, 500, nonce, target=target, gas=gas, tip=10**9)
    world.nodes[0].submit(0, raw, is_local=True)


def test_flood_of_identical_slow_calls_clears_within_three_minutes_without_blocking_other_calls() -> None:
    world = flooded(())
    end_ms, waits_ms = world.now_ms + 177_000, []
    while flood_left(world):
        began_ms = world.now_ms
        send_innocent(world, len(waits_ms), 5_000_000)
        assert is_mined(world, 25_000, len(waits_ms) + 1)
        waits_ms.append(world.now_ms - began_ms)
        assert world.now_ms < end_ms
    assert median(waits_ms) < 12_000, "without a flood, a long view comes every 6.5 s"


@pytest.mark.release
@pytest.mark.parametrize(
    ("varied", "gas", "target", "within_ms"),
    [
        (("data",), 5_000_000, 0, 25_000),
        (("target",), 5_000_000, 0, 25_000),
        (("gas",), 12_000_000, 1, 45_000),
        (("data",), 10_000_000, 0, 150_000),
        (VARIATIONS, 14_000_000, 0, 150_000),
    ],
)
def test_slow_transaction_is_eventually_mined_despite_a_flood_of_varied_slow_calls(
    varied: tuple[str, ...], gas: int, target: int, within_ms: int
) -> None:
    world = flooded(varied)
    send_innocent(world, 0, gas, target)
    assert is_mined(world, within_ms)


def test_slow_call_is_mined_although_250_senders_have_each_sent_another_endless_loop() -> None:
    world = network(block_time_ms=1000, abusers=250)
    for target, sender in enumerate(world.abusers, 1):
        world.nodes[0].submit(0, slow_transaction(sender, world.genesis.parameters, 0, ENDLESS_MS, target=target), is_local=True)
    world.run_until(lambda: False, 90_000)
    send_innocent(world, 0, SLOW_GAS * 6 // 5)
    assert is_mined(world, 50_000)


def test_slow_call_is_mined_while_twenty_senders_keep_sending_endless_calls_to_its_contract() -> None:
    world = network(block_time_ms=1000, abusers=20)
    flood(world, 0, [ENDLESS_MS], ("data",))
    world.run_until(lambda: False, 90_000)
    send_innocent(world, 0, SLOW_GAS * 11 // 10)
    assert is_mined(world, 50_000)


def test_flood_that_reserves_whole_blocks_does_not_starve_transfers_on_a_single_validator() -> None:
    world = network(nodes=1, abusers=8)
    parameters = world.genesis.parameters
    gas = min(USER_GAS_PER_BLOCK_MAX, parameters.gas_limit)
    for target, sender in enumerate(world.abusers):
        world.nodes[0].submit(0, slow_transaction(sender, parameters, 0, ENDLESS_MS, target=target, gas=gas), is_local=True)
    world.run_until(lambda: False, 45_000)
    world.nodes[0].submit(0, sign(world.users[0], parameters, 0, b"\1" * 20, 1), is_local=True)
    assert is_mined(world, 3 * 40_000)
    assert flood_left(world)


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.release) for seed in (2, 3, 4, 59))])
def test_no_drawn_flood_drops_a_slow_call_or_delays_it_beyond_its_bound(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """The bound is two long views of any one validator for each sender ahead, and three more."""
    rng = Random(seed)
    world = network(nodes=rng.choice([2, 3, 4]), block_time_ms=1500, abusers=100, seed=seed)
    early, late = world.abusers[: rng.randint(0, 4)], world.abusers[4:]
    world.abusers = early
    cpu_times_ms, varied = [ENDLESS_MS, rng.choice([JUST_UNDER_MS, JUST_OVER_MS])], [part for part in VARIATIONS if rng.random() < 0.6]
    flood(world, 0, cpu_times_ms, varied)
    world.run_until(lambda: False, rng.randint(1, 20_000))
    plan, long_views_led = SlowQueue.plan, defaultdict(set)

    def counted_plan(queue: SlowQueue, view: tuple[int, int], *arguments, **options):
        long_views_led[queue].add(view)
        return plan(queue, view, *arguments, **options)

    gas, cpu_ms = rng.choice([SLOW_GAS // 10, SLOW_GAS, SLOW_GAS * 7 // 5]), rng.randint(200, 2000)
    raw = slow_transaction(world.users[0], world.genesis.parameters, 0, cpu_ms, gas=gas, tip=10**9)
    rng.choice(world.nodes).submit(0, raw, is_local=True)
    pools = [node.core.shards[0].pool for node in world.nodes]
    assert world.run_until(lambda: all(pool.get(keccak256(raw)) for pool in pools), 1000)
    monkeypatch.setattr(SlowQueue, "plan", counted_plan)
    for sender in late:
        world.at(world.now_ms + rng.randint(0, 120_000), lambda sender=sender: early.append(sender))
    bound = 2 * len(early) + 3
    while not is_mined(world, 1000):
        assert not any(pool.why_dropped(keccak256(raw)) for pool in pools)
        assert all(len(views) <= bound for views in long_views_led.values()) or is_mined(world, 2000)


@dataclass(frozen=True)
class Service:
    """The service that ordinary users got from shard 0 during an attack."""

    wait_ms_max: int
    """Longest time from sending a transaction or a cross-shard transfer until its final effect on shard 0."""
    gap_ms_max: int
    """Longest time without a new final block."""
    blocks: int


def measure(world: World) -> Service:
    """Let all users send to shard 0 in turn, from both shards, with a lower tip than the abusers. Return the service that they get."""
    parameters, node = world.genesis.parameters, world.nodes[0]
    sent_ms, waits_ms, final_ms = {}, [], [world.now_ms]
    for number, user in enumerate(world.users):
        shard, receiver = number % 2, bytes([number + 1]) * 20
        call = (OUTBOX, 1, OUTBOX_CONTRACT.encode_call("transfer", 0, receiver)) if shard else (receiver, 1)
        raw, sent_ms[receiver] = sign(user, parameters, shard, *call), world.now_ms + number * SEND_INTERVAL_MS
        world.at(sent_ms[receiver], lambda shard=shard, raw=raw: node.submit(shard, raw, is_local=True))
    tree, end_ms = node.core.shards[0].tree, max(sent_ms.values()) + 60_000
    first = tree.head.info.height
    while sent_ms and world.run_until(lambda head=tree.head: tree.head is not head, end_ms - world.now_ms):
        final_ms.append(world.now_ms)
        arrived = [receiver for receiver in sent_ms if node.executors[0].account(receiver)[1]]
        waits_ms += [world.now_ms - sent_ms.pop(receiver) for receiver in arrived]
    assert not world.checks.violations
    waits_ms += [end_ms - moment_ms for moment_ms in sent_ms.values()]
    gaps_ms = [later - earlier for earlier, later in pairwise([*final_ms, end_ms if sent_ms else world.now_ms])]
    return Service(max(waits_ms), max(gaps_ms), tree.head.info.height - first)


def under_flood(cpu_ms: int) -> Service:
    world = network(shards=2, abusers=8)
    flood(world, 0, [cpu_ms])
    service = measure(world)
    if cpu_ms == JUST_UNDER_MS:
        assert any(world.nodes[0].executors[0].account(user.address)[0] for user in world.abusers), "the flood was mined in part"
    return service


def is_good(service: Service) -> bool:
    """Return whether the shard lost no more than one slow block's time at once, and kept over 40% of its rate of two blocks per second."""
    return service.gap_ms_max < 6_000 and service.wait_ms_max < 10_000 and service.blocks > 48


@pytest.mark.parametrize("cpu_ms", [JUST_UNDER_MS, JUST_OVER_MS])
def test_shard_keeps_normal_service_during_a_flood_of_slow_transactions(cpu_ms: int) -> None:
    service = under_flood(cpu_ms)
    assert is_good(service), service


@pytest.mark.parametrize(
    ("module", "name", "broken"),
    [
        pytest.param(long_views, "is_scheduled", lambda *_: True, id="every view is long"),
        pytest.param(
            slow_pass, "cpu_allowance_ms", lambda limit_ms: 4 * limit_ms, id="the allowance is too large", marks=pytest.mark.release
        ),
    ],
)
def test_disabling_any_flood_defense_lets_slow_transactions_degrade_service(
    module, name: str, broken, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, name, broken)
    assert not is_good(under_flood(JUST_UNDER_MS))


@pytest.mark.parametrize(
    "abuse",
    [
        pytest.param({"ignores_time": True}, id="endless blocks"),
        pytest.param({"stall_ms": 8_000}, id="late blocks", marks=pytest.mark.release),
        pytest.param({"stall_ms": ENDLESS_MS}, id="no blocks", marks=pytest.mark.release),
    ],
)
def test_malicious_proposer_wastes_at_most_one_view_with_a_slow_transaction(abuse: dict[str, int]) -> None:
    world = network(shards=2, abusers=1)
    for name, value in abuse.items():
        setattr(world.machines[BYZANTINE], name, value)
    flood(world, 0, [ENDLESS_MS])
    service = measure(world)
    assert 8_000 < service.gap_ms_max < 22_000, "the proposer led a long view, and wasted no more than that view"
    assert service.wait_ms_max < 26_000


def test_leader_timeout_is_extended_only_while_the_pool_holds_a_possibly_slow_transaction() -> None:
    world = network()
    chain = world.nodes[0].core.shards[0]
    views = range(100, 100 + long_views.period_views(world.genesis.parameters))
    assert not any(map(chain.extra_wait_ms, views))
    send_slow(world, 0)
    assert world.run_until(lambda: len(chain.pool) == 1, 1000)
    assert sorted(map(chain.extra_wait_ms, views)) == [0] * 11 + [8000]


def test_a_node_is_healthy_while_it_mines_a_slow_transaction() -> None:
    world = network(nodes=1, busy_factor=2)
    core = world.nodes[0].core
    monitor = HealthMonitor(core, core.context.now)
    send_slow(world, 30_000)
    assert not is_mined(world, 55_000)
    assert monitor.problems(core.context.now) == []
    assert is_mined(world, 10_000)
