"""Quick read requests from clients. For an unknown block, they either return None or raise InvalidQuery (UNKNOWN_BLOCK)."""

from __future__ import annotations

from node.executors.requests.base import BackendRead, ClientRead
from shard.placement.measure import ShardLoad
from shard.placement.record import RecordedPage
from shard.results import Leaving
from shard.views import (
    AccountView,
    BalancePage,
    Big,
    BlockOutline,
    BlockSelector,
    BlockView,
    LogView,
    OutgoingReceipt,
    ReceiptView,
    TransactionView,
)


class Load(ClientRead[ShardLoad], frozen=True):
    """Request for a report on the shard's load: gas used, transaction counts, the busiest contracts, and which contracts interact most."""


class RecordedLoad(ClientRead[RecordedPage], frozen=True):
    """Request for the per-block load measurements of up to `count` confirmed blocks, starting at height `first`."""

    first: int
    count: int


class LeavingStorage(ClientRead[tuple[Leaving, ...]], frozen=True):
    """Request for the addresses and storage roots of the contracts that are about to move to another shard."""


class Header(ClientRead[bytes | None], frozen=True):
    """Request for a block's RLP-encoded header."""

    selector: BlockSelector


class StoredHeights(ClientRead[tuple[int, ...]], frozen=True):
    """Request for up to `count` heights from `first` to the head, without those that `shardnet dev` has skipped."""

    first: int
    count: int


class Block(ClientRead[BlockView | None], frozen=True):
    """Request for a block with its transactions."""

    selector: BlockSelector


class Outline(ClientRead[BlockOutline | None], frozen=True):
    """Request for a block with the hashes of its transactions."""

    selector: BlockSelector


class BlockReceipts(ClientRead[tuple[ReceiptView, ...] | None], frozen=True):
    """Request for the receipts of all transactions in a block, in order."""

    selector: BlockSelector


class ReceiptsAt(ClientRead[tuple[ReceiptView, ...] | None], frozen=True):
    """Request for the receipts of a block's transactions at the indices [first, end)."""

    selector: BlockSelector
    first: int
    end: int


class BlockLogs(ClientRead[tuple[LogView, ...]], frozen=True):
    """Request for all logs of a locally executed block, canonical or not. The result is empty for an unknown block."""

    block_hash: bytes


class Transaction(BackendRead[TransactionView | None], frozen=True):
    """Request for a canonical transaction by hash."""

    transaction_hash: bytes


class TransactionAt(ClientRead[TransactionView | None], frozen=True):
    """Request for a transaction by its position in a block."""

    selector: BlockSelector
    index: int


class Receipt(BackendRead[ReceiptView | None], frozen=True):
    """Request for a canonical transaction's receipt. For a delivered cross-shard message, pass the message id as the hash."""

    transaction_hash: bytes


class Account(ClientRead[AccountView | None], frozen=True):
    """Request for an account at a block. A nonexistent account has nonce and balance 0."""

    selector: BlockSelector
    address: bytes


class Accounts(BackendRead[tuple[AccountView | None, ...]], frozen=True):
    """Request for many accounts. Results are in request order."""

    wanted: tuple[tuple[BlockSelector, bytes], ...]


class Code(ClientRead[bytes | None], frozen=True):
    """Request for an account's code, which is empty if it has none."""

    selector: BlockSelector
    address: bytes


class Storage(ClientRead[bytes | None], frozen=True):
    """Request for the 32-byte value of a storage slot."""

    selector: BlockSelector
    address: bytes
    slot: Big


class OutgoingById(BackendRead[OutgoingReceipt | None], frozen=True):
    """Request for a cross-shard receipt sent by a canonical block of this shard, by id."""

    receipt_id: bytes


class OutgoingOf(BackendRead[tuple[OutgoingReceipt, ...]], frozen=True):
    """Request for the cross-shard receipts that a canonical transaction sent, in order."""

    transaction_hash: bytes


class OutgoingIn(ClientRead[tuple[OutgoingReceipt, ...]], frozen=True):
    """Request for the cross-shard receipts that a canonical block sent, in order. The result is empty for an unknown block."""

    block_hash: bytes


class AccountsPage(ClientRead[BalancePage], frozen=True):
    """Request for the total balance of one page of the shard's accounts, for supply audits. May fail with InvalidQuery (UNKNOWN_BLOCK)."""

    height: int
    """Block height to read at. A tag such as `latest` is not allowed, because all pages of an audit must read the same block."""
    after: bytes | None
    """Pagination cursor: the `last` field of the previous page's result, or None for the first page."""
    count: int
