"""Serves a shard of the model to the JSON-RPC handlers."""

from __future__ import annotations

from typing import Any, Protocol, cast

from msgspec import structs

from node.admission.impersonated import Impersonated
from node.backend.values import BlockRef, Heads, PoolCounts
from node.executors.requests import calls, reads
from node.executors.requests.base import Request, Result
from primitives.errors import InvalidTransaction, TransactionReason
from shard.transactions import recover_sender
from shard.views import AccountView, NextBlock, ReceiptView, TransactionView, small
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.requests import note_simulation
from shardnet.dev.exploring.model.reads import ReadWatch
from shardnet.dev.exploring.model.shard import Content, ModelShard

_WAITING = {TransactionReason.NONCE_TOO_HIGH: "its nonce is too high", TransactionReason.FEE_BELOW_BASE: "its fee is below the base fee"}


class Network(Protocol):
    """The part of `ModelNetwork` that a shard's backend needs."""

    impersonated: Impersonated

    def next_timestamp(self, shard: int) -> int: ...

    async def append(self, shard: int, content: Content) -> object: ...


class ShardBackend:
    """The part of `node.backend.interface.ShardBackend` that the methods for steps and checks use. It mines each transaction at once."""

    def __init__(self, network: Network, shard: ModelShard) -> None:
        self._network = network
        self._shard = shard
        self.watch = ReadWatch(shard)
        self._fee_history: dict[object, Any] = {}
        self._latest_estimate: tuple[object, Any] = (None, None)

    def heads(self) -> Heads:
        head = self._shard.version.head.result
        latest = BlockRef(head.number, head.hash)
        return Heads(latest, latest, latest, small(head.base_fee), small(head.next_base_fee))

    def next_block(self, sender: bytes | None = None, nonce: int | None = None) -> NextBlock:
        parent = self._shard.version.head.result.hash
        timestamp = self._network.next_timestamp(self._shard.origin.number)
        return structs.replace(self._shard.origin.next_block, parent=parent, timestamp=timestamp, earliest_timestamp=timestamp)

    async def request(self, request: Request[Result]) -> Result:
        if isinstance(request, calls.FeeHistory):
            return cast(Result, await self._real_fee_history(request))
        if isinstance(request, calls.TraceTransaction):
            await self.transaction(request.transaction_hash)
        else:
            self.watch.note(request)
        if isinstance(request, calls.Call | calls.EstimateGas) and self._shard.ledger is not None:
            balance = self._shard.accounts().get_balance(request.request.sender)
            note_simulation(self._shard.ledger, request.request, balance, self._shard.version.header.gas_limit)
        if isinstance(request, calls.TraceCall):
            if self._shard.ledger is not None:
                self._shard.ledger.forgetting.remember_all("a step or check traces a call, as `deploy` does if a constructor reverts")
            # The model does not see what a traced contract reads, so the call also runs without a tracer.
            await self._shard.read(calls.Call(request.selector, request.request, request.next_block))
        if isinstance(request, calls.EstimateGas):
            return cast(Result, await self._estimate(request))
        return await self._shard.read(request)

    async def transaction(self, hash: bytes) -> TransactionView | None:
        found = await self._shard.read(reads.Transaction(hash))
        self.watch.note_transaction(None if found is None else found.block_number)
        return found

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        found = await self._shard.read(reads.Receipt(hash))
        self.watch.note_transaction(None if found is None else found.transaction.block_number)
        return found

    async def pooled_transaction(self, hash: bytes) -> None:
        return None

    def pool_counts(self) -> PoolCounts:
        return PoolCounts(pending=0, queued=0)

    async def pending_nonce(self, address: bytes) -> int:
        return (await self._account(address)).nonce

    async def submit(self, raw: bytes) -> bytes:
        """Mine a transaction, and return its hash. Raise InvalidTransaction if `dev` would reject it."""
        transaction = self._shard.runner.decode(raw)
        sender = recover_sender(transaction)
        if transaction.is_impersonated and not self._network.impersonated.may_send(sender, transaction.hash):
            raise InvalidTransaction(TransactionReason.BAD_SIGNATURE, f"invalid sender: 0x{sender.hex()} is not impersonated")
        if not transaction.is_impersonated and (await self._account(sender)).has_contract_code:
            raise Unsupported("a step signs a transaction for an account that has code")
        if self._shard.ledger is not None:
            spare = self._shard.accounts().get_balance(sender) - transaction.cost
            self._shard.ledger.forgetting.note_spare((self._shard.origin.number, sender), spare)
        try:
            await self._network.append(self._shard.origin.number, (transaction, sender))
        except InvalidTransaction as error:
            if error.reason in _WAITING:
                raise Unsupported(f"a step sends a transaction that would wait in the pool, since {_WAITING[error.reason]}") from error
            raise
        return transaction.hash

    async def _estimate(self, request: calls.EstimateGas) -> Any:
        """Estimate gas. The search often does so to predict whether a step reverts, and the step then repeats the request."""
        ledger = self._shard.ledger
        inputs = (self._shard.version, request, ledger is not None and ledger.is_scheduling)
        if inputs != self._latest_estimate[0]:
            self._latest_estimate = (inputs, await self._shard.read(request))
        return self._latest_estimate[1]

    async def _account(self, address: bytes) -> AccountView:
        account = await self._shard.read(reads.Account("latest", address))
        assert account is not None, "the latest block exists"
        return account

    async def _real_fee_history(self, request: calls.FeeHistory) -> Any:
        """Return the fees of the last real blocks. Only the suggested tip reads them, which so stays constant."""
        if request.percentiles not in self._fee_history:
            height = self._shard.origin.height
            real = calls.FeeHistory(min(request.count, height + 1), height, request.percentiles)
            self._fee_history[request.percentiles] = await self._shard.read(real)
        return self._fee_history[request.percentiles]
