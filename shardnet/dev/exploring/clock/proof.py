"""Decides whether a completed search with a frozen clock needs a second search, in which the clock advances."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial

import trio

from primitives.errors import Interrupted
from shardnet.dev.exploring.clock.frames import FollowingState, StoredWord, Trail
from shardnet.dev.exploring.clock.words import DependsOnTime, Window, require
from shardnet.dev.exploring.model.executions import Execution
from shardnet.dev.exploring.model.shard import ModelShard

_SHOWING_TIME = {"eth_getBlockByNumber", "debug_traceCall", "debug_traceTransaction"}


async def depends_on_time(shards: Sequence[ModelShard], methods: Collection[str]) -> bool:
    """Return whether a contract reads the time, and one second per block could change any result.

    `methods` are the JSON-RPC methods that the steps and checks have called.
    """
    if not any(execution.reads_time for shard in shards for execution in shard.executions):
        return False
    if _SHOWING_TIME.intersection(methods):
        return True
    # No ordering has more blocks than this. A call in the pending block looks one block further.
    window = Window(sum(shard.height_max - shard.origin.height for shard in shards) + 1)
    try:
        for shard in shards:
            trail = Trail(window)
            await _follow_all(shard, trail)
            require(shard.read_slots.isdisjoint((word.address, word.slot) for word in trail.stored))
    except (DependsOnTime, Interrupted):
        return True
    return False


async def _follow_all(shard: ModelShard, trail: Trail) -> None:
    """Follow the executions that read the time or may load a stored time, until they store no new one. Raise DependsOnTime."""
    constants: dict[int, set[StoredWord]] = {}
    stored_count = -1
    while stored_count != len(trail.stored):
        stored_count = len(trail.stored)
        holders = {word.address for word in trail.stored}
        for index, execution in enumerate(shard.executions):
            if index in constants:
                is_due = not trail.stored.keys().isdisjoint(constants[index])
            else:
                is_due = execution.reads_time or not holders.isdisjoint(execution.storages)
            if is_due:
                constants[index] = await trio.to_thread.run_sync(_follow, shard, execution, trail)


def _follow(shard: ModelShard, execution: Execution, trail: Trail) -> set[StoredWord]:
    """Run an execution again, and return the storage words that it has treated as constants. Raise DependsOnTime."""
    trail.loaded = set()
    trail.emitters = set()
    require(not execution.overrides_time)
    require(shard.repeat(execution, partial(FollowingState, trail)))
    if trail.emitters and execution.is_mined:
        observed = shard.observed
        require(not (execution.returns_receipt or observed.has_head or observed.has_history or observed.emitters & trail.emitters))
    return trail.loaded
