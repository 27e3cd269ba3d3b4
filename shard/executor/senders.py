"""Who sent the transactions of a block: told by the node, which has recovered it before, or recovered here."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property

from shard.transactions import Transaction, recover_sender

SENDERS_MAX = 65_536
"""Senders remembered, as many as a pool holds transactions; those told first are forgotten first. About 200 bytes each."""
RECOVERY_THREADS = 2
RECOVERY_THREADS_FROM_TRANSACTIONS = 16
"""Below this many, threads cost more than they gain."""


class SenderCache:
    """Learns in one thread and is asked in another."""

    def __init__(self) -> None:
        self._known: dict[bytes, bytes] = {}
        self._recovered = 0

    def learn(self, senders: Iterable[tuple[bytes, bytes]]) -> None:
        """Remembers senders by transaction hash. They must come from the node's own recovery: they are not checked again."""
        known = self._known
        known.update(senders)
        while len(known) > SENDERS_MAX:
            del known[next(iter(known))]

    def of(self, transactions: Sequence[Transaction]) -> list[bytes]:
        """Returns the sender of each transaction.

        Raises:
            InvalidTransaction: BAD_SIGNATURE.
        """
        found = [self._known.get(transaction.hash) for transaction in transactions]
        missing = [transaction for transaction, sender in zip(transactions, found, strict=True) if sender is None]
        recovered = iter(self._recover(missing))
        return [next(recovered) if sender is None else sender for sender in found]

    def take_recovered(self) -> int:
        """Returns how many senders were recovered since the last call."""
        count, self._recovered = self._recovered, 0
        return count

    def close(self) -> None:
        """Ends the threads."""
        if "_threads" in self.__dict__:
            self._threads.shutdown()

    @cached_property
    def _threads(self) -> ThreadPoolExecutor:
        return ThreadPoolExecutor(RECOVERY_THREADS, "recover")

    def _recover(self, transactions: Sequence[Transaction]) -> list[bytes]:
        self._recovered += len(transactions)
        if len(transactions) < RECOVERY_THREADS_FROM_TRANSACTIONS:
            return _recover_all(transactions)
        size = -(-len(transactions) // RECOVERY_THREADS)
        parts = [transactions[start : start + size] for start in range(0, len(transactions), size)]
        return [sender for part in self._threads.map(_recover_all, parts) for sender in part]


def _recover_all(transactions: Sequence[Transaction]) -> list[bytes]:
    return [bytes(recover_sender(transaction)) for transaction in transactions]
