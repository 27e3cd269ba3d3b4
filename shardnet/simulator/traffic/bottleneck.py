"""Names what limited a replay. The run lasts until its last transfer arrives, so this finds out what that transfer waited for."""

from __future__ import annotations

from collections import Counter
from enum import StrEnum
from itertools import pairwise

from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from shard.inbound_budget import deliveries_max
from shardnet.simulator.traffic.ledger import Block
from shardnet.simulator.traffic.plan import CROSSING_GAS_LIMIT, Plan
from shardnet.simulator.traffic.results import Outcome, Result, Status

SHARE_MIN = 0.1
"""Share of a run's duration from which a cause of waiting is named."""
LOCAL_BLOCK_TIMES = 1.5
"""Time that a transfer within a shard may need without any queue."""
CROSSING_BLOCK_TIMES = 3.5
"""Time that a transfer to another shard may need without any queue."""
FULL_BYTES_SHARE = 0.99
DELAYS_PER_BLOCK = 2
"""Number of one-way delays that each block takes on top of the block time: one for the proposal, and one for the votes."""
BASE_DELAY_MS = 20
"""About the time that each of these steps takes without --delay."""


class Limit(StrEnum):
    """The things that can limit a replay's throughput."""

    RATE = "offered rate"
    GAS = "gas limit"
    OUTBOX = "Outbox"
    DELIVERIES = "deliveries"
    BLOCK_SIZE = "block size"
    FEE_CAP = "fee cap"
    POOL = "pool"
    BANDWIDTH = "bandwidth"
    FAULTS = "faults"
    DELAY = "delay"
    COMMITTEES = "committee changes"
    LATENCY = "latency"


def find_limits(plan: Plan, result: Result) -> list[Limit]:
    """Return the causes that took a notable share of the run, the largest first. There is at least one."""
    if any(outcome.status is Status.UNFINISHED for outcome in result.outcomes):
        return [_network_limit(plan, result)]
    last = max(result.outcomes, key=lambda outcome: outcome.arrived_ms or 0)
    duration_ms = last.arrived_ms or 0
    lost_ms = _lost_in_blocks(plan, result, last)
    usual_ms = round(plan.block_time_ms * (CROSSING_BLOCK_TIMES if last.crosses else LOCAL_BLOCK_TIMES))
    lost_ms[_network_limit(plan, result)] += duration_ms - last.sent_ms - usual_ms - lost_ms.total()
    del lost_ms[Limit.LATENCY]  # It means that there was no other limit.
    limits = [limit for limit, time_ms in lost_ms.most_common() if time_ms >= SHARE_MIN * duration_ms]
    return limits or [Limit.RATE if 2 * last.sent_ms >= duration_ms else Limit.LATENCY]


def _lost_in_blocks(plan: Plan, result: Result, last: Outcome) -> Counter[Limit]:
    """Return the time that a transfer lost to the blocks that left it out, by their reasons."""
    parameters = plan.parameters()
    lost_ms: Counter[Limit] = Counter()
    for block, following in pairwise(result.chains[last.source]):
        gap_ms = following.confirmed_ms - max(block.confirmed_ms, last.sent_ms)
        if gap_ms <= 0 or block.number >= (last.block or 0):
            continue
        if max(block.base_fee_wei, block.next_base_fee_wei) > plan.max_fee_wei:
            lost_ms[Limit.FEE_CAP] += gap_ms
        elif limit := _reached_limit(block, parameters):
            lost_ms[limit] += min(gap_ms, plan.block_time_ms)
        elif last.sent_ms <= block.confirmed_ms <= last.sent_ms + last.held_ms and len(block.transactions) > block.pooled:
            lost_ms[Limit.POOL] += min(gap_ms, plan.block_time_ms)
    for block in result.chains[last.destination]:
        has_left_out = block.confirmed_ms > (last.finalized_ms or 0) and block.number < (last.credit_block or 0)
        if has_left_out and len(block.deliveries) >= deliveries_max(parameters, GENESIS_VERSION):
            lost_ms[Limit.DELIVERIES] += plan.block_time_ms
    return lost_ms


def _reached_limit(block: Block, parameters: Parameters) -> Limit | None:
    if block.gas_used + CROSSING_GAS_LIMIT > parameters.gas_limit:
        return Limit.GAS
    if block.messages_sent >= parameters.limits(GENESIS_VERSION).receipts_per_block_max:
        return Limit.OUTBOX
    if block.size_bytes >= FULL_BYTES_SHARE * parameters.block_bytes_max:
        return Limit.BLOCK_SIZE
    return None


def _network_limit(plan: Plan, result: Result) -> Limit:
    """Return the likeliest reason why blocks were late, or left out transactions although they had room."""
    if 2 * result.slowest_transfer_ms >= plan.block_time_ms:
        return Limit.BANDWIDTH
    if plan.faults != "none" or plan.personas:
        return Limit.FAULTS
    if plan.nodes > 1 and DELAYS_PER_BLOCK * (BASE_DELAY_MS + plan.delay_ms) >= SHARE_MIN * plan.block_time_ms:
        return Limit.DELAY
    return Limit.COMMITTEES if result.has_changed_committees else Limit.LATENCY
