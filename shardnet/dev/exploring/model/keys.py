"""Decides when two states of a shard count as one.

A key always has the state root (or the digest of `merging`), the height and the timestamp. Contracts can see nothing else. Steps and checks
can also read logs and blocks, so a key gets those parts once one of them has done so.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from hashlib import blake2b

import msgspec

from primitives.headers import ShardHeader
from shard.executor.store.schema import StoredTransaction


@dataclass(slots=True)
class Observed:
    """The parts of a shard's past that steps and checks have read. They only grow."""

    emitters: set[bytes] = field(default_factory=set)
    """The contracts whose logs were read."""
    has_head: bool = False
    """Whether the contents of the latest block were read."""
    has_history: bool = False
    """Whether an earlier block, receipt or state was read. Then orders merge only if they give this shard the same blocks."""

    @property
    def size(self) -> int:
        return len(self.emitters) + self.has_head + self.has_history

    def logs_after(self, digest: bytes, header: ShardHeader, transactions: Iterable[StoredTransaction]) -> bytes:
        """Return the digest of all observed logs after a block, with their positions. `digest` is that before the block."""
        logs = [
            (header.number, header.timestamp, transaction.hash, index, log)
            for transaction in transactions
            for index, log in enumerate(transaction.logs)
            if log.address in self.emitters
        ]
        return blake2b(digest + msgspec.msgpack.encode(logs), digest_size=32).digest() if logs else digest

    def key(self, state: object, head: ShardHeader, head_hash: bytes, logs_digest: bytes) -> tuple[object, ...]:
        """Return a shard's key. `state` is the state root or what stands for it, and includes any edits after `head`."""
        contents = (head.transactions_root, head.receipts_root) if self.has_head else None
        history = head_hash if self.has_history else None
        return state, head.number, head.timestamp, logs_digest, contents, history
