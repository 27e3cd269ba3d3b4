"""Prunes the databases of a stopped node, with the code and in the order of `node.driver.pruning` (docs/guide/operating.md#pruning).

Every step is one atomic batch, so the process may be killed at any time. The next run finishes the work.
"""

from __future__ import annotations

import fcntl
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from node.core import records
from node.core.history.bounds import beacon_begins, read_height
from node.core.history.checkpoints import final_state, restart_checkpoints
from node.core.history.pruning import choose_beginning, prune_records
from node.developer.snapshot_service import STORE
from node.developer.snapshots import Snapshots
from node.driver.store import REMEDY, NodeStore
from node.wiring import store_of
from primitives.errors import StartupRefused
from primitives.genesis import Genesis
from primitives.retention import Retention
from shard.database import LevelDatabase
from shard.engine.engines import DEFAULT_ENGINE, make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.schema import StateReader
from shard.pruning.blocks import first_undeleted
from shard.pruning.pruner import Pruner

STEP_MS = 200.0
"""Time between two reports of a shard's progress."""


@dataclass(frozen=True, slots=True)
class PrunedChain:
    """The history of one chain after pruning."""

    name: str
    removed: int
    """Number of blocks that this run took out of the history."""
    begins: int
    """Height from which all blocks are stored."""
    head: int


class StoppedNode:
    """The data folder of a node that does not run."""

    def __init__(self, folder: Path, genesis: Genesis) -> None:
        self.folder, self._genesis = folder, genesis
        self._shards = [shard for shard in range(genesis.parameters.shard_count) if is_database(folder / store_of(shard))]
        self._databases = [folder / name for name in (STORE, *map(store_of, self._shards))]
        self.snapshots = Snapshots(folder, tuple(path.name for path in self._databases))

    def require_stopped(self) -> None:
        """Raise `StartupRefused` if a process has one of the databases open, or if a revert is about to replace them. Change nothing."""
        for path in self._databases:
            try:
                with suppress(FileNotFoundError), (path / "LOCK").open("rb") as lock:
                    fcntl.lockf(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError as error:
                raise StartupRefused(f"{path} is in use: stop that node first, or let it prune as it runs with --keep") from error
        if self.snapshots.is_reverting:
            raise StartupRefused(f"{self.folder} has an unfinished revert to a snapshot: start and stop the node once, then prune")

    def size_bytes(self) -> int:
        """Return the size of the databases and snapshots. A file that they share counts once."""
        return sum(_files(*self._databases, self.snapshots.path).values())

    def snapshots_bytes(self) -> int:
        """Return the space that deleting all snapshots would free."""
        return self.size_bytes() - sum(_files(*self._databases).values()) if self.snapshots.ids() else 0

    def prune(self, retention: Retention, progress: Callable[[str], None]) -> Iterator[PrunedChain]:
        """Prune and compact each database, and yield its chain. `progress` receives a description of the current work.

        The node's store stays open throughout, so the node cannot start. Raise `UserError` if a database is unusable or the disk is full.
        """
        with closing(LevelDatabase(self.folder / STORE, REMEDY)) as database:
            store = NodeStore(database, self._genesis.root, str(self.folder / STORE))
            # Before any deletion, because only a node with a checkpoint tells its peers that it has pruned.
            database.write_batch(restart_checkpoints(store, self._genesis.parameters), sync=True)
            references = []
            for shard in range(self._genesis.parameters.shard_count):
                if shard in self._shards:
                    chain, reference = self._prune_shard(shard, retention, progress)
                    references.append(reference)
                    yield chain
                elif store.read(records.head_key(shard)) is not None:
                    references.append(b"")  # The database may be put back, and may then need any beacon block.
            yield self._prune_beacon(database, store, retention, references, progress)

    def _prune_shard(self, shard: int, retention: Retention, progress: Callable[[str], None]) -> tuple[PrunedChain, bytes]:
        """Prune one shard. Also return the root of the beacon block that its oldest remaining block refers to."""
        name = f"shard {shard}"
        with closing(LevelDatabase(self.folder / store_of(shard))) as database:
            engine = make_engine(DEFAULT_ENGINE, self._genesis.parameters, shard, StateReader(database))
            executor = ShardExecutor(database, self._genesis, shard, engine, time.monotonic, counts_lazily=True)
            pruner, before, first = Pruner(executor), executor.store.begins, first_undeleted(executor.store)
            while not (step := pruner.step(retention, budget_ms=STEP_MS)).is_done:
                reached = first_undeleted(executor.store)
                progress(f"{name}: deleting " + ("old states" if reached == first else f"block {reached:,} of {step.begins:,}"))
            if step.begins:
                _compact(database, name, progress)
            return _chain(name, before, step.begins, executor.latest.result.number), step.reference

    def _prune_beacon(
        self, database: LevelDatabase, store: NodeStore, retention: Retention, references: list[bytes], progress: Callable[[str], None]
    ) -> PrunedChain:
        parameters, before = self._genesis.parameters, beacon_begins(store.read)
        for batch in prune_records(store, parameters, choose_beginning(store, parameters, retention, references)):
            database.write_batch(batch, sync=False)
            progress(f"beacon: deleting block {read_height(store.read, records.PRUNED_KEY):,} of {beacon_begins(store.read):,}")
        begins, state = beacon_begins(store.read), final_state(store, parameters)
        if begins:
            _compact(database, "beacon", progress)
        return _chain("beacon", before, begins, 0 if state is None else state.height)


def is_database(path: Path) -> bool:
    """Return whether `path` is a LevelDB folder. Opening any other path would create one."""
    return (path / "CURRENT").is_file()


def has_data(folder: Path) -> bool:
    """Return whether a node's data folder has the node's own store."""
    return is_database(folder / STORE)


def _chain(name: str, before: int, begins: int, head: int) -> PrunedChain:
    return PrunedChain(name, max(1, begins) - max(1, before), begins, head)


def _compact(database: LevelDatabase, name: str, progress: Callable[[str], None]) -> None:
    """Return the space of deleted keys to the disk, also of those that an interrupted run deleted."""
    progress(f"{name}: compacting")
    database.reclaim()
    database.await_reclaim()
    database.write_batch([], sync=True)  # raises if the compaction failed


def _files(*folders: Path) -> dict[tuple[int, int], int]:
    """Return the size of each file below the folders, by device and inode."""
    found = (path.stat() for folder in folders for path in folder.rglob("*") if path.is_file())
    return {(one.st_dev, one.st_ino): one.st_size for one in found}
