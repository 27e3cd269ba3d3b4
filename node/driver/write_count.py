"""Notices that the node's store was replaced by an older copy, or is gone (docs/contributing/decisions/recovery.md).

The store counts its synced writes, and a record beside its folder repeats the count. A store that is behind the record has lost votes.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from node.core.records import INCARNATION_KEY, WRITE_COUNT_KEY
from node.core.sync.vote_recovery import EMPTY_START_KEY, KNOWN_LOSS
from node.hosting.names import STORE_RECORD
from primitives.types import Root
from shard.database import Item, LevelDatabase
from shard.database.level import TABLE_BLOCK_BYTES
from shard.database.record_file import RecordFile, read_record


def recorded_writes(store: Path, genesis_root: Root) -> tuple[int, int]:
    """Return the recorded numbers of reverts and of synced writes. Both are 0 if the record is missing, damaged or of another network."""
    return read_record(store.with_name(STORE_RECORD), genesis_root) or (0, 0)


class CountingDatabase(LevelDatabase):
    """The database of the node's store, which counts its synced writes.

    A revert to a snapshot lowers the count, but every release counts reverts in the store. So the pair (reverts, writes) only grows.
    """

    def __init__(
        self, path: Path, remedy: str, genesis_root: Root, block_bytes: int = TABLE_BLOCK_BYTES, *, is_pruned: bool = True
    ) -> None:
        self._recorded = recorded_writes(path, genesis_root)
        self._record = RecordFile(path.with_name(STORE_RECORD), genesis_root)
        super().__init__(path, remedy, block_bytes=block_bytes, has_large_tables=not is_pruned)

    def reopen(self) -> None:
        super().reopen()
        try:
            self._reverts = int.from_bytes(self.get(INCARNATION_KEY) or b"", "big")
            self._writes = int.from_bytes(self.get(WRITE_COUNT_KEY) or b"", "big")
        except BaseException:
            self.close()
            raise
        self.is_behind = (self._reverts, self._writes) < self._recorded
        """True if the store has lost synced writes, until the core has stored that fact."""

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        batch = list(items)
        # The record is the only evidence of a loss until the core's own mark is on disk.
        if not sync or (self.is_behind and (EMPTY_START_KEY, KNOWN_LOSS) not in batch):
            super().write_batch(batch, sync)
            return
        # The count continues from the record, so that every earlier copy stays behind it.
        writes = max(self._writes, self._recorded[1]) + 1
        super().write_batch([*batch, (WRITE_COUNT_KEY, writes.to_bytes(8, "big"))], sync)
        self._writes = writes
        self._recorded = self._reverts, writes
        self.is_behind = False
        self._record.write(*self._recorded)

    def close(self) -> None:
        super().close()
        self._record.close()
