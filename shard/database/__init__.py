"""The ordered key-value store that holds a shard's state and blocks.

`Database` is the interface. `LevelDatabase` implements it on disk, and `MemoryDatabase` in memory.
Batches are atomic and reach the disk in order. One thread writes, and any thread may read.
"""

from shard.database.interface import Database, Item
from shard.database.level import LevelDatabase
from shard.database.memory import MemoryDatabase

__all__ = ["Database", "Item", "LevelDatabase", "MemoryDatabase"]
