"""Tags trie nodes with a block height, so that pruning knows which ones to keep (docs/contributing/decisions/storage.md).

The tag is called a stamp. It is at least the height of the highest block that wrote the node. Contract code is stamped too.
To preserve all states from height H onwards, pruning keeps the state at H and every node with a stamp above H.
"""

from __future__ import annotations

from collections.abc import Iterable

from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT
from shard.database import Database, Item
from shard.database.interface import prefix_end
from shard.executor.store import schema

STAMP_BYTES = 8


def stamp_of(value: bytes | None) -> int:
    """Decode a pruning stamp (a block height) from the first bytes of a database value. Return 0 if `value` is None."""
    return int.from_bytes((value or b"")[:STAMP_BYTES], "big")


def encode_stamp(height: int) -> bytes:
    """Encode a pruning stamp (a block height), so that byte order equals numeric order."""
    return height.to_bytes(STAMP_BYTES, "big")


class Stamps:
    """Prepares writes of trie nodes and code, tagged with a block height for pruning. Only the writer thread may use it."""

    def __init__(self, database: Database) -> None:
        self._database = database
        record = database.get(schema.STAMPS_KEY)
        self.is_on = record is not None
        self.highest = 0
        """Height of the highest block ever executed here. It is tracked only while stamps are on."""
        self.unstamped = 0
        """Blocks up to this height may have written nodes without stamps."""
        if record is not None:
            self.highest = max(stamp_of(record), self._highest_stored())
            # A release without pruning may have executed blocks since the record was written.
            self.unstamped = stamp_of(record[STAMP_BYTES:]) if self.highest == stamp_of(record) else self.highest

    def _highest_stored(self) -> int:
        newest = (next(iter(self._database.iterate(table, prefix_end(table), reverse=True)), None) for table in (b"N", b"W"))
        return max((stamp_of(entry[0][1:]) for entry in newest if entry is not None), default=0)

    def switch_on(self) -> None:
        """Permanently enable tagging each written trie node and contract code with a block height. Pruning needs these tags."""
        if not self.is_on:
            highest = self._highest_stored()
            self.is_on = True
            self.highest = highest
            self.set_unstamped(self.highest)

    def set_unstamped(self, height: int) -> None:
        self.unstamped = height
        self._database.write_batch([self._record()], sync=False)

    def _record(self) -> Item:
        return schema.STAMPS_KEY, encode_stamp(self.highest) + encode_stamp(self.unstamped)

    @property
    def now(self) -> int:
        """The block height to record for newly written trie nodes, so that pruning knows their age."""
        return self.highest + 1  # The next block may already be running.

    def items(self, state: Iterable[tuple[bytes, bytes]], height: int = 0) -> list[Item]:
        """Return the database writes that store trie nodes and code. If pruning is on, they also record each entry's age."""
        items: list[Item] = [(schema.STATE_TABLE + key, data) for key, data in state]
        if self.is_on:
            self.highest = max(self.highest, height)
            stamp = encode_stamp(self.now)
            items += [(schema.STAMP_TABLE + key[1:], stamp) for key, _ in items]
            items.append(self._record())
        return items

    def renew(self, hashes: Iterable[bytes], storage_root: bytes | None = None) -> None:
        """Protect trie nodes and code from pruning, by marking their hashes as used at the current height.

        Pass `storage_root` to also protect a whole storage trie, such as one downloaded for a contract that is moving to this shard.
        """
        if self.is_on:
            stamp = encode_stamp(self.now)
            items: list[Item] = [(schema.STAMP_TABLE + key, stamp) for key in hashes]
            if storage_root is not None:
                items.append((schema.WHOLE_TABLE + storage_root, stamp))
            self._database.write_batch(items, sync=False)


def is_whole(database: Database, storage_root: bytes, code_hash: bytes) -> bool:
    """Return whether a contract's code and whole storage are stored, so that it can run on this node."""
    has_code = code_hash == EMPTY_CODE_HASH or database.get(schema.STATE_TABLE + code_hash) is not None
    return has_code and (storage_root == EMPTY_TRIE_ROOT or database.get(schema.WHOLE_TABLE + storage_root) is not None)


def claim(database: Database, stamps: Stamps, storage_root: bytes, code_hash: bytes) -> bool:
    """Return whether all of a contract's code and storage are in the database. If so, protect them from pruning."""
    is_found = is_whole(database, storage_root, code_hash)
    if is_found:
        stamps.renew(() if code_hash == EMPTY_CODE_HASH else (code_hash,), None if storage_root == EMPTY_TRIE_ROOT else storage_root)
    return is_found
