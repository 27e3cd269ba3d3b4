"""Runs one replay, from the start of its network to its audited result."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable

from primitives.forks import GENESIS_VERSION
from shard.prices import CrossingGas
from shard.transactions.model import TRANSACTION_GAS
from shardnet.simulator.links.transport import LimitedTransport
from shardnet.simulator.traffic.audit import audit
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.results import Result, blocks_since, outcome_of
from shardnet.simulator.traffic.wallets import Wallets
from shardnet.simulator.traffic.world import TrafficWorld

LOOK_MS = 100
"""Simulated time between two looks at the progress."""
STALL_BLOCKS = 60
"""A replay ends if rows wait and none advances for this many idle block times, which is five minutes by default."""
SPAN_BLOCKS_MIN = 3
"""Shortest time over which faults are spread, in block times."""


def replay(plan: Plan, on_progress: Callable[[int], None] = lambda _: None, world: TrafficWorld | None = None) -> Result:
    """Send the traffic, and run until all of it is crosslinked or the network stalls.

    `on_progress` often gets the number of rows that have ended. Pass a `world` of the plan to script further faults.
    """
    world = world or TrafficWorld(plan)
    stall_ms = STALL_BLOCKS * world.genesis.parameters.idle_block_time_ms
    _run_until(world, lambda: _is_ready(world), stall_ms, on_progress)
    wallets = Wallets(world, plan)
    world.plan_faults(max(wallets.sent_ms[-1], world.now_ms + _least_duration_ms(plan)), from_ms=world.now_ms)
    while world.ledger.ended < len(wallets.sent_ms):
        if not _advance(world, wallets, stall_ms, on_progress):
            break
    # The other nodes learn of the last crosslinks a little later.
    height = world.final_state().height
    _run_until(world, lambda: all(node.core.beacon.final_state.height >= height for node in world.honest), stall_ms, on_progress)
    outcomes = [outcome_of(row, plan, world.ledger, wallets) for row in range(len(wallets.sent_ms))]
    for difference in audit(world, plan, outcomes):
        world.checks.report(difference)
    return Result(
        outcomes=outcomes,
        chains=[blocks_since(chain, wallets.start_ms) for chain in world.ledger.chains],
        resent=len(wallets.resent),
        slowest_transfer_ms=world.transport.slowest_ms if isinstance(world.transport, LimitedTransport) else 0,
        has_changed_committees=any(record.instance_epoch for record in world.final_state().shards),
        violations=world.checks.violations,
    )


def _is_ready(world: TrafficWorld) -> bool:
    """Return whether every shard has its first block."""
    has_started = all(node.is_alive for node in world.nodes)
    return has_started and all(chain.tree.head.info.height for node in world.honest for chain in node.core.shards.values())


def _advance(world: TrafficWorld, wallets: Wallets, stall_ms: int, on_progress: Callable[[int], None]) -> bool:
    """Run until another row is mined or credited. Return False if the network has stalled, or has broken a rule."""
    ledger = world.ledger
    steps = len(ledger.mined) + len(ledger.credited)
    due = bisect_right(wallets.sent_ms, world.now_ms)
    pause_ms = wallets.sent_ms[due] - world.now_ms if ledger.ended == due else 0
    return _run_until(world, lambda: len(ledger.mined) + len(ledger.credited) > steps, pause_ms + stall_ms, on_progress)


def _run_until(world: TrafficWorld, is_done: Callable[[], bool], limit_ms: int, on_progress: Callable[[int], None]) -> bool:
    deadline_ms = world.now_ms + limit_ms
    while not is_done():
        if world.checks.violations or world.now_ms >= deadline_ms:
            return False
        world.at(world.now_ms + LOOK_MS, lambda: None)  # Time advances only with events.
        world.run_until(lambda: False, LOOK_MS)
        world.ledger.follow(world.final_state())
        on_progress(world.ledger.ended)
    return True


def _least_duration_ms(plan: Plan) -> int:
    """Estimate the time that the busiest shard needs without faults, so that the faults can fall within the run."""
    parameters = plan.parameters()
    crossing = CrossingGas.of(parameters.block_rules(GENESIS_VERSION))
    gas: Counter[int] = Counter()
    messages: Counter[int] = Counter()
    for sender, receiver in plan.traffic.transfers:
        source = plan.home(sender)
        destination = plan.home(receiver)
        if source == destination:
            gas[source] += TRANSACTION_GAS
        else:
            gas[source] += crossing.sending
            gas[destination] += crossing.credit
            messages[source] += 1
    by_gas = max(gas.values()) // plan.gas_limit
    by_outbox = max(messages.values(), default=0) // parameters.limits(GENESIS_VERSION).receipts_per_block_max
    return max(SPAN_BLOCKS_MIN, by_gas, by_outbox) * plan.block_time_ms
