"""Prunes the databases of a stopped node, with `node.driver.pruning` (docs/guide/running.md#pruning).

Every step is one atomic batch, so the process may be killed at any time. The next run finishes the work.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import trio

from consensus.beacon.genesis import build_genesis_state
from node.controls.snapshots import Snapshots
from node.core import records
from node.core.history.bounds import read_height
from node.core.history.checkpoints import final_state
from node.driver.pruning import Pruning, Step
from node.driver.runtime import WithoutPauses
from node.driver.store import NodeStore
from node.executors.requests import work
from node.hosting.names import STORE, store_of
from node.hosting.shards import genesis_of_shards
from primitives.errors import StartupRefused
from primitives.genesis import Genesis
from primitives.settings.retention import Retention
from shard.database import LevelDatabase
from shard.database.files import holds_database, is_in_use
from shard.engines import DEFAULT_ENGINE, make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader
from shard.pruning.blocks import first_undeleted
from shard.pruning.pruner import Pruner

STEP_MS = 200.0
"""Time between two reports of a shard's progress."""
REMEDY = "start the node, which says how to recover, and prune afterwards"


@dataclass(frozen=True, slots=True)
class PrunedChain:
    """The history of one chain after pruning."""

    name: str
    removed: int
    """Number of blocks that this run took out of the history."""
    begins: int
    """Height from which all blocks are stored."""
    head: int


class _StoppedShard:
    """Stands in for the executor process while a stopped shard is pruned. It accesses the database in the calling thread."""

    def __init__(self, database: LevelDatabase, genesis: Genesis, shard: int) -> None:
        engine = make_engine(DEFAULT_ENGINE, genesis.parameters, shard, StateReader(database))
        self.database = database
        self.executor = ShardExecutor(database, genesis, shard, engine, time.monotonic, counts_lazily=True)
        self._pruner = Pruner(self.executor)

    async def request(self, request: Any) -> Any:
        if isinstance(request, work.Prune):
            return self._pruner.step(Retention(request.keep_seconds, request.keep_blocks), budget_ms=STEP_MS)
        return self.executor.head()


class StoppedNode:
    """The data folder of a stopped node."""

    def __init__(self, folder: Path, genesis: Genesis) -> None:
        self.folder = folder
        self._genesis = genesis
        self._shards = [shard for shard in range(genesis.parameters.shard_count) if holds_database(folder / store_of(shard))]
        self._databases = [folder / name for name in (STORE, *map(store_of, self._shards))]
        self.snapshots = Snapshots(folder, tuple(path.name for path in self._databases))

    def require_stopped(self) -> None:
        """Raise `StartupRefused` if a process has one of the databases open, or if a revert to a snapshot is unfinished. Change nothing."""
        for path in self._databases:
            if is_in_use(path):
                raise StartupRefused(f"{path} is in use: stop that node first, or start it with --keep to prune online")
        if self.snapshots.is_reverting:
            raise StartupRefused(f"{self.folder} has an unfinished revert to a snapshot: start and stop the node once, then prune")

    def size_bytes(self) -> int:
        """Return the size of the databases and snapshots. A file that they share counts once."""
        return sum(_files(*self._databases, self.snapshots.path).values())

    def snapshots_bytes(self) -> int:
        """Return the space that deleting all snapshots would free."""
        return self.size_bytes() - sum(_files(*self._databases).values()) if self.snapshots.ids() else 0

    def prune(self, retention: Retention, progress: Callable[[str], None], on_pruned: Callable[[PrunedChain], None]) -> None:
        """Prune and compact the databases of a stopped node. The databases are locked meanwhile, so the node cannot start.

        Raise `UserError` if a database is unusable or the disk is full.
        """
        genesis = self._genesis
        with ExitStack() as stack:
            database = stack.enter_context(closing(LevelDatabase(self.folder / STORE, REMEDY)))
            store = NodeStore(database, genesis.root, str(self.folder / STORE))
            paths = {shard: self.folder / store_of(shard) for shard in self._shards}
            databases = {shard: stack.enter_context(closing(LevelDatabase(path, REMEDY))) for shard, path in paths.items()}
            shards = {shard: _StoppedShard(opened, genesis, shard) for shard, opened in databases.items()}

            def on_step(step: Step) -> None:
                if shard := shards.get(step.chain):
                    name = f"shard {step.chain}"
                    reached = first_undeleted(shard.executor.store)
                    head = shard.executor.latest.result.number
                else:
                    state = final_state(store, genesis.parameters)
                    name = "beacon"
                    reached = read_height(store.read, records.PRUNED_KEY)
                    head = 0 if state is None else state.height
                if not step.is_done:
                    is_in_blocks = not shard or reached > max(1, step.began)
                    progress(f"{name}: deleting " + (f"block {reached:,} of {step.begins:,}" if is_in_blocks else "old states"))
                    return
                if step.begins:
                    _compact(shard.database if shard else database, name, progress)
                on_pruned(PrunedChain(name, max(1, step.begins) - max(1, step.began), step.begins, head))

            heads = {number: shard.executor.head() for number, shard in shards.items()}
            first_state = build_genesis_state(genesis, genesis_of_shards(genesis, heads))[1]
            pruning = Pruning(genesis.parameters, store, shards, retention, on_step, runtime=WithoutPauses())
            trio.run(pruning.prune_stopped, first_state, lambda height: progress(f"beacon: computing a checkpoint, at block {height:,}"))


def has_data(folder: Path) -> bool:
    """Return whether a node's data folder contains the node's main database."""
    return holds_database(folder / STORE)


def _compact(database: LevelDatabase, name: str, progress: Callable[[str], None]) -> None:
    """Compact `database` to free the disk space of deleted keys, including keys that an interrupted run deleted."""
    progress(f"{name}: compacting")
    database.reclaim()
    database.await_reclaim()
    database.write_batch([], sync=True)  # raises if the compaction failed


def _files(*folders: Path) -> dict[tuple[int, int], int]:
    """Return the sizes of all files in these folder trees, keyed by (device, inode)."""
    found = (path.stat() for folder in folders for path in folder.rglob("*") if path.is_file())
    return {(one.st_dev, one.st_ino): one.st_size for one in found}
