"""Caches what reads derive from a whole block, so that a read of one transaction does not pay for all the others.

A summary is keyed by its block's hash, so a rollback cannot make it wrong. Callers check that the block is canonical and not pruned.
"""

from __future__ import annotations

import threading
from bisect import bisect_left
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterator
from itertools import accumulate, islice
from typing import Any, NamedTuple, Protocol, TypeVar

import msgspec

from primitives.dev_accounts import JOB_RUNNER
from shard.executor.store.schema import StoredBlock, StoredOutgoing, StoredTransaction
from shard.views import small

SUMMARIES_BYTES_MAX = 16 * 1024 * 1024
"""Memory for the summaries of one shard's blocks."""
SHORT_LIST_MAX = 16
"""A record with at most this many transactions or outgoing receipts is quick to decode, and so is not cached."""
# Upper bounds of what Python allocates, in bytes.
_ENTRY_BYTES = 512
_RECORD_BYTES = 1024
_DESTINATION_BYTES = 256
_TIP_BYTES = 128
_OUTGOING_BYTES = 768

Summary = TypeVar("Summary")


class Records(Protocol):
    """The stored records that summaries are made of."""

    def block(self, block_hash: bytes) -> StoredBlock | None: ...

    def transactions(self, block_hash: bytes) -> Iterator[StoredTransaction]: ...

    def block_outgoing(self, block_hash: bytes) -> tuple[StoredOutgoing, ...]: ...


class Tips(NamedTuple):
    """The tips that a block's signed transactions have paid, in wei per gas."""

    tips: tuple[int, ...] = ()
    """The distinct tips, ascending."""
    gas: tuple[int, ...] = ()
    """For each of those tips, the gas of all transactions that paid at most that much."""
    has_tips: bool = False
    """False if the block has only deliveries and the transactions that run adapter jobs."""

    def at(self, percentile: float) -> int:
        """Return the tip at a gas-weighted percentile, or 0 for a block without signed transactions."""
        if not self.tips:
            return 0
        return self.tips[min(bisect_left(self.gas, self.gas[-1] * percentile / 100), len(self.tips) - 1)]


class Outgoing(NamedTuple):
    """The cross-shard receipts that a block sent, in order."""

    receipts: tuple[StoredOutgoing, ...]
    by_transaction: dict[bytes, list[StoredOutgoing]]


class BlockSummaries:
    """Reads the summaries of blocks through a cache that evicts the least recently used. Any thread may use it."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._lock = threading.Lock()
        self._entries = OrderedDict[tuple[type, bytes], tuple[Any, int]]()
        """Each summary and its size, by its type and its block's hash."""
        self._size_bytes = 0
        self._replacements = 0
        self._evictions = 0

    def brief(self, block_hash: bytes) -> StoredBlock | None:
        """Return a block's record, or None if the block is unknown. The record may lack `transaction_hashes` and `senders`."""

        def read() -> tuple[StoredBlock | None, int | None]:
            block = self._records.block(block_hash)
            if block is None or len(block.result.transaction_hashes) + len(block.result.senders) <= SHORT_LIST_MAX:
                return block, None
            result = msgspec.structs.replace(block.result, transaction_hashes=(), senders={})
            size = _RECORD_BYTES + len(result.header) + len(result.summary) + len(block.sent) * _DESTINATION_BYTES
            return msgspec.structs.replace(block, result=result), size

        return self._cached((StoredBlock, block_hash), read)

    def tips(self, block: StoredBlock) -> Tips:
        """Return the tips that were paid in a block."""

        def read() -> tuple[Tips, int]:
            base_fee = small(block.result.base_fee)
            gas = Counter[int]()
            has_tips = False
            for sent in islice(self._records.transactions(block.result.hash), block.received, None):
                gas[small(sent.effective_gas_price) - base_fee] += sent.gas_used
                has_tips = has_tips or sent.sender != JOB_RUNNER
            tips = tuple(sorted(gas))
            return Tips(tips, tuple(accumulate(gas[tip] for tip in tips)), has_tips), len(tips) * _TIP_BYTES

        return self._cached((Tips, block.result.hash), read)

    def outgoing(self, block_hash: bytes) -> Outgoing:
        """Return the cross-shard receipts that a block sent."""

        def read() -> tuple[Outgoing, int | None]:
            found = Outgoing(self._records.block_outgoing(block_hash), {})
            for sent in found.receipts:
                found.by_transaction.setdefault(sent.transaction_hash, []).append(sent)
            size = sum(_OUTGOING_BYTES + len(sent.receipt) for sent in found.receipts)
            return found, size if len(found.receipts) > SHORT_LIST_MAX else None

        return self._cached((Outgoing, block_hash), read)

    def on_replaced(self, block_hash: bytes) -> None:
        """Drop a block's cached record. Call this after overwriting the stored one."""
        with self._lock:
            self._replacements += 1
            self._size_bytes -= self._entries.pop((StoredBlock, block_hash), (None, 0))[1]

    def take_evictions(self) -> int:
        """Return the number of summaries that were evicted since the previous call."""
        with self._lock:
            count = self._evictions
            self._evictions = 0
        return count

    def _cached(self, key: tuple[type, bytes], read: Callable[[], tuple[Summary, int | None]]) -> Summary:
        """Return a cached summary, or else `read` it. `read` also returns the summary's size, or None if it is not worth caching."""
        with self._lock:
            replacements = self._replacements
            if key in self._entries:
                self._entries.move_to_end(key)
                known: Summary = self._entries[key][0]
                return known
        summary, size = read()
        if size is not None:
            self._add(key, summary, _ENTRY_BYTES + size, replacements)
        return summary

    def _add(self, key: tuple[type, bytes], summary: object, size: int, replacements: int) -> None:
        with self._lock:
            # If a record was replaced during the read, the summary may be that of the old record.
            if replacements != self._replacements or key in self._entries:
                return
            self._entries[key] = summary, size
            self._size_bytes += size
            while self._size_bytes > SUMMARIES_BYTES_MAX:
                _, (_, evicted) = self._entries.popitem(last=False)
                self._size_bytes -= evicted
                self._evictions += 1
