"""Measures the CPU time of the beacon chain's end-of-epoch accounting, and of simulating ten years of a policy."""

from __future__ import annotations

import gc
import time
import timeit
from collections.abc import Callable
from dataclasses import replace

from benchmarks.statistics import Figure
from consensus.beacon.economy import settle_epoch
from consensus.beacon.staked import StakedState
from consensus.economy.records import ORDER_ENTRIES_MAX, Request, RequestKind
from consensus.economy.years import Scenario, simulate
from primitives.economy import COIN, EconomyRules
from shardnet.simulator.world import World, newest_parameters

NAME = "economy"
VALIDATORS = 100
SHARDS = 4
YEARS = 10
DELEGATIONS = 100_000 * COIN
"""Wei in each entry of a staking order, equal to 100,000 delegations of one coin. The beacon chain sees only the sum."""
RUNS = 20
EPOCH_TARGET_MS = 10.0
YEARS_TARGET_SECONDS = 2.0


def measure_economy() -> list[Figure]:
    """Measure the CPU time of ending an epoch and of the economy simulation, taking the best of several runs."""
    state = _full_epoch()
    parameters = newest_parameters(SHARDS, 60)

    def settle() -> None:
        settle_epoch(state, parameters)[0].economy.hash_tree_root()

    policy = Scenario(EconomyRules(), 100_000_000, 5000, 30.0)
    epoch_ms = 1000 * _best(RUNS, settle)
    years_seconds = _best(3, lambda: list(simulate(policy, YEARS)))
    return [
        Figure(NAME, f"end of an epoch, {VALIDATORS} validators, full orders", epoch_ms, "ms", EPOCH_TARGET_MS),
        Figure(NAME, f"economy simulate, {YEARS} years of a policy", years_seconds, "s", YEARS_TARGET_SECONDS),
    ]


def _full_epoch() -> StakedState:
    """Return a worst-case beacon state for ending an epoch: all validators voted, and each shard sent a full batch of delegations."""
    _, state = World(1, VALIDATORS, SHARDS, "none", "fast", "stand-in", parameters=newest_parameters(SHARDS, 60)).beacon_genesis
    assert isinstance(state, StakedState)
    requests = tuple(
        Request(RequestKind.DELEGATE, validator, shard, 1, DELEGATIONS) for shard in range(SHARDS) for validator in range(ORDER_ENTRIES_MAX)
    )
    wei = len(requests) * DELEGATIONS
    votes = (60,) * VALIDATORS
    economy = replace(state.economy, requests=requests, points=votes)
    return replace(state, queued=wei, genesis_wei=state.genesis_wei + wei, votes_due=votes, votes_seen=votes, economy=economy)


def _best(runs: int, work: Callable[[], object]) -> float:
    """Return the lowest CPU time, in seconds, of `runs` calls of `work`."""
    return min(timeit.repeat(work, setup=gc.enable, timer=time.process_time, repeat=runs, number=1))
