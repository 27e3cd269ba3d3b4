"""Names the options that would raise the limits on messages that a replay has reached."""

from __future__ import annotations

from dataclasses import replace

from primitives.forks import GENESIS_VERSION
from primitives.limits import MESSAGES_PER_BLOCK_MAX
from primitives.rules import NEWEST
from shard.inbound_budget import deliveries_max
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.plan import Plan


def advice_on(limit: Limit, plan: Plan) -> str | None:
    """Return how many messages a block may send or deliver, and the options that allow more. Return None for other limits."""
    if limit not in (Limit.OUTBOX, Limit.DELIVERIES):
        return None
    count = _messages_max(limit, plan)
    changed = {
        "raise --messages-per-block": replace(plan, rules=plan.rules._replace(messages_per_block=MESSAGES_PER_BLOCK_MAX)),
        "raise --gas-limit": replace(plan, gas_limit=2 * plan.gas_limit),
        f"use --rules {NEWEST}": replace(plan, rules=plan.rules._replace(rules_version=NEWEST)),
    }
    remedies = [remedy for remedy, other in changed.items() if _messages_max(limit, other) > count]
    fact = f"A block may {'send' if limit is Limit.OUTBOX else 'deliver'} {count:,} {'message' if count == 1 else 'messages'}"
    if count == MESSAGES_PER_BLOCK_MAX:
        return f"{fact}, which is the most that --messages-per-block allows: place the accounts so that fewer transfers cross."
    return f"{fact}: {', or '.join(remedies or ['raise both --messages-per-block and --gas-limit'])}."


def _messages_max(limit: Limit, plan: Plan) -> int:
    parameters = plan.parameters()
    if limit is Limit.OUTBOX:
        return parameters.limits(GENESIS_VERSION).receipts_per_block_max
    return deliveries_max(parameters, GENESIS_VERSION)
