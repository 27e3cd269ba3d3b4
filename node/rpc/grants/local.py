"""The faucet's access to a shard that this node runs."""

from __future__ import annotations

from contextlib import suppress
from functools import partial

import trio

from node.backend.interface import ShardBackend
from node.executors.requests.calls import Call, PendingCode
from node.executors.requests.reads import Account, Code, Header, TransactionAt
from node.rpc.errors import outcome_error, require_block
from node.rpc.grants.access import Fate, LostTrackError, Transfer, Waiting
from node.rpc.limits import ITEMS_PER_TURN
from primitives.dev_accounts import GRANT_WEI
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, QueryReason, Unavailable
from primitives.headers import ShardHeader
from shard.pool import DropReason
from shard.transactions import read_transaction
from shard.views import CallRequest, big, small


class LocalShard:
    """A `node.rpc.grants.access.FaucetShard` that reads this node's own blocks and pool."""

    is_remote = False

    def __init__(self, shard: ShardBackend, payer: bytes) -> None:
        self._shard = shard
        self._payer = payer

    def height(self) -> int:
        return self._shard.heads().latest.number

    def base_fee(self) -> int:
        return self._shard.heads().next_base_fee

    def is_head_older(self, age_ms: int) -> bool:
        return self._shard.head_age_ms() > age_ms

    def is_uncontested(self, transfer: Transfer) -> bool:
        return self._shard.is_uncontested(transfer.hash)

    async def latest_header(self) -> ShardHeader:
        return ShardHeader.decode(require_block(await self._shard.request(Header(self.height()))))

    async def balance(self) -> int:
        account = await self._shard.request(Account("latest", self._payer))
        return 0 if account is None else small(account.balance)

    async def pending_nonce(self) -> int:
        return await self._shard.pending_nonce(self._payer)

    async def waiting(self) -> list[Waiting]:
        pooled = self._shard.pool_content(self._payer).pending.get(self._payer, {})
        found = []
        for i, nonce in enumerate(sorted(pooled)):
            if i % ITEMS_PER_TURN == ITEMS_PER_TURN - 1:
                await trio.lowlevel.checkpoint()
            transaction = read_transaction(pooled[nonce].raw)
            found.append(Waiting(transaction.nonce, transaction.value, transaction.max_fee_per_gas, transaction.max_priority_fee_per_gas))
        return found

    async def has_code(self, address: bytes) -> bool:
        return bool(await self._shard.request(Code("latest", address)))

    async def will_have_code(self, address: bytes) -> bool:
        """Return whether a pooled transaction deploys a contract at `address`. Return False if the executor is too busy to tell."""
        if (block := self._shard.next_block()).transactions:
            with suppress(Interrupted, Unavailable):
                return bool(await self._shard.request(PendingCode(block, address)))
        return False

    async def simulate(self, recipient: bytes, gas: int, tip: int) -> str | None:
        request = CallRequest(self._payer, recipient, gas, big(self.base_fee() + tip), big(GRANT_WEI), b"")
        try:
            outcome = await self._shard.request(Call("latest", request, self._shard.next_block(self._payer)))
        except InvalidTransaction:
            return None
        return None if outcome.success else outcome_error(outcome).message

    async def submit(self, raw: bytes) -> None:
        await self._shard.submit(raw)

    async def is_pooled(self, transfer: Transfer) -> bool:
        return await self._shard.pooled_transaction(transfer.hash) is not None

    async def is_pending(self, transfer: Transfer) -> bool:
        if not transfer.is_forwarded:
            return await self.is_pooled(transfer)
        return not await self._is_used(transfer.nonce)  # This node's pool may be younger than the transfer.

    async def drop_reason(self, transfer: Transfer) -> DropReason | None:
        dropped = self._shard.dropped_transaction(transfer.hash)
        return None if dropped is None else dropped.reason

    async def has_failed(self, transfer: Transfer) -> bool:
        """Return whether a block includes a transfer as a failure."""
        receipt = await self._shard.receipt(transfer.hash)
        return receipt is not None and not receipt.status

    async def fate(self, transfer: Transfer, *, is_polling: bool = False) -> Fate:
        return await self._shard.rollbacks.read(partial(self._fate, transfer))

    async def _is_used(self, nonce: int) -> bool:
        account = await self._shard.request(Account("latest", self._payer))
        return account is not None and account.nonce > nonce

    async def _fate(self, transfer: Transfer) -> Fate:
        if self.height() < transfer.height:
            if transfer.is_forwarded:  # This node has joined the shard since, and is catching up.
                return Fate.OPEN
            raise LostTrackError  # The chain was rewound, and may never reach this nonce again.
        # In the other order, a block between the two reads would make a mined transfer look lost.
        if not await self._is_used(transfer.nonce):
            return Fate.OPEN
        if (receipt := await self._shard.receipt(transfer.hash)) is not None:
            return Fate.PAID if receipt.status else Fate.FAILED
        try:
            await self._shard.request(TransactionAt(transfer.height + 1, 0))
        except InvalidQuery as error:
            if error.reason is QueryReason.HISTORY_BEGINS:  # A state sync has skipped blocks that may have the receipt.
                return Fate.UNRECORDED
            raise
        return Fate.LOST
