"""Prunes a running node: first each shard's database, then the node's own store (docs/decisions/0031-pruning.md)."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping

import trio

from node.core.core import Core
from node.core.effects import Persist
from node.core.history.checkpoints import Change, advance_checkpoints
from node.core.history.pruning import choose_beginning, prune_records
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.requests import work
from primitives.errors import Busy, InvalidEncoding, Unavailable
from primitives.log_events import LogEvent
from primitives.retention import Retention

ROUNDS_PER_PERIOD = 5
"""Number of rounds of pruning within the time that `keep` names. Between two rounds, the history grows by a fifth."""
CHECKPOINT_INTERVAL_SECONDS_MAX = 30.0
"""The node saves a beacon checkpoint at least this often. The first round of pruning starts after one such interval."""
STEP_MS_MIN = 5.0
STEP_BLOCK_SHARE_MAX = 0.2
"""Maximum length of one step of pruning, as a share of the block time. A block waits at most that long for its executor."""
BUSY_SHARE = 0.3
"""After waiting for a busy executor, pruning works for this share of the wait. So it keeps up with a shard under full load."""

_LOG = logging.getLogger("shardnet.node")


class Pruning:
    """Removes history that is older than `retention`, in short steps between the node's other work."""

    def __init__(
        self, core: Core, store: NodeStore, links: Mapping[int, Executor], retention: Retention,
        observe: Callable[[str, Mapping[str, str], float], None],
    ) -> None:  # fmt: skip
        self._core, self._store, self._links, self._retention, self._observe = core, store, links, retention, observe
        self._parameters = core.context.parameters

    async def run(self) -> None:
        """Save checkpoints and prune, until cancelled."""
        interval, due = self._retention.seconds / ROUNDS_PER_PERIOD, 0.0
        pause = min(interval, CHECKPOINT_INTERVAL_SECONDS_MAX)
        while True:
            await trio.sleep(min(pause, max(0.0, due - trio.current_time())) if due else pause)
            try:
                await self._write(advance_checkpoints(self._store, self._parameters), self._store.times_held)
                if trio.current_time() >= due:
                    due = trio.current_time() + interval
                    await self.prune()
            except (Unavailable, InvalidEncoding) as error:
                # An executor has restarted, a shard was dropped, or a developer took a snapshot.
                _LOG.info(LogEvent("pruning_postponed", reason=error))
                due = trio.current_time() + pause

    async def prune(self) -> None:
        """Run one round. The node's store comes last, because it keeps the beacon blocks that the remaining shard blocks refer to."""
        times_held, links = self._store.times_held, dict(self._links)
        references = [await self._prune_shard(shard, link) for shard, link in links.items()]
        if any(links.get(shard) is not link for shard, link in self._links.items()):
            raise Busy("shards_changed", "the node has taken up another shard")
        begins, batches = choose_beginning(self._store, self._parameters, self._retention, references), 0
        for batch in prune_records(self._store, self._parameters, begins):
            started, batches = trio.current_time(), batches + 1
            await self._write(batch, times_held)
            await trio.sleep(trio.current_time() - started)
        if batches:
            await self._store.reclaim()
        self._observe("pruned", {"chain": str(self._parameters.beacon), "begins": str(begins)}, 1)

    async def _prune_shard(self, shard: int, link: Executor) -> bytes:
        """Prune one shard. Return the root of the beacon block that its oldest remaining block refers to."""
        budget_ms = STEP_MS_MIN
        while True:
            started = trio.current_time()
            step = await link.request(work.Prune(*self._retention, self._core.joiners.fetched(shard), budget_ms))
            if step.is_done:
                self._observe("pruned", {"chain": str(shard), "begins": str(step.begins)}, 1)
                return step.reference
            waited_ms = (trio.current_time() - started) * 1000 - step.worked_ms
            budget_ms = max(STEP_MS_MIN, min(BUSY_SHARE * waited_ms, STEP_BLOCK_SHARE_MAX * self._parameters.block_time_ms))
            await trio.sleep(max(0.0, step.worked_ms - waited_ms) / 1000)

    async def _write(self, batch: list[Change], times_held: int) -> None:
        await self._store.write([Persist(key, value, durable=False) for key, value in batch], times_held)
