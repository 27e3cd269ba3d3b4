"""Sender recovery for a block's transactions, with a cache of the senders that the node has already recovered."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property

from shard.transactions import Transaction, recover_sender

SENDERS_MAX = 65_536
"""Capacity of the FIFO cache of transaction senders, at about 200 bytes per entry. It equals the transaction pool's default capacity."""
RECOVERY_THREADS = 2
RECOVERY_THREADS_FROM_TRANSACTIONS = 16
"""Minimum number of signatures for which senders are recovered in parallel threads. For fewer, threads do not pay off."""


class SenderCache:
    """Maps transaction hashes to senders, and recovers unknown senders from signatures. One thread may fill it while another reads."""

    def __init__(self) -> None:
        self._known: OrderedDict[bytes, bytes] = OrderedDict()
        self._recovered = 0

    def learn(self, senders: Iterable[tuple[bytes, bytes]]) -> None:
        """Cache (transaction hash, sender) pairs. They are not verified, so they must come from this node's own signature recovery."""
        known = self._known
        known.update(senders)
        while len(known) > SENDERS_MAX:
            known.popitem(last=False)

    def forget(self, transaction_hashes: Iterable[bytes]) -> None:
        """Evict the cached senders of finalized transactions, which will not be executed again."""
        for transaction_hash in transaction_hashes:
            self._known.pop(transaction_hash, None)

    def of(self, transactions: Sequence[Transaction]) -> list[bytes]:
        """Return the sender of each transaction. Raise `InvalidTransaction` (BAD_SIGNATURE) if one cannot be recovered."""
        found = [self._known.get(transaction.hash) for transaction in transactions]
        missing = [transaction for transaction, sender in zip(transactions, found, strict=True) if sender is None]
        recovered = iter(self._recover(missing))
        return [next(recovered) if sender is None else sender for sender in found]

    def take_recovered(self) -> int:
        """Return how many senders were recovered from signatures since the last call."""
        count = self._recovered
        self._recovered = 0
        return count

    def close(self) -> None:
        """Shut down the recovery threads, if they were started."""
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
