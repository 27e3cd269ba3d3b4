"""Finds the few accounts whose load limited a replay. An account has one home, so more shards cannot spread that load."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import NamedTuple

from primitives.forks import GENESIS_VERSION
from shard.inbound_budget import deliveries_max
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.results import Result
from shardnet.simulator.traffic.wallets import POOL

NAMED_ACCOUNTS_MAX = 5
ACCOUNT_SHARE_MIN = 0.1
"""Share of a shard's load from which an account is named."""
OVER_OTHERS_MIN = 1.2
"""Ratio of a shard's load to the mean of the other shards, from which the load counts as uneven."""


class Load(StrEnum):
    """The parts of a shard's capacity that an account can use up."""

    GAS = "gas"
    SENT = "messages sent"
    DELIVERED = "messages delivered"
    POOLED = "transactions"


class BusyAccounts(NamedTuple):
    """The accounts that caused much of one load on the busiest of the shards that were at work until the last block time."""

    shard: int
    load: Load
    shares: dict[bytes, float]
    """Each account's share of that shard's load, the largest first."""


_LOADS = {
    Limit.GAS: Load.GAS,
    Limit.FEE_CAP: Load.GAS,
    Limit.BLOCK_SIZE: Load.GAS,
    Limit.OUTBOX: Load.SENT,
    Limit.DELIVERIES: Load.DELIVERED,
    Limit.POOL: Load.POOLED,
}


def find_busy_accounts(plan: Plan, result: Result, limits: Sequence[Limit]) -> Iterator[BusyAccounts]:
    """Yield the busy accounts behind each of a run's limits. An account must have cost the shard more than a whole block."""
    end_ms = max(outcome.arrived_ms or 0 for outcome in result.outcomes)
    last = [outcome for outcome in result.outcomes if end_ms - (outcome.arrived_ms or 0) < plan.block_time_ms]
    for load in dict.fromkeys(_LOADS[limit] for limit in limits if limit in _LOADS):
        slowest = {outcome.destination if load is Load.DELIVERED else outcome.source for outcome in last}
        amounts = _amounts(plan, result, load)
        total, shard = max((amounts[each].total(), each) for each in slowest)
        others = sum(each.total() for each in amounts) - total
        is_uneven = plan.shards > 1 and total * (plan.shards - 1) >= OVER_OTHERS_MIN * others
        if not is_uneven and load is not Load.POOLED:  # The pool limits each sender, whatever the other shards do.
            continue
        least = max(ACCOUNT_SHARE_MIN * total, _per_block(plan, load) + 1)
        busiest = amounts[shard].most_common(NAMED_ACCOUNTS_MAX)
        if shares := {address: amount / total for address, amount in busiest if amount >= least}:
            yield BusyAccounts(shard, load, shares)


def _amounts(plan: Plan, result: Result, load: Load) -> list[Counter[bytes]]:
    """Return the load of each account, by shard."""
    amounts: list[Counter[bytes]] = [Counter() for _ in range(plan.shards)]
    for (sender, receiver), outcome in zip(plan.traffic.transfers, result.outcomes, strict=True):
        match load:
            case Load.GAS:
                amounts[outcome.source][sender] += outcome.gas
                amounts[outcome.destination][receiver] += outcome.credit_gas
            case Load.SENT:
                amounts[outcome.source][sender] += outcome.crosses
            case Load.DELIVERED:
                amounts[outcome.destination][receiver] += outcome.credit_block is not None
            case Load.POOLED:
                amounts[outcome.source][sender] += 1
    return amounts


def _per_block(plan: Plan, load: Load) -> int:
    """Return the most of a load that one account can put into a block."""
    parameters = plan.parameters()
    match load:
        case Load.GAS:
            return parameters.gas_limit
        case Load.SENT:
            return parameters.limits(GENESIS_VERSION).receipts_per_block_max
        case Load.DELIVERED:
            return deliveries_max(parameters, GENESIS_VERSION)
        case Load.POOLED:
            return POOL.transactions_per_sender_max
