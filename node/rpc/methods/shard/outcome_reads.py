"""Reads the transactions and messages of an outcome from any shard, locally or from a peer. It keeps "not there" apart from "unknown"."""

from __future__ import annotations

import struct
from typing import NamedTuple

import msgspec

from node.backend.turns import charge
from node.executors.requests.reads import Receipt
from node.rpc.context import Context
from node.rpc.errors import RpcError, Unhosted
from node.rpc.history import for_client, has_pruned_history
from node.rpc.params.forms import data
from node.rpc.remote_shards import ASK, SEARCH, UNDECODABLE, request_remote
from primitives.api.forms import Data, Result
from primitives.errors import InvalidQuery
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt
from primitives.rules import RECEIPT_TYPES
from shard.system import receipt_of_log
from shard.views import Log, OutgoingReceipt, ReceiptView, big, small

_NUMBER_END = 2**63
_WEI_BYTES_MAX = 32


class Mined(NamedTuple):
    """A transaction or delivery in a block, and the messages that it has sent."""

    shard: int
    receipt: ReceiptView
    sent: list[OutgoingReceipt]

    @property
    def is_delivery(self) -> bool:
        return self.receipt.transaction.raw[0] in RECEIPT_TYPES

    @property
    def cost(self) -> int:
        """The price of its gas, in wei."""
        return self.receipt.gas_used * small(self.receipt.effective_gas_price)


class Pending(NamedTuple):
    """A transaction in a shard's mempool."""

    shard: int
    sender: str


class Parent(NamedTuple):
    """The transaction or delivery that has sent a message."""

    shard: int
    hash: bytes


class _PeerMessage(msgspec.Struct):
    id: str
    source: str


class _PeerStatus(msgspec.Struct, rename="camel"):
    transaction_hash: Data
    receipts: list[_PeerMessage]


class _PeerTransaction(msgspec.Struct):
    sender: Data = msgspec.field(name="from")


class OutcomeReader:
    """The reads of one request. A shard whose peers have failed is not asked again."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._shard_count = context.backend.genesis.parameters.shard_count
        self.failures: dict[int, RpcError] = {}
        """The error of each shard that neither this node nor a peer could read."""
        self.log_bytes = 0
        """The size of the logs that have been read."""

    async def local(self, shard: int, hash: bytes) -> Mined | None:
        """Return a transaction or delivery from this node's own blocks, or None."""
        here = self._context.backend.shard(shard)
        receipt = None if here is None else await here.receipt(hash)
        return None if receipt is None else self._mined(shard, receipt)

    async def remote(self, shard: int, hash: bytes, *, searches: bool = True) -> Mined | None:
        """Return a transaction or delivery from a peer, or None. With `searches`, peers with a longer history are tried too."""
        remote = self._context.remote
        if not await self._asks_peers(shard) or remote is None:
            return None
        try:
            receipt = await request_remote(remote, shard, Receipt(hash), SEARCH if searches else ASK)
        except InvalidQuery:
            return None
        except RpcError as error:
            self._note_failure(shard, error)
            return None
        try:
            return None if receipt is None else self._mined(shard, _checked(receipt, hash))
        except (ValueError, IndexError, OverflowError, struct.error):
            self._note_failure(shard, Unhosted(f"a peer sent an invalid receipt for shard {shard}: use a node that hosts it"))
            return None

    async def find(self, hash: bytes) -> Mined | Pending | Parent | None:
        """Search all shards for a hash. Return the parent if it is the id of a message whose delivery was not found."""
        for shard in range(self._shard_count):
            if found := await self._find_here(shard, hash):
                return found
        for shard in range(self._shard_count):
            if found := await self._find_at_peers(shard, hash):
                return found
        return None

    async def parent(self, shard: int, id: bytes) -> Parent | None:
        """Return the parent of a message that `shard` has sent, or None if no reachable node knows the message."""
        return await self._local_parent(shard, id) or await self._remote_parent(shard, id)

    async def _find_here(self, shard: int, hash: bytes) -> Mined | Pending | Parent | None:
        here = self._context.backend.shard(shard)
        if here is None:
            return None
        if found := await self.local(shard, hash) or await self._local_parent(shard, hash):
            return found
        if (pooled := await here.pooled_transaction(hash)) is not None:
            return Pending(shard, data(pooled.sender))
        # It may have moved from the pool into a block between the two lookups.
        return await self.local(shard, hash)

    async def _find_at_peers(self, shard: int, hash: bytes) -> Mined | Pending | Parent | None:
        if found := await self.remote(shard, hash) or await self._remote_parent(shard, hash):
            return found
        transaction = await self._call(shard, "eth_getTransactionByHash", hash, _PeerTransaction)
        return None if transaction is None else await self.remote(shard, hash) or Pending(shard, transaction.sender)

    async def _local_parent(self, shard: int, id: bytes) -> Parent | None:
        here = self._context.backend.shard(shard)
        outgoing = None if here is None else await here.outgoing_receipt(id)
        return None if outgoing is None else Parent(shard, outgoing.transaction_hash)

    async def _remote_parent(self, shard: int, id: bytes) -> Parent | None:
        status = await self._call(shard, "shard_getCrossShardTransaction", id, _PeerStatus)
        if status is None or [each.id for each in status.receipts] != [data(id)] or len(status.transaction_hash) != len(data(id)):
            return None
        # The peer searches all of its shards.
        source = status.receipts[0].source
        return Parent(shard, bytes.fromhex(status.transaction_hash[2:])) if source == hex(shard) else None

    async def _call(self, shard: int, method: str, hash: bytes, kind: type[Result]) -> Result | None:
        """Return the fields `kind` of a peer's result for a hash, or None if there is none."""
        remote = self._context.remote
        if not await self._asks_peers(shard) or remote is None:
            return None
        try:
            (response,) = await remote.call(shard, method, [[data(hash)]])
        except Unhosted as error:
            response = error
        response = for_client(response)
        if isinstance(response, RpcError):
            self._note_failure(shard, response)
        try:
            return msgspec.json.decode(response, type=kind) if isinstance(response, msgspec.Raw) else None
        except UNDECODABLE:  # This includes null.
            return None

    async def _asks_peers(self, shard: int) -> bool:
        """Return whether peers may know more about a shard than this node, and have not failed yet."""
        backend = self._context.backend
        here = backend.shard(shard)
        if self._context.remote is None:
            if here is None:
                self._note_failure(shard, Unhosted(f"shard {shard} is not hosted by this node: use a node that hosts it"))
            return False
        return shard not in self.failures and (here is None or not backend.serves(shard) or await has_pruned_history(here))

    def _note_failure(self, shard: int, error: RpcError) -> None:
        self.failures.setdefault(shard, error)

    def _mined(self, shard: int, receipt: ReceiptView) -> Mined:
        """Decode a receipt's messages, and charge the client one call for the receipt."""
        charge(1)
        self.log_bytes += sum(len(log.data) for log in receipt.logs)
        transaction = receipt.transaction
        sent = []
        for log in receipt.logs:
            if (message := receipt_of_log(Log(log.address, log.topics, log.data), shard)) is None:
                continue
            if message.destination > self._shard_count:
                raise ValueError("the message goes to no chain")
            sent.append(as_outgoing(message, log.topics[1], transaction.block_number, transaction.block_hash, transaction.hash))
        return Mined(shard, receipt, sent)


def as_outgoing(message: CrossShardReceipt, id: bytes, block_number: int, block_hash: bytes, parent: bytes) -> OutgoingReceipt:
    """Return a message together with the block and the transaction that sent it."""
    return OutgoingReceipt(
        id=id,
        source=message.source,
        destination=message.destination,
        nonce=message.nonce,
        kind=message.kind,
        sender=message.sender,
        to=message.to,
        amount=big(message.amount),
        gas_limit=message.gas_limit,
        fee=big(message.fee),
        refund_to=message.refund_to,
        data=message.data,
        block_number=block_number,
        block_hash=block_hash,
        transaction_hash=parent,
    )


def _checked(receipt: ReceiptView, hash: bytes) -> ReceiptView:
    """Return a peer's receipt. Raise ValueError if it belongs to another transaction, or has an impossible number."""
    transaction = receipt.transaction
    numbers = (receipt.gas_used, receipt.status, transaction.block_number, transaction.timestamp)
    prices = (receipt.effective_gas_price, transaction.base_fee)
    if transaction.hash != hash or keccak256(transaction.raw) != hash:
        raise ValueError("the receipt belongs to another transaction")
    if not all(0 <= number < _NUMBER_END for number in numbers) or any(len(price) > _WEI_BYTES_MAX for price in prices):
        raise ValueError("a number is out of range")
    return receipt
