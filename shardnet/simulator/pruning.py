"""A simulated node's round of pruning, in the order of `node.driver.pruning`. The rules are the real ones."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from node.core.core import Core
from node.core.history.bounds import beacon_begins
from node.core.history.checkpoints import advance_checkpoints
from node.core.history.pruning import choose_beginning, prune_records
from primitives.retention import Retention
from shardnet.simulator.executors import Executor
from shardnet.simulator.storage import SimulatedStore

ROUND_MS = (4000, 12_000)
"""Minimum and maximum simulated time between two rounds of pruning, in ms."""
STEP_MS = (1, 60)
"""Minimum and maximum simulated time between two steps of a round, in ms."""


@dataclass(frozen=True, slots=True)
class Step:
    """One step of pruning a chain, for the checks. A chain's first step chooses where its history begins."""

    chain: int
    began: int
    """Height at which the chain's stored history began before this round."""
    is_first: bool
    is_done: bool


def prune_round(core: Core, store: SimulatedStore, retention: Retention, executors: Callable[[], dict[int, Executor]]) -> Iterator[Step]:
    """Prune each of the node's current `executors`, then its own store. Yield after each step. Stop if a shard is replaced or added."""
    parameters, known = core.context.parameters, executors()
    store.database.write_batch(advance_checkpoints(store, parameters), sync=False)
    references: list[bytes] = []
    for shard in sorted(known):
        began, is_first, is_done = known[shard].begins(), True, False
        while not is_done:
            if executors().get(shard) is not known[shard]:
                return
            result = known[shard].prune(retention, core.joiners.fetched(shard))
            is_done = result.is_done
            if is_done:
                references.append(result.reference)
            yield Step(shard, began, is_first, is_done)
            is_first = False
    if executors().items() - known.items():
        return
    began, is_first = beacon_begins(store.read), True
    for batch in prune_records(store, parameters, choose_beginning(store, parameters, retention, references)):
        store.database.write_batch(batch, sync=False)
        yield Step(parameters.beacon, began, is_first, False)
        is_first = False
    if not is_first:
        yield Step(parameters.beacon, began, False, True)
