"""Says what to do about the limits on messages that a replay has reached, and about its busiest accounts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from primitives.forks import GENESIS_VERSION
from primitives.limits import MESSAGES_PER_BLOCK_MAX
from primitives.rules import NEWEST
from shard.inbound_budget import deliveries_max
from shardnet.cli.verify.traffic.workers import Run
from shardnet.client.format import counted
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.busy_accounts import BusyAccounts, Load, find_busy_accounts
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.wallets import POOL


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


def advice_on_accounts(run: Run, *, is_generated: bool) -> Iterator[str]:
    """Yield a note for each limit that a few accounts caused. It lists them, and names the remedies."""
    for busy in find_busy_accounts(run.plan, run.result, run.summary.limited_by):
        place = f"On {counted(run.plan.shards, 'shards')}, {counted(len(busy.shares), 'accounts')} limited shard {busy.shard}"
        accounts = ", ".join(f"0x{address.hex()} ({share:.0%})" for address, share in busy.shares.items())
        yield f"{place}, with {sum(busy.shares.values()):.0%} of its {busy.load}: {accounts}. {_remedy(busy, is_generated=is_generated)}"


def _remedy(busy: BusyAccounts, *, is_generated: bool) -> str:
    if is_generated:
        fewer = "lower --skew"
    elif bytes(20) in busy.shares:
        fewer = "leave out the zero address with --without-mints"
    else:
        fewer = "remove such accounts from the traffic file"
    match busy.load:
        case Load.POOLED:
            return f"A pool holds {POOL.transactions_per_sender_max:,} transactions of one sender: lower --block-time, or {fewer}."
        case Load.GAS:
            return f"More shards cannot divide an account: move others off its shard with --homes, or {fewer}."
        case Load.SENT | Load.DELIVERED:
            return f"More shards cannot divide an account: move its partners to its shard with --homes, or {fewer}."
