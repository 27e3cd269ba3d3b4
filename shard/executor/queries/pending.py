"""Computes the state for the `pending` tag by executing pooled transactions in memory (docs/reference/json-rpc.md#the-next-block).

Like other client requests, this work pauses while the executor builds or executes a real block. Nothing is stored.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from primitives.blocks import ExtraData, ShardBlock, ShardReference
from primitives.errors import Interrupted, InvalidTransaction
from primitives.headers import ShardHeader
from primitives.receipts import Summary
from shard.contracts import DEVELOPER
from shard.engine.interface import BlockContext, BlockExecution, Engine, Meter
from shard.executor.blocks.rules import child_header
from shard.executor.blocks.terms import HeaderTerms, terms_of
from shard.executor.building.outbox_room import Needs, OutboxOverflow, OutboxRoom
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import require_block
from shard.executor.store.store import ancestor_hashes
from shard.transactions import Transaction, read_transaction
from shard.views import BlockView, CallOutcome, CallRequest, Candidates, NextBlock, TransactionView, big

PENDING_MS_MAX = 300
"""Total CPU time in ms for executing pooled transactions to compute one `pending` state. The remaining transactions are left out."""
PENDING_TRANSACTION_MS_MAX = 150
"""CPU time limit in ms for one transaction while computing the `pending` state. A slower transaction is left out and never retried."""
PENDING_WAIT_MS_MAX = 1000
"""Wall-clock limit in ms, pauses included, on one request's work on the `pending` state. The next request resumes where it stopped."""
REORDER_MS_MAX = 20
"""A cached `pending` state is recomputed in the new fee order only if computing it took at most this CPU time, in ms.

Otherwise a newly arrived transaction runs last, even if it pays more. The block builder treats late arrivals in the same way.
"""
STATES_MAX = 8
"""Number of pending states in the cache."""
SLOW_HASHES_MAX = 1024
"""Number of transactions that are remembered as too slow for pending states."""


@dataclass(frozen=True, slots=True)
class CallEnvironment:
    """The state and the block in which a simulated call runs, with an engine that can read that state."""

    engine: Engine
    state_root: bytes
    context: BlockContext
    writes: Mapping[bytes, bytes] = field(default_factory=dict)
    """The trie nodes and code of this state that the database lacks."""

    def call(self, request: CallRequest, meter: Meter) -> CallOutcome:
        """Simulate a call as `Engine.call` does."""
        return self.engine.call(self.state_root, self.context, request, meter)


@dataclass(frozen=True, slots=True)
class _State:
    """The state that results from executing some of the pool's transactions as if they were in the next block."""

    environment: CallEnvironment
    is_own: bool
    """True if this state includes only one sender's pooled transactions. False if it includes those of all senders."""
    tried: Candidates = ()
    """The transactions that were executed or left out, in order."""
    worked_ms: float = 0.0
    """CPU time spent on computing this state. Transactions that timed out do not count."""

    def leads_to(self, candidates: Candidates) -> bool:
        """Return whether this cached state can be reused as the starting point for executing `candidates`."""
        if candidates[: len(self.tried)] == self.tried:
            return True
        return self.worked_ms > REORDER_MS_MAX and set(self.tried) <= set(candidates)


class _OutOfTime(Interrupted):
    """Raised when a transaction hits a time limit while the `pending` state is being computed."""


class PendingStates:
    """Computes and caches the state for the `pending` block tag.

    It has no lock, so use it only from client requests, which run one at a time.
    """

    def __init__(self, executor: ShardExecutor) -> None:
        self._executor = executor
        self._monotonic, self._cpu_time = executor.clocks
        self._block: tuple[bytes, bytes | None, int, bytes, bytes] | None = None
        """Identifies the upcoming block that the cache is valid for: (parent hash, edited root, timestamp, coinbase, beacon reference)."""
        self._states: list[_State] = []
        """The cached states, least recently used first."""
        self._slow: dict[bytes, None] = {}

    def after_pool(self, block: NextBlock, meter: Meter) -> CallEnvironment:
        """Return the state and block context for a call that runs in the next block, after the pool's transactions.

        Invalid and slow transactions are left out. Raises `InvalidQuery` (UNKNOWN_BLOCK) if the parent is unknown. Errors of `meter`
        propagate.
        """
        return self._after(block, block.transactions, meter, is_own=False)

    def places(self, block: NextBlock, meter: Meter) -> list[list[CallEnvironment]]:
        """Return the environments in which a new transaction might run, for gas estimation. Raises the same errors as `after_pool`.

        The result has one list per position in the block: after all pooled transactions and, if other senders have any, after only
        the sender's own. Each list has the environment at the expected block time, and possibly one at another time.
        """
        groups = [_with_other_time(self.after_pool(block, meter), block, is_empty=not block.transactions)]
        if block.own != block.transactions:
            groups.append(_with_other_time(self._after(block, block.own, meter, is_own=True), block, is_empty=not block.own))
        return groups

    def block(self, block: NextBlock, meter: Meter) -> BlockView:
        """Return a preview of the next block, filled with the valid pool transactions that fit. See `after_pool` for errors."""
        before = self._before_block(block)
        deadline = self._monotonic() + PENDING_WAIT_MS_MAX / 1000
        context = before.context
        parent = self._executor.result(block.parent)
        assert parent is not None, "`_before_block` has found it"
        execution = before.engine.begin(before.state_root, context)
        for raw, sender in block.transactions:
            transaction = read_transaction(raw)
            if not self._try(execution, transaction, sender, meter, deadline):
                break
        executed = execution.finish()
        included = [(outcome.hash, outcome.raw, outcome.sender) for outcome in executed.outcomes]
        header = child_header(
            ShardHeader.decode(parent.header),
            HeaderTerms(context.gas_limit, context.base_fee, context.coinbase, context.reference),
            timestamp=context.timestamp,
            extra=ExtraData(context.version, 0, 0, 0, 0),
            executed=executed,
        )
        block_hash = header.hash()
        size = len(ShardBlock(header.encode(), (), tuple(raw for _, raw, _ in included)).encode())
        views = (
            TransactionView(*each, context.number, block_hash, index, big(context.base_fee), context.timestamp, context.version)
            for index, each in enumerate(included)
        )
        return BlockView(block_hash, header.encode(), size, tuple(views))

    def _after(self, block: NextBlock, candidates: Candidates, meter: Meter, *, is_own: bool) -> CallEnvironment:
        key = block.parent, self._executor.edits.edited_root(block.parent), block.timestamp, block.coinbase, block.reference
        if key != self._block:
            self._block = key
            self._states = []
        usable = [state for state in self._states if (state.is_own == is_own or not state.tried) and state.leads_to(candidates)]
        state = max(usable, key=lambda cached: len(cached.tried), default=None)
        if state is None or (len(state.tried) < len(candidates) and state.worked_ms < PENDING_MS_MAX):
            state = self._extend(state or _State(self._before_block(block), is_own), candidates, meter, is_own=is_own)
        if key == self._block:  # Another call may have run inside `meter`, for a newer block.
            self._states = [*(cached for cached in self._states if cached is not state), state][-STATES_MAX:]
        return state.environment

    def _before_block(self, block: NextBlock) -> CallEnvironment:
        """Return the environment for calls at the start of the next block, before any of its transactions have run."""
        executor = self._executor
        stored = require_block(executor.store.block(block.parent))
        parent = ShardHeader.decode(stored.result.header)
        root = executor.edits.state_root(stored.result, parent)
        terms = terms_of(
            executor.parameters,
            parent,
            ShardReference.decode(block.reference),
            block.coinbase,
            lambda slot: executor.engine.storage(root, DEVELOPER, slot),
        )
        context = BlockContext(
            number=parent.number + 1,
            timestamp=block.timestamp,
            coinbase=terms.coinbase,
            gas_limit=terms.gas_limit,
            base_fee=terms.base_fee,
            parent_hash=block.parent,
            reference=terms.reference,
            block_hash=ancestor_hashes(executor.store, parent, block.parent),
            version=max(block.version, parent.version),  # A node that has lost its beacon chain may be behind its shard.
            supply=executor.supply_after(Summary.decode(stored.result.summary)),
            is_whole=executor.is_whole,
        )
        return CallEnvironment(executor.engine.with_overlay({}), root, context)

    def _extend(self, start: _State, candidates: Candidates, meter: Meter, *, is_own: bool) -> _State:
        """Execute more pooled transactions on top of a pending state, until time runs out. Return the new pending state."""
        before = start.environment
        known = set(start.tried)
        # The system calls that open a block have no further effect when they are repeated.
        execution = before.engine.begin(before.state_root, before.context)
        tried = list(start.tried)
        worked_ms = start.worked_ms
        wasted_ms = 0.0
        deadline = self._monotonic() + PENDING_WAIT_MS_MAX / 1000
        for raw, sender in (candidate for candidate in candidates if candidate not in known):
            meter()
            began = self._cpu_time()
            transaction = read_transaction(raw)
            if worked_ms + wasted_ms >= PENDING_MS_MAX or not self._try(execution, transaction, sender, meter, deadline):
                self._executor.pending_cuts += 1
                break
            tried.append((raw, sender))
            spent_ms = 1000 * (self._cpu_time() - began)
            if transaction.hash in self._slow:
                wasted_ms += spent_ms  # Only this request pays for a slow transaction, so the next one gets further.
            else:
                worked_ms += spent_ms
        result = execution.finish()
        writes = {**before.writes, **result.writes}
        context = replace(before.context, supply=self._executor.supply_after(result.summary))
        after = CallEnvironment(self._executor.engine.with_overlay(writes), result.state_root, context, writes)
        return _State(after, is_own, tuple(tried), worked_ms)

    def _try(self, execution: BlockExecution, transaction: Transaction, sender: bytes, meter: Meter, deadline: float) -> bool:
        """Execute a pending transaction, unless it is invalid, too slow or deferred. Return False if `deadline` cut it short."""
        if transaction.hash in self._slow:
            return True
        try:
            check = OutboxRoom(execution, Needs()).guard()
            execution.apply(transaction, sender, self._limited(meter, deadline), lambda _: check())
        except (InvalidTransaction, OutboxOverflow):
            pass
        except _OutOfTime as error:
            if error.limit == "pending_wait_ms_max":
                return False
            self._executor.pending_cuts += 1
            self._slow[transaction.hash] = None
            if len(self._slow) > SLOW_HASHES_MAX:
                del self._slow[next(iter(self._slow))]
        return True

    def _limited(self, meter: Meter, deadline: float) -> Callable[[], None]:
        """Return a callback that limits one transaction's running time. It raises `_OutOfTime` when the time is up."""
        seconds = PENDING_TRANSACTION_MS_MAX / 1000
        earliest = self._monotonic() + seconds
        cpu_end = self._cpu_time() + seconds

        def check() -> None:
            meter()
            now = self._monotonic()
            # Reading the processor clock is a system call, so the wall clock is checked first.
            if now >= earliest and self._cpu_time() >= cpu_end:
                raise _OutOfTime("pending_transaction_ms_max", "the pending transaction exceeded its processor time limit")
            if now >= deadline:
                raise _OutOfTime("pending_wait_ms_max", "the deadline for computing the pending state has passed")

        return check


def _with_other_time(environment: CallEnvironment, block: NextBlock, *, is_empty: bool) -> list[CallEnvironment]:
    """Return one or two block environments to estimate gas in, because gas use can depend on the block's timestamp.

    The first is the given one. The second, if any, has another timestamp at which the transaction might be mined.
    """
    context = environment.context
    if not is_empty:  # The next block already has transactions, so the new one might miss it.
        return [environment, replace(environment, context=replace(context, number=context.number + 1, timestamp=context.timestamp + 1))]
    if block.earliest_timestamp < block.timestamp:
        return [environment, replace(environment, context=replace(context, timestamp=block.earliest_timestamp))]
    return [environment]
