"""Reads a shard's data on behalf of the JSON-RPC methods."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from functools import partial
from typing import Any, TypeVar

from msgspec.structs import replace

from consensus.beacon.state import BeaconState
from node.admission.head_cache import HeadCache, deciding_block
from node.admission.head_reads import read_at_head
from node.admission.rollback_gate import RollbackGate
from node.backend.pool_preview import PoolPreview, candidates_before, own_transactions
from node.backend.values import BlockRef, Heads, PoolCounts, PooledTransaction, PoolView
from node.core.chains.shard.chain import ShardChain
from node.executors.executor import Executor
from node.executors.requests.base import ClientRequest, Request, Result
from node.executors.requests.calls import Call, EstimateGas, Logs
from node.executors.requests.reads import Account, Accounts, OutgoingById, OutgoingOf, Receipt, Transaction
from primitives.blocks import ShardReference
from primitives.types import Address
from shard.pool import Dropped, PoolTransaction
from shard.results import BlockResult
from shard.views import AccountView, BlockSelector, NextBlock, OutgoingReceipt, ReceiptView, TransactionView, small

ACCOUNTS_PER_READ_MAX = 128
"""Maximum number of accounts read in one executor request. Larger reads are split, so that other clients are served in between."""
Submit = Callable[[int, Sequence[bytes]], Coroutine[Any, Any, list[bytes | Exception]]]
"""A function that submits raw transactions to a shard's pool and returns the hash or error of each."""
RequestT = TypeVar("RequestT", bound=Request[Any])


class ShardReads:
    """The daemon's implementation of `node.backend.interface.ShardBackend`.

    The executor may be one block ahead of `latest`, so lookups by hash hide results from that block. Otherwise a client could fetch a
    receipt, then read the state at `latest`, and not see the transaction's effects.
    """

    def __init__(
        self,
        chain: ShardChain,
        link: Executor,
        submit: Submit,
        wall_ms: Callable[[], int],
        gate: RollbackGate | None = None,
        cache: HeadCache | None = None,
    ) -> None:
        """Create the reader for one shard. `wall_ms` returns the node's Unix time in milliseconds, including any developer offset."""
        self._chain = chain
        self._link = link
        self._submit = submit
        self._wall_ms = wall_ms
        self._preview = PoolPreview()
        self._cache = cache or HeadCache()
        self.rollbacks = gate or RollbackGate()

    def follow(self, chain: ShardChain) -> None:
        """Switch to a new chain object, after a snapshot revert has replaced the old one."""
        self._chain = chain
        self._preview = PoolPreview()
        self._cache.clear()

    def heads(self) -> Heads:
        head = self._chain.tree.head
        latest = BlockRef(head.info.height, head.info.root)
        record = self._beacon_state().shards[self._chain.number]
        # If the shard lags behind the beacon chain, do not name a block that is missing here.
        finalized = BlockRef(record.height, record.hash) if record.height <= latest.number else latest
        return Heads(latest, latest, finalized, small(head.executed.result.base_fee), small(head.executed.result.next_base_fee))

    def next_block(self, sender: bytes | None = None, nonce: int | None = None) -> NextBlock:
        parent, earliest, coinbase, reference = self._next_header(self._wall_ms() // 1000)
        pool = self._chain.pool
        base_fee = small(parent.next_base_fee)
        best = self._preview.best(pool, parent.hash, base_fee)
        own = [] if sender is None else own_transactions(pool, base_fee, sender)
        return NextBlock(
            parent=parent.hash,
            timestamp=max(earliest, parent.timestamp + 1),
            coinbase=coinbase,
            reference=reference.encode(),
            earliest_timestamp=earliest,
            transactions=candidates_before(best, sender, nonce),
            own=candidates_before(own, sender, nonce),
            is_partial=self._preview.is_partial,
            version=self._next_version(),
        )

    def _next_version(self) -> int:
        return self._chain.beacon.upgrades.active

    def _next_header(self, clock: int) -> tuple[BlockResult, int, bytes, ShardReference]:
        """Predict the next block's parent, timestamp, coinbase and beacon reference, given the current Unix time in seconds."""
        chain = self._chain
        outcome = chain.tree.head.executed
        leader = chain.committee.leader(chain.instances.seed, chain.number, chain.engine.view)
        coinbase = self._beacon_state().validators[leader.index].fee_address
        reference = chain.beacon.reference(chain.number, chain.beacon.tree.head.info.root)
        assert reference is not None, "the final head can always be referenced"
        return outcome.result, chain.policy.predict_timestamp(outcome.result.timestamp, clock), coinbase, reference

    def _beacon_state(self) -> BeaconState:
        return self._chain.beacon.final_state

    async def request(self, request: ClientRequest[Result]) -> Result:
        return await self.rollbacks.read(lambda: self._send(self._without_tags(self._with_time_limit(request))))

    def _send(self, request: Request[Result]) -> Awaitable[Result]:
        """Send a request without block tags to the executor, unless it is about the head and its response is cached."""
        is_about_head = deciding_block(request) == self._head_height() and not self.rollbacks.is_rolling_back
        if not is_about_head or (isinstance(request, Call) and self._link.prints_calls):
            return self._link.request(request)
        return self._cache.read(self._head_identity, request, self._link.request)

    def _head_height(self) -> int:
        return self._chain.tree.head.info.height

    def _head_identity(self) -> object:
        """Return an object that is replaced whenever the state at `latest` changes."""
        return self._chain.tree.head.outcome

    def _with_time_limit(self, request: RequestT) -> RequestT:
        """Give a call or gas estimate the same CPU time limit as a mined transaction. Return other requests unchanged."""
        return replace(request, cpu_limit_ms=self._cpu_limit_ms()) if isinstance(request, (Call, EstimateGas)) else request

    def _cpu_limit_ms(self) -> int:
        return self._chain.builder.long_views.cpu_limit_ms

    def _without_tags(self, request: RequestT) -> RequestT:
        """Replace a request's block tags with heights. The executor's own `latest` may be a block that clients cannot see yet."""
        if isinstance(request, Logs):
            wanted = request.wanted
            return replace(request, wanted=replace(wanted, first=self._resolve(wanted.first), last=self._resolve(wanted.last)))
        selector = getattr(request, "selector", None)
        return replace(request, selector=self._resolve(selector)) if isinstance(selector, str) else request

    def _resolve(self, selector: BlockSelector) -> BlockSelector:
        match selector:
            case "latest" | "safe" | "pending":
                return self.heads().latest.number
            case "finalized":
                return self.heads().finalized.number
            case "earliest":
                return 0
            case _:
                return selector

    async def accounts(self, wanted: Sequence[tuple[BlockSelector, bytes]]) -> Sequence[AccountView | None]:
        found: list[AccountView | None] = []
        for start in range(0, len(wanted), ACCOUNTS_PER_READ_MAX):
            found += await self.rollbacks.read(partial(self._accounts, wanted[start : start + ACCOUNTS_PER_READ_MAX]))
        return found

    async def _accounts(self, wanted: Sequence[tuple[BlockSelector, bytes]]) -> Sequence[AccountView | None]:
        return await self._link.request(Accounts(tuple((self._resolve(selector), address) for selector, address in wanted)))

    def _is_public(self, number: int) -> bool:
        """Return whether clients may see the block with this number, which means that it is at or below `latest`."""
        return number <= self._head_height()

    async def transaction(self, hash: bytes) -> TransactionView | None:
        found = await self.rollbacks.read(lambda: self._link.request(Transaction(hash)))
        return found if found is not None and self._is_public(found.block_number) else None

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        if self._is_waiting(hash):  # Wallets poll for the receipt of a transaction until it is mined.
            return None
        found = await self._link.request(Receipt(hash))
        return found if found is not None and self._is_public(found.transaction.block_number) else None

    def _is_waiting(self, hash: bytes) -> bool:
        """Return True if a transaction is certainly not mined, because it is in the pool.

        A developer can lower a nonce, and so bring a mined transaction into the pool again.
        """
        return self._chain.pool.get(hash) is not None and not self._chain.context.parameters.developer_controls

    async def outgoing_receipt(self, id: bytes) -> OutgoingReceipt | None:
        found = await self._link.request(OutgoingById(id))
        return found if found is not None and self._is_public(found.block_number) else None

    async def outgoing_of(self, transaction_hash: bytes) -> tuple[OutgoingReceipt, ...]:
        found = await self._link.request(OutgoingOf(transaction_hash))
        return found if not found or self._is_public(found[0].block_number) else ()

    async def submit(self, raw: bytes) -> bytes:
        (outcome,) = await self._submit(self._chain.number, (raw,))
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    async def submit_many(self, raws: Sequence[bytes]) -> list[bytes | Exception]:
        return await self._submit(self._chain.number, raws)

    async def pending_nonce(self, address: bytes) -> int:
        await self.rollbacks.wait_until_restored()
        read = partial(read_at_head, lambda: self._chain, lambda root: self._link.request(Account(root, address)))
        _, account = await self.rollbacks.read(read)
        return self._chain.pool.pending_nonce(Address(address), account.nonce)

    async def pooled_transaction(self, hash: bytes) -> PooledTransaction | None:
        await self.rollbacks.wait_until_restored()
        held = self._chain.pool.get(hash)
        return None if held is None else _pooled(held)

    def dropped_transaction(self, hash: bytes) -> Dropped | None:
        dropped = self._chain.pool.why_dropped(hash)
        if dropped is None or any(entry.outcome and hash in entry.outcome.result.transaction_hashes for entry in self._chain.tree):
            return None
        return dropped

    def is_uncontested(self, hash: bytes) -> bool:
        return self._chain.pool.is_uncontested(hash)

    def head_age_ms(self) -> int:
        return self._wall_ms() - 1000 * self._chain.tree.head.executed.result.timestamp

    def builds_blocks(self) -> bool:
        return any(member.index in self._chain.context.local for member in self._chain.committee.members)

    def pool_counts(self) -> PoolCounts:
        return PoolCounts(*self._chain.pool.counts())

    def pool_content(self, sender: bytes | None) -> PoolView:
        content = self._chain.pool.content(None if sender is None else Address(sender))
        return PoolView(_listed(content.pending), _listed(content.queued))


def _pooled(held: PoolTransaction) -> PooledTransaction:
    return PooledTransaction(held.transaction.raw, held.sender)


def _listed(senders: Mapping[Address, tuple[PoolTransaction, ...]]) -> dict[bytes, dict[int, PooledTransaction]]:
    return {sender: {held.transaction.nonce: _pooled(held) for held in waiting} for sender, waiting in senders.items()}
