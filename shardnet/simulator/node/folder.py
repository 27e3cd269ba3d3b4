"""The data folder of a simulated node."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from random import Random

from shardnet.simulator.executors import Disk
from shardnet.simulator.storage import CrashingDatabase, SimulatedStore


class Folder:
    """The databases of one node, which outlast a restart. A script may replace them while the node is stopped."""

    def __init__(self, new_disk: Callable[[int], Disk], shards: Iterable[int]) -> None:
        self.new_disk = new_disk
        """Function that returns an empty disk for a shard."""
        self.store = SimulatedStore()
        self.disks: dict[int, Disk] = {shard: new_disk(shard) for shard in shards}
        self.downloads: dict[int, Disk] = {}
        """The disks that receive a newer state while the shard's own disk is still in use."""
        self.has_lost_votes = False
        """True while the store has fewer synced writes than the daemon's record beside it would show."""
        self.free_bytes: int | None = None

    def crash(self, rng: Random) -> None:
        """Lose a random suffix of each database's unsynced writes."""
        databases: list[Disk | CrashingDatabase] = [self.store.database, *self.disks.values(), *self.downloads.values()]
        for database in databases:
            database.crash(rng.randint(0, database.unsynced))
