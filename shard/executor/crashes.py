"""Remembers which transactions crash the executor (docs/reference/protocol/shards.md#no-transaction-can-stop-a-chain)."""

from __future__ import annotations

from collections.abc import Callable

CRASHES_MAX = 2
"""A transaction is rejected once this many crashes have happened in it. A single one may have another cause, such as a lack of memory."""
SUSPECTS_MAX = 4096
"""Maximum number of transactions whose crashes are remembered. The oldest is forgotten first."""


class CrashRecord:
    """Counts crashes by transaction hash, and tracks the transaction that the block builder is executing."""

    def __init__(self) -> None:
        self.counts: dict[bytes, int] = {}
        self.running = b""
        """Hash of the transaction being executed, or empty bytes. After an exception, it names the transaction that raised it."""
        self.on_running: Callable[[bytes], None] | None = None
        """If set, receives each new value of `running`, so that it can outlive the process."""

    def set_running(self, transaction_hash: bytes) -> None:
        self.running = transaction_hash
        if self.on_running is not None:
            self.on_running(transaction_hash)

    def add(self, transaction_hash: bytes) -> None:
        """Count one crash against a transaction."""
        self.counts[transaction_hash] = self.counts.pop(transaction_hash, 0) + 1
        if len(self.counts) > SUSPECTS_MAX:
            del self.counts[next(iter(self.counts))]

    def is_guilty(self, transaction_hash: bytes) -> bool:
        return self.counts.get(transaction_hash, 0) >= CRASHES_MAX
