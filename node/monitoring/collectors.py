"""Metrics that are read at each scrape: staking, the treasury, halts, floods of slow transactions, and the resources of executors."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Protocol

import psutil
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState
from consensus.economy.flows import FLOW_INDEX
from consensus.economy.records import Validator
from node.backend.versions import versions_of
from node.core.core import Core
from node.executors.executor import Executor
from node.executors.process_table import PROCESS_ERRORS
from shard.pool import DropReason

FLOOD_MIN = 16
"""Number of waiting slow transactions from which `/health` reports a flood. The alert in docker/alerts.yml has the same threshold."""


def economy_families(state: BeaconState) -> Iterator[GaugeMetricFamily]:
    """Yield the gauges for stakes, the treasury and the last epoch's coin flows. Flows are 0 on a network without staking."""
    flows = GaugeMetricFamily("shardnet_epoch_flow_wei", "Wei moved in the last epoch, by flow.", labels=("flow",))
    for name, place in FLOW_INDEX.items():
        flows.add_metric((name,), state.economy.last_accounts.flows[place] if isinstance(state, StakedState) else 0)
    stakes = GaugeMetricFamily("shardnet_stake_wei", "Stake of a validator, own or delegated.", labels=("validator", "kind"))
    by_shard = [0] * state.beacon
    for index, v in enumerate(state.validators):
        stakes.add_metric((str(index), "own"), v.stake)
        if isinstance(v, Validator):
            stakes.add_metric((str(index), "delegated"), v.pool)
            by_shard[v.home] += v.stake
            for shard, shares in enumerate(v.held):
                by_shard[shard] += shares * v.pool // v.shares if shares else 0
    shards = GaugeMetricFamily("shardnet_shard_stake_wei", "Stake that belongs to accounts of a shard.", labels=("shard",))
    age = GaugeMetricFamily(
        "shardnet_settlement_age_epochs",
        "Messages of the beacon chain that a shard has not taken in: one per epoch, and refunds.",
        labels=("shard",),
    )
    for shard, wei in enumerate(by_shard):
        shards.add_metric((str(shard),), wei)
        age.add_metric((str(shard),), state.own.outgoing[shard].count - state.recorded_in(state.beacon, shard).count)
    staked = sum(v.stake for v in state.validators) + state.delegated
    yield from (flows, stakes, shards, age)
    yield GaugeMetricFamily("shardnet_treasury_wei", "Wei in the treasury.", value=state.treasury)
    coins = state.genesis_wei + state.issued - state.burned
    yield GaugeMetricFamily("shardnet_staked_ratio", "Staked part of all coins.", value=staked / coins)


def base_fee_family(state: BeaconState) -> Metric:
    """Return each shard's base fee as the beacon chain knows it, so that a node also reports the shards that it does not host."""
    fees = GaugeMetricFamily("shardnet_base_fee_wei", "Base fee per gas of a shard's newest finalized block.", labels=("shard",))
    for shard, record in enumerate(state.shards):
        fees.add_metric((str(shard),), record.base_fee)
    return fees


def incident_families(core: Core) -> Iterator[GaugeMetricFamily]:
    """Yield the gauges for halted chains and slashed validators."""
    halted = GaugeMetricFamily("shardnet_chain_halted", "1 while a chain is halted at this node, for any reason.", labels=("chain",))
    for chain in core.chains:
        halted.add_metric((str(chain.number),), bool(chain.halted))
    slashed = GaugeMetricFamily("shardnet_validator_slashed", "1 if a validator has been slashed, otherwise 0.", labels=("validator",))
    for index, validator in enumerate(core.beacon.final_state.validators):
        slashed.add_metric((str(index),), validator.slashed_at > 0)
    yield from (halted, slashed)


class ExecutorProcess(Protocol):
    """An executor that runs in its own process."""

    restarts: int

    @property
    def process_id(self) -> int | None:
        """The executor's process id, or None while it is not running."""
        ...


class UsageCollector(Collector):
    """Collects CPU time, memory and restarts of each executor process. A stopped process reports only restarts."""

    def __init__(self, shard_count: int = 0) -> None:
        self._shard_count = shard_count
        self.executors: Mapping[int, ExecutorProcess] = {}
        """The executors to measure, by shard. Set once they have started."""
        self.hosted: Mapping[int, Executor] = {}
        """All executors by shard, including those without a process of their own."""

    def health_fields(self) -> dict[str, list[str]]:
        """Return the `warnings` field of `/health`."""
        return {"warnings": sorted({warning for executor in self.hosted.values() for warning in executor.warnings})}

    def collect(self) -> Iterator[CounterMetricFamily | GaugeMetricFamily]:
        cpu = CounterMetricFamily("shardnet_executor_cpu_seconds", "CPU time of an executor process.", labels=("shard",))
        memory = GaugeMetricFamily("shardnet_executor_resident_memory_bytes", "Resident memory of an executor process.", labels=("shard",))
        restarts = CounterMetricFamily("shardnet_executor_restarts", "Restarts of an executor process.", labels=("shard",))
        for shard, executor in self.executors.items():
            restarts.add_metric((str(shard),), executor.restarts)
            try:
                process = psutil.Process(executor.process_id) if executor.process_id is not None else None
                if process is not None:
                    with process.oneshot():
                        times = process.cpu_times()
                        used = process.memory_info().rss
                    cpu.add_metric((str(shard),), times.user + times.system)
                    memory.add_metric((str(shard),), used)
            except PROCESS_ERRORS:
                continue
        fallbacks = GaugeMetricFamily(
            "shardnet_native_code_unavailable", "1 if the fast engine cannot run native code, and uses py-evm instead.", labels=("shard",)
        )
        hangs = GaugeMetricFamily(
            "shardnet_executor_unresponsive", "1 while an executor is hung, very late, or being replaced after a hang.", labels=("shard",)
        )
        for shard in range(self._shard_count):
            hangs.add_metric((str(shard),), shard in self.hosted and self.hosted[shard].hang is not None)
        for shard, hosted in self.hosted.items():
            fallbacks.add_metric((str(shard),), hosted.lacks_native_code)
        yield from (cpu, memory, restarts, fallbacks, hangs)


def floods(core: Core) -> list[dict[str, int]]:
    """Return the shards whose pools are flooded with slow transactions, each with the number of such transactions."""
    counts = {shard: len(pool.slow.entries) for shard, pool in core.pools.items()}
    return [{"shard": shard, "slow_transactions": count} for shard, count in counts.items() if count >= FLOOD_MIN]


def code_gas_family(core: Core) -> Metric:
    """Return the limit that this node puts on its blocks for slower validators, by shard."""
    limits = GaugeMetricFamily(
        "shardnet_code_gas_limit",
        "Gas for contract code in this node's blocks while other validators are slower; else 0.",
        labels=("shard",),
    )
    for shard, chain in core.shards.items():
        limits.add_metric((str(shard),), chain.policy.limits.code_gas_max or 0)
    return limits


def size_limits(core: Core) -> list[dict[str, int]]:
    """Return the shards on which slow links limit this node's blocks, each with the limit."""
    limits = {shard: chain.policy.limits.bytes_max for shard, chain in sorted(core.shards.items())}
    return [{"shard": shard, "bytes": bytes_max} for shard, bytes_max in limits.items() if bytes_max is not None]


def size_limit_family(core: Core) -> Metric:
    """Return the limit that this node puts on its blocks for slow links, by shard."""
    limits = GaugeMetricFamily(
        "shardnet_block_size_limit_bytes", "Size of this node's full blocks while slow links limit them; else 0.", labels=("shard",)
    )
    for shard, chain in core.shards.items():
        limits.add_metric((str(shard),), chain.policy.limits.bytes_max or 0)
    return limits


def version_families(core: Core) -> Iterator[Metric]:
    """Yield the active version and the one that the operator has accepted, both as block versions and as rules with their hard fork."""
    numbers = GaugeMetricFamily(
        "shardnet_block_version", "Active block version, and the accepted one until it takes effect (else 0).", labels=("state",)
    )
    rules = GaugeMetricFamily(
        "shardnet_rules_version",
        "Number of the active rules, and of the accepted ones until they take effect (else 0).",
        labels=("state", "hardfork"),
    )
    versions = versions_of(core.beacon)
    for state, version in (("active", versions.active), ("accepted", versions.accepted)):
        numbers.add_metric((state,), version.number if version else 0)
        rules.add_metric((state, version.meaning.fork.name if version else ""), version.meaning.rules_version if version else 0)
    yield from (numbers, rules)


def pool_families(core: Core) -> Iterator[Metric]:
    """Yield each shard's pool metrics: how many transactions timed out in execution, and how many were dropped."""
    slow = GaugeMetricFamily("shardnet_pool_slow_transactions", "Pooled transactions that timed out at this node.", labels=("shard",))
    dropped = CounterMetricFamily("shardnet_pool_dropped", "Transactions that left the pool unmined.", labels=("shard", "reason"))
    pools = core.pools
    for shard in range(core.context.parameters.shard_count):
        slow.add_metric((str(shard),), len(pools[shard].slow.entries) if shard in pools else 0)
    for shard, pool in pools.items():
        for reason, count in pool.drops.items():
            if reason is not DropReason.NONCE_USED:  # This count includes the mined transactions.
                dropped.add_metric((str(shard), reason.value), count)
    yield from (slow, dropped)
