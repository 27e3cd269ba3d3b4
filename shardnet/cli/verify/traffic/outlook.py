"""Estimates the time and memory of a command's replays before they start, and warns of the limits that they will reach."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from shard.engine.native.subset.memory import ARENA_BYTES
from shardnet.cli.verify.traffic.machine import Machine
from shardnet.cli.verify.traffic.workers import LESS_MEMORY
from shardnet.client.format import counted
from shardnet.simulator.traffic.cost import PROCESS_BYTES, Cost, cost_of
from shardnet.simulator.traffic.forecast import forecast
from shardnet.simulator.traffic.plan import Plan

ESTIMATE_FROM_SECONDS = 10
"""A shorter command prints no estimate, as it prints no progress."""
RESULT_BYTES_PER_ROW = 1000
"""Memory that the command needs for each row of a worker's result, until it has written the files."""
MAPPED_BYTES = 150_000_000
"""Address space that a process uses beyond its resident memory, for libraries and threads."""


def outlook(plans: Sequence[Plan], machine: Machine) -> Iterator[str]:
    """Yield the lines to print before the first run: an estimate, and warnings."""
    forecasts = [forecast(plan) for plan in plans]
    costs = [cost_of(plan, course) for plan, course in zip(plans, forecasts, strict=True)]
    seconds = _seconds(costs, machine)
    memory_bytes = sum(sorted((cost.memory_bytes for cost in costs), reverse=True)[: machine.workers])
    if len(plans) > 1:
        memory_bytes += PROCESS_BYTES + RESULT_BYTES_PER_ROW * sum(len(plan.traffic.transfers) for plan in plans)
    if seconds >= ESTIMATE_FROM_SECONDS:
        yield f"estimate: about {_duration(seconds)} and {_size(memory_bytes)} of memory"
    for warning in (*_memory_warnings(memory_bytes, machine), *_process_warnings(costs, machine)):
        yield f"warning: {warning}"
    for plan, course in zip(plans, forecasts, strict=True):
        if course.outbid_after is not None:
            cap = "--fee-cap" if plan.max_fee_wei == plan.fee_cap_wei else "what the senders can pay"
            rows = round(course.outbid_after, 2 - len(str(course.outbid_after)))  # two significant digits
            is_slowed = plan.bandwidth_mbit is not None or plan.faults != "none" or plan.personas  # The forecast ignores these.
            cause = f"the base fee {'may' if is_slowed else 'will'} exceed {cap} after about {counted(rows, 'transactions')}"
            yield f"warning: on {counted(plan.shards, 'shards')}, {cause}, so that blocks do not stay full: add --hold-base-fee"


def _seconds(costs: Sequence[Cost], machine: Machine) -> float:
    """Return the time until the last run ends, if each free worker takes the longest run that is left."""
    workers = [0.0] * machine.workers
    for seconds in sorted((cost.cpu_seconds for cost in costs), reverse=True):
        workers[workers.index(min(workers))] += seconds
    return max(*workers, sum(workers) / machine.cores)


def _memory_warnings(memory_bytes: int, machine: Machine) -> Iterator[str]:
    needs = f"this needs about {_size(memory_bytes)} of memory"
    if machine.container_bytes is not None and machine.container_bytes < min(memory_bytes, machine.free_bytes):
        yield f"{needs}, but its container or cgroup has only {_size(machine.container_bytes)} left: raise that limit, or {LESS_MEMORY}"
    elif machine.free_bytes < memory_bytes:
        yield f"{needs}, but only {_size(machine.free_bytes)} is free: {LESS_MEMORY}"


def _process_warnings(costs: Sequence[Cost], machine: Machine) -> Iterator[str]:
    memory_bytes = max(cost.memory_bytes for cost in costs)
    limits = (("ulimit -v", machine.address_space_bytes, MAPPED_BYTES), ("ulimit -d", machine.data_bytes, 0))
    for command, limit_bytes, extra_bytes in limits:
        if limit_bytes is not None and (needed_bytes := memory_bytes + extra_bytes + _arena_bytes(limit_bytes)) > limit_bytes:
            needs = f"a run needs about {_size(needed_bytes)} of virtual memory"
            yield f"{needs}, but {command} allows only {_size(limit_bytes)}: raise that limit, or {LESS_MEMORY}"
    if machine.cpu_seconds is not None and (seconds := max(cost.cpu_seconds for cost in costs)) > machine.cpu_seconds:
        needs = f"a run needs about {_duration(seconds)} of CPU time"
        yield f"{needs}, but ulimit -t allows only {_duration(machine.cpu_seconds)}: raise that limit, or lower --transactions"


def _arena_bytes(limit_bytes: int) -> int:
    """Return the address space that the native interpreter reserves. If that does not fit, py-evm runs the code instead."""
    return ARENA_BYTES if limit_bytes > ARENA_BYTES + PROCESS_BYTES else 0


def _duration(seconds: float) -> str:
    for unit, length in (("days", 86_400), ("hours", 3600), ("minutes", 60)):
        if seconds >= 2 * length:
            return counted(round(seconds / length), unit)
    return counted(round(seconds), "seconds")


def _size(size_bytes: int) -> str:
    return f"{size_bytes / 1e9:,.1f} GB" if size_bytes >= 995e6 else f"{round(size_bytes / 1e6, -1):.0f} MB"
