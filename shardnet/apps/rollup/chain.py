"""Builds a sequencer's rollup blocks from its transaction pool and deposits. Each block is stored before any client sees it."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from functools import partial

import msgspec
import trio

from node.backend.values import BlockRef, FeedEvent, HeadMoved, Heads, PooledTransaction, TransactionPooled
from node.executors.executor import Executor
from node.executors.requests.reads import Account
from node.executors.requests.work import Build, Execute, Finalize, ResultOf, SetFinalized, Truncate
from primitives.blocks import ShardBlock
from primitives.errors import Busy, InvalidTransaction, TransactionReason
from primitives.headers import ShardHeader
from primitives.prices import PRAGUE_PRICES
from primitives.receipts import ChannelTotals, CrossShardReceipt, Summary
from primitives.types import Address
from shard.pool import Dropped, DropReason, Pool, PoolLimits, PoolTransaction
from shard.results import BlockResult, BuildContext, SlowWork
from shard.rollup.rules import BLOCK_BYTES_MAX, CONTRACT, ROLLUP, PostedBlock, reference_of
from shard.time_limits import CPU_LIMIT_MS, over_limit
from shard.transactions import Transaction, check_against_account, check_stateless, decode_transaction, recover_sender
from shard.transactions.checks import check_prices
from shard.transactions.decoding import reject_blobs
from shard.views import CallRequest, small
from shardnet.apps.rollup.admission import READS_TOO_MUCH, call_of, pays_for_posting, price_sufficient, require_price, require_size
from shardnet.apps.rollup.ledger import Entry, Ledger

UNPOSTED_MAX = 256
"""Maximum number of rollup blocks waiting to be posted to the shard. At this limit, the sequencer takes no more transactions."""
CANDIDATES_MAX = 64
"""Maximum number of pending transactions tried for one rollup block. This is plenty, as a block fits only 19 plain transfers."""
DEPOSITS_MAX = 8
"""Maximum number of deposits included in one block."""
CROWDED_BLOCK_BYTES_MAX = 6_000
"""Size limit of a rollup block while deposits are queueing. With smaller blocks a batch fits more blocks, and the queue clears sooner."""
BUILD_MS = 1000.0
HEAD_READS_MAX = 16
SUSPECTS_MAX = 4096
"""Maximum number of senders that have low priority because a transaction was executed and then dropped. The oldest is evicted."""
TRIALS_WAITING_MAX = 4
"""Maximum number of queued admission simulations. Beyond it, transactions are accepted unsimulated, so that spam cannot delay them."""


class RollupChain:
    """Builds rollup blocks from pooled transactions and deposits."""

    def __init__(
        self, ledger: Ledger, executor: Executor, coinbase: bytes, publish: Callable[[FeedEvent], None], now: Callable[[], int]
    ) -> None:
        """Create a chain whose priority fees go to `coinbase`, and whose events go to `publish`.

        `now` returns the time of the shard that the rollup settles on, and must not block.
        """
        self.now = now
        self._ledger = ledger
        self._executor = executor
        self.coinbase = coinbase
        self._publish = publish
        self.pool = Pool(PoolLimits())
        parameters = ledger.genesis.parameters
        self._check_stateless = partial(
            check_stateless,
            chain_id=parameters.chain_id(ROLLUP),
            chain_id_base=parameters.chain_id_base,
            shard_count=2,
            block_gas_limit=parameters.gas_limit,
        )
        self._beacon = parameters.beacon
        self._latest: BlockResult
        self.safe = BlockRef(0, b"")
        self.finalized = self.safe
        self.deposits: Sequence[CrossShardReceipt] = ()
        """Deposits waiting to be included in a rollup block, oldest first. The first few may have been included since the last poll."""
        self.posted = 0
        """The number of the newest rollup block that has been posted to the shard."""
        self.is_due = False
        """True if the next rollup block must be built even if it is empty. An idle sequencer posts such blocks as a heartbeat."""
        self.posting_price = 0
        """The price at which the sequencer posts to the shard, in wei per gas. Transactions must pay for their bytes at this price."""
        self.batch_gas = 0
        """Extra shard gas that each transaction must pay for. It covers a batch's fixed cost once the sequencer's subsidy is used up."""
        self._suspects: dict[Address, None] = {}
        """Senders whose last transaction was executed and then dropped without paying a fee. They get the lowest priority."""
        self._trials = trio.CapacityLimiter(1)
        self._stored: dict[bytes, Transaction] = {}
        """The accepted transactions that the ledger keeps for a restart, by hash."""

    async def open(self, latest: BlockResult) -> None:
        """At startup, undo or replay blocks until the executor's head, initially `latest`, matches the head of the stored chain."""
        while latest.number > self._ledger.head or latest.header != self._ledger.entry(latest.number).header:
            parent = await self._executor.request(ResultOf(latest.parent))
            assert parent is not None, "both begin with the same genesis"
            await self._executor.request(Truncate(parent.hash))
            latest = parent
        self._latest = latest
        self.safe = await self._ref(0)
        self.finalized = self.safe
        for number in range(latest.number + 1, self._ledger.head + 1):
            await self._adopt(self._ledger.entry(number))

    @property
    def latest(self) -> BlockResult:
        """The execution result of the newest block."""
        return self._latest

    @property
    def taken(self) -> int:
        """The number of deposits included in blocks so far."""
        return Summary.decode(self._latest.summary).incoming[CONTRACT].count

    @property
    def is_full(self) -> bool:
        """True if too many blocks are waiting to be posted."""
        return self._latest.number - self.posted >= UNPOSTED_MAX

    @property
    def heads(self) -> Heads:
        """The rollup's block tags: `latest` (newest), `safe` (posted to the shard) and `finalized` (can no longer be challenged)."""
        latest = self._latest
        fee = small(latest.next_base_fee)
        price = price_sufficient(self.posting_price, self.batch_gas)
        tip_min = max(0, price + price // 4 - fee)  # with a margin for the shard's next two blocks
        return Heads(BlockRef(latest.number, latest.hash), self.safe, self.finalized, small(latest.base_fee), fee, tip_min)

    async def settle(self, safe: int, finalized: int) -> None:
        """Move the `safe` and `finalized` tags to the given block numbers."""
        before = self.safe, self.finalized
        # Both tags move together, with no await between them.
        safe_ref = await self._ref(safe)
        finalized_ref = await self._ref(finalized)
        self.safe = safe_ref
        self.finalized = finalized_ref
        if (self.safe, self.finalized) != before:
            await self._executor.request(SetFinalized(finalized))
            self._publish(HeadMoved(self._beacon, finalized, self.finalized.hash, b""))

    async def _ref(self, number: int) -> BlockRef:
        return BlockRef(number, ShardHeader.decode(self._ledger.entry(number).header).hash())

    async def require_fit(self, request: CallRequest, size: int) -> None:
        """Raise InvalidTransaction if a transaction is too large for the rollup, or reads too much state when simulated."""
        require_size(size)
        trial = partial(self._ledger.reads_too_much, request, size, self.now(), self.coinbase)
        if await trio.to_thread.run_sync(trial, limiter=self._trials):
            raise InvalidTransaction(TransactionReason.TOO_LARGE, READS_TOO_MUCH)

    async def submit(self, raw: bytes, *, was_accepted: bool = False) -> bytes:
        """Add a signed transaction to the pool and return its hash. Raise InvalidTransaction, or Busy under overload.

        Pass `was_accepted=True` to restore a transaction that was in the pool before. This skips the check of its gas price.
        """
        reject_blobs(raw)
        require_size(len(raw))
        if self.is_full:
            raise Busy("unposted_max", "busy: too many rollup blocks are waiting to be posted to the shard, try again later")
        transaction, sender = await trio.to_thread.run_sync(self._validate, raw)
        if not was_accepted and transaction.max_fee_per_gas >= small(self._latest.next_base_fee):
            require_price(transaction, small(self._latest.next_base_fee), self.posting_price, self.batch_gas)
        if transaction.gas_limit > transaction.intrinsic_gas and self._trials.statistics().tasks_waiting < TRIALS_WAITING_MAX:
            await self._try_out(transaction, sender)
        for _ in range(HEAD_READS_MAX):
            head = self._latest
            account = await self._executor.request(Account(head.hash, sender))
            if account is not None and self._latest is head:
                break
        else:
            raise Busy("head_reads_max", "busy: the rollup's head block kept changing while the transaction was checked, try again")
        balance = small(account.balance)
        base_fee = small(head.next_base_fee)
        check_against_account(
            transaction,
            nonce=account.nonce,
            balance=balance,
            sender_has_code=account.has_contract_code,
            base_fee=base_fee,
            allow_nonce_gap=True,
            allow_fee_below_base=True,
        )
        self.pool.add(transaction, sender, account.nonce, balance, _now_ms(), is_delegated=account.is_delegated)
        self._publish(TransactionPooled(ROLLUP, transaction.hash, PooledTransaction(transaction.raw, sender)))
        with trio.CancelScope(shield=True):
            await trio.to_thread.run_sync(self._ledger.set_accepted, [transaction], True)
        self._stored[transaction.hash] = transaction
        return transaction.hash

    async def submit_or_drop(self, raw: bytes) -> None:
        """Resubmit a previously accepted transaction. If it is now rejected, drop it and store the reason for the sender to query."""
        try:
            await self.submit(raw, was_accepted=True)
        except (InvalidTransaction, Busy) as error:
            transaction = decode_transaction(raw)
            sender = await trio.to_thread.run_sync(recover_sender, transaction)
            if self.pool.get(transaction.hash) is None:
                detail = f"the sequencer restarted or rebuilt its blocks: {error if isinstance(error, Busy) else error.message}"
                self.pool.dropped.add(transaction.hash, Dropped(sender, transaction.nonce, DropReason.REVERTED, detail))
                self._stored[transaction.hash] = transaction

    async def prune(self) -> None:
        """Delete the stored transactions that have left the pool."""
        if gone := [self._stored.pop(hash) for hash in list(self._stored) if self.pool.get(hash) is None]:
            await trio.to_thread.run_sync(self._ledger.set_accepted, gone, False)

    async def _try_out(self, transaction: Transaction, sender: Address) -> None:
        """Simulate a transaction, and reject it if it reads too much state. Do nothing if its nonce is not next or it lacks funds."""
        account = await self._executor.request(Account(self._latest.hash, sender))
        if account is not None and account.nonce == transaction.nonce and small(account.balance) >= transaction.cost:
            await self.require_fit(call_of(transaction, sender), len(transaction.raw))

    def _validate(self, raw: bytes) -> tuple[Transaction, Address]:
        transaction = decode_transaction(raw)
        self._check_stateless(transaction)
        sender = recover_sender(transaction)
        check_prices(transaction, sender, PRAGUE_PRICES)
        return transaction, sender

    async def make_block(self) -> bool:
        """Build the next block if there is anything to include. Return whether a block was built."""
        taken = Summary.decode(self._latest.summary).incoming[CONTRACT]
        waiting = [deposit for deposit in self.deposits if deposit.nonce >= taken.count]
        deposits = tuple(waiting[:DEPOSITS_MAX])
        # A batch must include at least 16 overdue deposits, so it needs room for that many blocks.
        size_max = BLOCK_BYTES_MAX if deposits == tuple(waiting) else CROWDED_BLOCK_BYTES_MAX
        base_fee = small(self._latest.next_base_fee)
        # The pool may hold thousands of blocks. A deposit behind them could not be posted in time.
        has_room = not self.is_full
        if not deposits and not self.is_due and not (has_room and self.pool.has_executable(base_fee)):
            return False
        try:
            while True:
                drops = sum(self.pool.drops.values())
                drawn = await self._draw(base_fee) if has_room else []
                if await self._fit_block(taken, deposits, drawn, size_max):
                    return True
                if sum(self.pool.drops.values()) == drops:
                    return False
        finally:
            # Until the draw ends, the pool does not report a replaced transaction that this block may still include.
            self.pool.end_draw()

    async def _draw(self, base_fee: int) -> list[PoolTransaction]:
        """Return the pooled transactions to try in a block, best first. Use senders demoted by `_suspect` only if there are no others."""
        draw = self.pool.draw(base_fee)
        underpriced = set[Address]()
        trusted: list[PoolTransaction] = []
        suspected: list[PoolTransaction] = []
        while draw and len(trusted) < CANDIDATES_MAX:
            await trio.lowlevel.checkpoint()
            for pooled in draw.take(CANDIDATES_MAX):
                if pooled.sender in underpriced or not pays_for_posting(pooled.transaction, base_fee, self.posting_price, self.batch_gas):
                    underpriced.add(pooled.sender)
                else:
                    (suspected if pooled.sender in self._suspects else trusted).append(pooled)
        return (trusted or suspected)[:CANDIDATES_MAX]

    def _suspect(self, transaction_hash: bytes) -> None:
        """Demote the sender of a transaction that was too slow or too large, until a block includes another one from that sender."""
        if (pooled := self.pool.get(transaction_hash)) is not None:
            self._suspects[pooled.sender] = None
            if len(self._suspects) > SUSPECTS_MAX:
                del self._suspects[next(iter(self._suspects))]

    async def _fit_block(
        self, taken: ChannelTotals, deposits: tuple[CrossShardReceipt, ...], drawn: Sequence[PoolTransaction], size_max: int
    ) -> bool:
        """Add a block of at most `size_max` bytes from the `deposits` and `drawn` transactions that fit. Return whether one was added."""
        candidates = [(pooled.transaction.raw, bytes(pooled.sender)) for pooled in drawn]
        while deposits or candidates or self.is_due:
            data = await self._build(taken, deposits, candidates)
            if data is None:
                return False
            entry = await trio.to_thread.run_sync(self._ledger.add_posted, data) if len(data) <= size_max else None
            if entry is not None:
                self.is_due = False
                await self._adopt(entry)
                return True
            # The block is too large, or reads too much state, for a shard to replay it.
            if deposits and candidates:
                candidates = []
            elif deposits:
                assert len(deposits) > 1, "one always fits"
                deposits = deposits[: len(deposits) // 2]
            else:
                if len(candidates) == 1:
                    self._suspect(drawn[0].hash)
                    self.pool.discard(drawn[0].hash, DropReason.INVALID, _now_ms(), READS_TOO_MUCH)
                candidates = candidates[: len(candidates) // 2]
        return False

    async def _build(
        self, taken: ChannelTotals, deposits: tuple[CrossShardReceipt, ...], candidates: Sequence[tuple[bytes, bytes]]
    ) -> bytes | None:
        """Build a block and return its encoding for posting, or None if there is nothing to include. `taken` sums up earlier deposits."""
        queue = taken.add(deposits, self._ledger.genesis.parameters.receipt_form)
        reference = reference_of(self._latest.hash, queue)
        context = BuildContext.of(
            reference=reference, coinbase=self.coinbase, epoch=0, view=0, proposer=0, timestamp=self.now(), available={CONTRACT: deposits}
        )
        slow_work = SlowWork(cpu_limit_ms=CPU_LIMIT_MS, retries_all_left_out=True, detects_endless_loops=False)
        context = msgspec.structs.replace(context, slow_work=slow_work)
        built = await self._executor.request(Build(self._latest.hash, context, tuple(candidates), BUILD_MS))
        for rejected in built.rejected:
            self.pool.discard(rejected.hash, DropReason.INVALID, _now_ms(), rejected.message)
        for slow in built.too_slow:
            self._suspect(slow)
            self.pool.reject_too_slow(slow, _now_ms(), over_limit(CPU_LIMIT_MS))
        block = ShardBlock.decode(built.block)
        if not block.inbound and not block.transactions and not self.is_due:
            return None
        return PostedBlock(built.result.timestamp, self.coinbase, block.inbound, block.transactions).encode()

    async def _adopt(self, entry: Entry) -> None:
        """Make a stored rollup block the chain's head, and execute it so that JSON-RPC clients see its state."""
        posted = PostedBlock.decode(entry.data)
        parent = self._latest.hash
        block = ShardBlock(entry.header, posted.receipts, posted.transactions).encode()
        result = await self._executor.request(Execute(block, reference_of(parent).encode(), posted.coinbase, None, None))
        finalized = await self._executor.request(Finalize(result.hash))
        self._latest = result
        if finalized:
            accounts = {Address(sender): (nonce, small(balance)) for sender, (nonce, balance) in result.senders.items()}
            for sender in accounts:
                self._suspects.pop(sender, None)
            self.pool.on_block(accounts, _now_ms(), result.transaction_hashes)
        self._publish(HeadMoved(ROLLUP, result.number, result.hash, result.header))


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000
