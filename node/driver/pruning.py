"""Runs pruning in order: saves a checkpoint, prunes each shard's database, then the node's store (docs/contributing/decisions/storage.md).

The daemon, `shardnet prune` and the simulator all run this module.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, Protocol

from consensus.beacon.state import BeaconState
from node.core import records
from node.core.effects import Persist
from node.core.history.bounds import beacon_begins
from node.core.history.checkpoints import Change, Store, advance_checkpoints, replay_checkpoint
from node.core.history.pruning import choose_beginning, prune_records
from node.driver.block_work import ExecutorClient
from node.driver.runtime import TRIO, Runtime
from node.executors.requests import work
from primitives.errors import Busy, InvalidEncoding, Unavailable
from primitives.parameters import Parameters
from primitives.settings.retention import Retention
from primitives.support.log_events import LogEvent

ROUNDS_PER_PERIOD = 5
"""Number of pruning rounds per retention period (the `keep` setting). Between two rounds, the history grows by a fifth."""
CHECKPOINT_INTERVAL_SECONDS_MAX = 30.0
"""The node saves a beacon checkpoint at least this often. The first round of pruning starts after one such interval."""
STEP_MS_MIN = 5.0
STEP_BLOCK_SHARE_MAX = 0.2
"""Maximum length of one step of pruning, as a share of the block time. A block waits at most that long for its executor."""
BUSY_SHARE = 0.3
"""After waiting for a busy executor, a pruning step may run for this fraction of the wait. This lets pruning keep up under load."""

_LOG = logging.getLogger("shardnet.node")


class WritableStore(Store, Protocol):
    """The methods of `node.driver.store.NodeStore` that pruning uses."""

    times_held: int

    async def write(self, records: Sequence[Persist], times_held: int | None = None) -> None: ...

    async def reclaim(self) -> None: ...


class Step(NamedTuple):
    """The progress report that each step of pruning a chain returns."""

    chain: int
    began: int
    """Height of the chain's oldest stored block before this round of pruning."""
    begins: int
    is_first: bool
    is_done: bool


def count_rounds(observe: Callable[[str, Mapping[str, str], float], None], step: Step) -> None:
    """Emit the `pruned` metric if the given pruning step was the last one for its chain."""
    if step.is_done:
        observe("pruned", {"chain": str(step.chain), "begins": str(step.begins)}, 1)


class Pruning:
    """Removes history that is older than `retention`, in short steps between the node's other work."""

    def __init__(
        self,
        parameters: Parameters,
        store: WritableStore,
        links: Mapping[int, ExecutorClient],
        retention: Retention,
        on_step: Callable[[Step], None],
        fetched: Callable[[int], int | None] = lambda shard: None,
        runtime: Runtime = TRIO,
    ) -> None:
        """Create the pruner. `fetched(shard)` returns the height of a state that peers are downloading, which must be kept, or None."""
        self._parameters = parameters
        self._store = store
        self._links = links
        self._retention = retention
        self._on_step = on_step
        self._fetched = fetched
        self._runtime = runtime

    async def run(self, interval_seconds: float | None = None) -> None:
        """Periodically save checkpoints and prune old history, until cancelled."""
        interval = interval_seconds or self._retention.seconds / ROUNDS_PER_PERIOD
        due = 0.0
        now = self._runtime.now
        pause = min(interval, CHECKPOINT_INTERVAL_SECONDS_MAX)
        while True:
            await self._runtime.sleep(min(pause, max(0.0, due - now())) if due else pause)
            try:
                await self._write(advance_checkpoints(self._store, self._parameters), self._store.times_held, is_durable=True)
                if now() >= due:
                    due = now() + interval
                    await self.prune()
            except (Unavailable, InvalidEncoding) as error:
                # An executor has restarted, a shard was dropped, or a developer took a snapshot.
                _LOG.info(LogEvent("pruning_postponed", reason=error))
                due = now() + pause

    async def prune_stopped(self, genesis_state: BeaconState, on_replay: Callable[[int], None] = lambda height: None) -> None:
        """Prune the data of a node that is not running. First update its checkpoints by replaying its beacon blocks."""
        for height, changes in replay_checkpoint(self._store, self._parameters, genesis_state):
            await self._write(changes, self._store.times_held, is_durable=True)
            on_replay(height)
        # Only a node with a checkpoint tells its peers that it has pruned, so one is saved even if none is ripe.
        await self._write(advance_checkpoints(self._store, self._parameters), self._store.times_held, is_durable=True)
        await self.prune()

    async def prune(self) -> None:
        """Prune all chains once. Prune the beacon chain last, because it must keep the blocks that unpruned shard blocks refer to."""
        store = self._store
        parameters = self._parameters
        links = dict(self._links)
        times_held = store.times_held
        references = [await self._prune_shard(shard, links[shard]) for shard in sorted(links)]
        if any(links.get(shard) is not link for shard, link in self._links.items()):
            raise Busy("shards_changed", "pruning stopped early, because a newly hosted shard may still need the old beacon blocks")
        if any(shard not in links and store.read(records.head_key(shard)) is not None for shard in range(parameters.shard_count)):
            references.append(b"")  # A missing database may be put back, and may then need any beacon block.
        began = beacon_begins(store.read)
        is_first = True
        for batch in prune_records(store, parameters, choose_beginning(store, parameters, self._retention, references)):
            started = self._runtime.now()
            await self._write(batch, times_held)
            self._on_step(Step(parameters.beacon, began, beacon_begins(store.read), is_first, is_done=False))
            is_first = False
            await self._runtime.sleep(self._runtime.now() - started)
        if not is_first:
            await store.reclaim()
        self._on_step(Step(parameters.beacon, began, beacon_begins(store.read), is_first, is_done=True))

    async def _prune_shard(self, shard: int, link: ExecutorClient) -> bytes:
        """Prune one shard. Return the root of the oldest beacon block that the shard's remaining blocks refer to."""
        budget_ms = STEP_MS_MIN
        began = (await link.request(work.Head())).begins
        is_first = True
        while True:
            started = self._runtime.now()
            step = await link.request(work.Prune(*self._retention, self._fetched(shard), budget_ms))
            self._on_step(Step(shard, began, step.begins, is_first, step.is_done))
            if step.is_done:
                return step.reference
            waited_ms = (self._runtime.now() - started) * 1000 - step.worked_ms
            is_first = False
            budget_ms = max(STEP_MS_MIN, min(BUSY_SHARE * waited_ms, STEP_BLOCK_SHARE_MAX * self._parameters.block_time_ms))
            await self._runtime.sleep(max(0.0, step.worked_ms - waited_ms) / 1000)

    async def _write(self, batch: list[Change], times_held: int, *, is_durable: bool = False) -> None:
        await self._store.write([Persist(key, value, is_durable) for key, value in batch], times_held)
