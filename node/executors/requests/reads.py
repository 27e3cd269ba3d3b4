"""Quick reads of clients. A read of one block returns None if the block is unknown.

Raises:
    InvalidQuery: UNKNOWN_BLOCK, which means the same as None.
"""

from __future__ import annotations

from node.executors.requests.base import BackendRead, ClientRead
from shard.placement.measure import ShardLoad
from shard.placement.record import RecordedPage
from shard.results import Leaving
from shard.views import AccountView, BalancePage, Big, BlockSelector, BlockView, LogView, OutgoingReceipt, ReceiptView, TransactionView


class Load(ClientRead[ShardLoad], frozen=True):
    """What final blocks say about load and affinity."""


class RecordedLoad(ClientRead[RecordedPage], frozen=True):
    """A page of what is recorded of the load of final blocks."""

    first: int
    count: int


class LeavingStorage(ClientRead[tuple[Leaving, ...]], frozen=True):
    """Contracts that are about to leave the shard."""


class Header(ClientRead[bytes | None], frozen=True):
    """RLP of a block's `primitives.headers.ShardHeader`."""

    selector: BlockSelector


class Block(ClientRead[BlockView | None], frozen=True):
    """A block with its transactions."""

    selector: BlockSelector


class BlockReceipts(ClientRead[tuple[ReceiptView, ...] | None], frozen=True):
    """The receipt of each transaction in a block, in order."""

    selector: BlockSelector


class BlockLogs(ClientRead[tuple[LogView, ...]], frozen=True):
    """Every log of a block executed here, canonical or not. An unknown block has none."""

    block_hash: bytes


class Transaction(BackendRead[TransactionView | None], frozen=True):
    """A canonical transaction."""

    transaction_hash: bytes


class TransactionAt(ClientRead[TransactionView | None], frozen=True):
    """A transaction by its position in a block."""

    selector: BlockSelector
    index: int


class Receipt(BackendRead[ReceiptView | None], frozen=True):
    """The receipt of a canonical transaction. A delivered cross-shard receipt has its id as transaction hash."""

    transaction_hash: bytes


class Account(ClientRead[AccountView | None], frozen=True):
    """An account. One that does not exist has nonce and balance 0."""

    selector: BlockSelector
    address: bytes


class Accounts(BackendRead[tuple[AccountView | None, ...]], frozen=True):
    """Many accounts, in the order asked."""

    wanted: tuple[tuple[BlockSelector, bytes], ...]
    """Block and address of each."""


class Code(ClientRead[bytes | None], frozen=True):
    """The code of an account. An account without code has empty code."""

    selector: BlockSelector
    address: bytes


class Storage(ClientRead[bytes | None], frozen=True):
    """The 32 bytes of a storage slot."""

    selector: BlockSelector
    address: bytes
    slot: Big


class OutgoingById(BackendRead[OutgoingReceipt | None], frozen=True):
    """A cross-shard receipt that a canonical block of this shard sent."""

    receipt_id: bytes


class OutgoingOf(BackendRead[tuple[OutgoingReceipt, ...]], frozen=True):
    """Cross-shard receipts that a canonical transaction sent, in order."""

    transaction_hash: bytes


class OutgoingIn(ClientRead[tuple[OutgoingReceipt, ...]], frozen=True):
    """Cross-shard receipts that a canonical block sent, in order. An unknown block has none."""

    block_hash: bytes


class AccountsPage(ClientRead[BalancePage], frozen=True):
    """The balances of a page of accounts, summed. See `Auditor.page`.

    Raises:
        InvalidQuery: UNKNOWN_BLOCK.
    """

    height: int
    """The same for all pages, so never a tag."""
    after: bytes | None
    """`last` of the page before. None: this is the first page."""
    count: int
