"""Keeps the senders that admission has recovered, so that the executor need not recover them again for another node's block."""

from __future__ import annotations

from collections.abc import Iterable

from node.core.context import Context
from node.core.effects import Observe

SENDERS_WAITING_MAX = 65_536
"""Maximum number of senders that wait for a shard's next execution. Any more are dropped, and the executor recovers them again."""


class KnownSenders:
    """The senders that a shard's executor does not know yet. They go along with the next block, which saves a request of their own."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._waiting: dict[bytes, bytes] = {}

    def add(self, transaction_hash: bytes, sender: bytes) -> None:
        """Note the verified sender of a pooled transaction."""
        if self._context.runs_all_validators:
            return
        if len(self._waiting) < SENDERS_WAITING_MAX:
            self._waiting[transaction_hash] = sender
        else:
            self._context.emit(Observe("limit_hits", {"limit": "senders_waiting_max"}))

    def forget(self, transaction_hashes: Iterable[bytes]) -> None:
        """Drop the senders of finalized transactions."""
        if self._waiting:
            for transaction_hash in transaction_hashes:
                self._waiting.pop(transaction_hash, None)

    def take(self) -> tuple[tuple[bytes, bytes], ...]:
        """Remove and return all (transaction hash, sender) pairs."""
        senders = tuple(self._waiting.items())
        self._waiting = {}
        return senders
