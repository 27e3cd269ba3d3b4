"""Searches an account's history, using the address index or a binary search over past states."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from primitives.headers import ShardHeader
from primitives.rules import RECEIPT_TYPES
from shard.engine.interface import AccountState, Meter
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import ShardReader, receipt_view
from shard.executor.queries.tracing import BlockTracer
from shard.executor.store.index import PARTY, occurrences
from shard.executor.store.schema import StoredBlock, StoredTransaction
from shard.transactions import read_transaction
from shard.views import ReceiptView, SearchPage


class AccountHistory:
    """Finds an account's transactions and its creator in one shard's canonical chain."""

    def __init__(self, executor: ShardExecutor, reader: ShardReader, tracing: BlockTracer) -> None:
        self._executor = executor
        self._reader = reader
        self._tracing = tracing

    def search(self, address: bytes, height: int, count: int, meter: Meter, *, before: bool) -> SearchPage:
        """Return a page of the transactions that involve `address`, in the blocks before or after `height`.

        With `before`, the newest transaction comes first, and otherwise the oldest. Blocks are never split, so a page may exceed `count`.

        Raises:
            InvalidQuery: HISTORY_BEGINS, if the page would start in blocks that this node does not have.
            Interrupted: raised by `meter`, which is called for every block.
        """
        store = self._executor.store
        latest = self._executor.latest.result.number
        first, last = (0, min(height - 1, latest)) if before else (height + 1, latest)
        if not before:
            self._reader.check_history(first)
        found: list[ReceiptView] = []
        for number, at in occurrences(store.database, PARTY, address, max(first, store.begins), last, reverse=before):
            meter()
            if len(found) >= count:
                return SearchPage(tuple(found), False)
            found += self._of(number, at[::-1] if before else at, address)
        if not found:
            self._reader.check_history(first)
        return SearchPage(tuple(found), first >= store.begins)

    def _of(self, number: int, at: Sequence[int], address: bytes) -> list[ReceiptView]:
        block = self._block(number)
        if block is None:
            return []
        read = ((i, self._executor.store.transaction(block.result.hash, i)) for i in at)
        return [receipt_view(block, i, transaction) for i, transaction in read if transaction and _is_party(transaction, address)]

    def sent_by(self, address: bytes, nonce: int, meter: Meter) -> bytes | None:
        """Return the hash of the transaction that `address` sent with `nonce`, or None if there is none."""
        block = self._first(address, lambda account: account.nonce > nonce, meter)
        if block is None:
            return None
        for transaction in self._involving(address, block):
            meter()
            is_sent = transaction.sender == address and transaction.raw[0] not in RECEIPT_TYPES
            if is_sent and read_transaction(transaction.raw).nonce == nonce:
                return transaction.hash
        # An EIP-7702 authorization used this nonce.
        return None

    def creator(self, address: bytes, meter: Meter) -> tuple[bytes, bytes] | None:
        """Return the (transaction hash, creator address) of a contract. Return None for a genesis contract or a non-contract.

        Raises:
            InvalidQuery: OVER_LIMIT, if the block that created the contract is too large to trace.
            Interrupted: raised by `meter`.
        """
        block = self._first(address, lambda account: account.has_contract_code, meter)
        if block is None:
            return None
        for transaction in self._involving(address, block):
            if transaction.status and transaction.contract_address == address:
                return transaction.hash, transaction.sender
        return self._tracing.inner_creation(block, address, meter)

    def _involving(self, address: bytes, block: StoredBlock) -> Iterator[StoredTransaction]:
        """Yield the transactions of a block that the address index lists for `address`."""
        store = self._executor.store
        for _, at in occurrences(store.database, PARTY, address, block.result.number, block.result.number):
            yield from (transaction for _, transaction in store.transactions_at(block.result.hash, at))

    def _first(self, address: bytes, holds: Callable[[AccountState], bool], meter: Meter) -> StoredBlock | None:
        """Return a block in which a condition on an account changed from false to true, found by binary search.

        Return None if the condition is false at the latest block, or was already true at genesis.
        """
        low = max(0, self._executor.store.begins - 1)
        high = self._executor.latest.result.number
        low += self._executor.store.canonical(low) is None  # A forked shard has no state before its first block.
        if not self._holds(high, address, holds):
            return None
        if self._holds(low, address, holds):
            self._reader.check_history(0)
            return None
        while high - low > 1:
            meter()
            middle = (low + high) // 2
            low, high = (low, middle) if self._holds(middle, address, holds) else (middle, high)
        return self._block(high)

    def _holds(self, number: int, address: bytes, holds: Callable[[AccountState], bool]) -> bool:
        block = self._block(number)
        return block is not None and holds(self._executor.engine.account(ShardHeader.decode(block.result.header).state_root, address))

    def _block(self, number: int) -> StoredBlock | None:
        block_hash = self._executor.store.canonical(number)
        return None if block_hash is None else self._executor.store.summaries.brief(block_hash)


def _is_party(transaction: StoredTransaction, address: bytes) -> bool:
    parties = (transaction.sender, transaction.to, transaction.contract_address)
    return address in parties or any(log.address == address for log in transaction.logs)
