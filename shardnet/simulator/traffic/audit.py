"""Compares the outcomes that a replay reports with the balances and the gas of its chains."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from shardnet.simulator.traffic.accounts import amount_of
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.results import Outcome, Status
from shardnet.simulator.traffic.world import TrafficWorld, executor_of


def audit(world: TrafficWorld, plan: Plan, outcomes: Sequence[Outcome]) -> Iterator[str]:
    """Yield a sentence for each difference, at the shards' last crosslinks."""
    yield from _check_gas(world, outcomes)
    balances = _expected_balances(world, plan, outcomes)
    for shard, crosslink in enumerate(world.final_state().shards):
        copies = [executor_of(node, shard) for node in world.honest if shard in node.executors]
        executor = next((copy for copy in copies if copy.result(crosslink.hash) is not None), None)
        if executor is None:
            yield f"no honest node has block {crosslink.height} of shard {shard}, so its balances are unchecked"
            continue
        if (held := executor.sum_balances(crosslink.hash)) != crosslink.supply:
            yield f"the accounts of shard {shard} hold {held} wei, but {crosslink.supply} according to the beacon chain"
        for address, expected in balances[shard].items():
            if (balance := executor.account(world.accounts.on_chain(address), crosslink.hash)[1]) != expected:
                yield f"0x{address.hex()} has {balance} wei on shard {shard}, but {expected} according to its transactions"


def _check_gas(world: TrafficWorld, outcomes: Sequence[Outcome]) -> Iterator[str]:
    gas: Counter[tuple[int, int | None]] = Counter()
    for outcome in outcomes:
        gas[outcome.source, outcome.block] += outcome.gas
        gas[outcome.destination, outcome.credit_block] += outcome.credit_gas
    for chain in world.ledger.chains:
        for block in chain:
            if (expected := gas[block.shard, block.number] + block.beacon_gas) != block.gas_used:
                yield f"block {block.number} of shard {block.shard} used {block.gas_used} gas, but {expected} according to its transactions"


def _expected_balances(world: TrafficWorld, plan: Plan, outcomes: Sequence[Outcome]) -> list[Counter[bytes]]:
    balances: list[Counter[bytes]] = [Counter() for _ in range(plan.shards)]
    for sender, wei in world.accounts.funds.items():
        balances[plan.home(sender)][sender] = wei
    for row, ((sender, receiver), outcome) in enumerate(zip(plan.traffic.transfers, outcomes, strict=True)):
        has_left = outcome.block is not None and outcome.status is not Status.FAILED
        balances[outcome.source][sender] -= outcome.fee_wei + (amount_of(row) if has_left else 0)
        balances[outcome.destination][receiver] += amount_of(row) if outcome.status is Status.ARRIVED else 0
    return balances
