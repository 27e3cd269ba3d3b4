"""The `pending` state: the block that a node expects next, executed in memory (docs/reference/json-rpc.md#the-next-block).

This work runs among client calls, which pause for block work. Nothing is stored.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from primitives.blocks import ShardReference
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, QueryReason
from primitives.headers import ShardHeader
from primitives.receipts import Summary
from shard.contracts import DEVELOPER
from shard.engine.interface import BlockContext, BlockExecution, Engine, Meter
from shard.executor.ancestors import ancestor_hashes
from shard.executor.executor import ShardExecutor
from shard.executor.terms import terms_of
from shard.transactions import Transaction, read_transaction
from shard.views import CallOutcome, CallRequest, Candidates, NextBlock

PENDING_MS_MAX = 300
"""Processor time in ms for all pooled transactions of one pending state. The state leaves out the transactions that come later."""
PENDING_TRANSACTION_MS_MAX = 150
"""Processor time in ms for one pooled transaction. Pending states leave out a slower transaction, and do not try it again."""
PENDING_WAIT_MS_MAX = 1000
"""Wall-clock time in ms that one request spends on a pending state, including pauses for block work. The next request continues."""
REORDER_MS_MAX = 20
"""Processor time in ms up to which a cached state is computed again because a new transaction outbids those in the state.

A more expensive state is extended instead, so the new transaction runs last. The block builder treats late arrivals in the same way.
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

    def call(self, request: CallRequest, meter: Meter) -> CallOutcome:
        """Simulate a call as `Engine.call` does."""
        return self.engine.call(self.state_root, self.context, request, meter)


@dataclass(frozen=True, slots=True)
class _State:
    """The state after some pooled transactions were tried in the next block."""

    environment: CallEnvironment
    is_own: bool
    """True if the state was computed for the transactions of one sender, and False if for the whole pool."""
    tried: Candidates = ()
    """The transactions that were executed or left out, in order."""
    worked_ms: float = 0.0
    """Processor time spent on the tried transactions, except those that were too slow."""
    writes: Mapping[bytes, bytes] = field(default_factory=dict)
    """The trie nodes and code of this state that the database lacks."""

    def leads_to(self, candidates: Candidates) -> bool:
        """Return whether the state for `candidates` may be computed by executing further transactions on this state."""
        if candidates[: len(self.tried)] == self.tried:
            return True
        return self.worked_ms > REORDER_MS_MAX and set(self.tried) <= set(candidates)


class _OutOfTime(Interrupted):
    """A pooled transaction reached a time limit of pending states."""


class PendingStates:
    """Computes pending states and caches them, so that each pooled transaction usually runs once per block and second.

    Only the thread that serves client calls may use an instance.
    """

    def __init__(self, executor: ShardExecutor) -> None:
        self._executor = executor
        self._monotonic, self._cpu_time = executor.clocks
        self._block: tuple[bytes, int, bytes, bytes] | None = None
        """The parent hash, timestamp, coinbase and beacon reference that all cached states share."""
        self._states: list[_State] = []
        """The cached states, least recently used first."""
        self._slow: dict[bytes, None] = {}

    def after_pool(self, block: NextBlock, meter: Meter) -> CallEnvironment:
        """Return the environment of a call that follows the pool's transactions in the next block.

        Invalid and slow transactions are left out. Raises `InvalidQuery` (UNKNOWN_BLOCK) if the parent is unknown, and errors of `meter`.
        """
        return self._after(block, block.transactions, meter, is_own=False)

    def places(self, block: NextBlock, meter: Meter) -> list[list[CallEnvironment]]:
        """Return the environments in which a new transaction may be mined, grouped by state. Raises the errors of `after_pool`.

        The first group follows the whole pool. A second group follows only the sender's own transactions, if that makes a difference.
        Each group starts with the next block, and may continue with a block of another time.
        """
        groups = [_with_other_time(self.after_pool(block, meter), block, is_empty=not block.transactions)]
        if block.own != block.transactions:
            groups.append(_with_other_time(self._after(block, block.own, meter, is_own=True), block, is_empty=not block.own))
        return groups

    def _after(self, block: NextBlock, candidates: Candidates, meter: Meter, *, is_own: bool) -> CallEnvironment:
        key = block.parent, block.timestamp, block.coinbase, block.reference
        if key != self._block:
            self._block, self._states = key, []
        usable = [state for state in self._states if (state.is_own == is_own or not state.tried) and state.leads_to(candidates)]
        state = max(usable, key=lambda cached: len(cached.tried), default=None)
        if state is None or (len(state.tried) < len(candidates) and state.worked_ms < PENDING_MS_MAX):
            state = self._extend(state or _State(self._before_block(block), is_own), candidates, meter, is_own=is_own)
        self._states = [*(cached for cached in self._states if cached is not state), state][-STATES_MAX:]
        return state.environment

    def _before_block(self, block: NextBlock) -> CallEnvironment:
        """Return the parent's state with the next block's header fields, including those that a developer has set."""
        executor = self._executor
        stored = executor.store.block(block.parent)
        if stored is None:
            raise InvalidQuery(QueryReason.UNKNOWN_BLOCK, "header not found")
        parent = ShardHeader.decode(stored.result.header)
        terms = terms_of(
            executor.parameters, parent, ShardReference.decode(block.reference), block.coinbase,
            lambda slot: executor.engine.storage(parent.state_root, DEVELOPER, slot),
        )  # fmt: skip
        context = BlockContext(
            parent.number + 1, block.timestamp, terms.coinbase, terms.gas_limit, terms.base_fee, block.parent, terms.reference,
            ancestor_hashes(executor.store, parent, block.parent), executor.supply_after(Summary.decode(stored.result.summary)),
            executor.is_whole,
        )  # fmt: skip
        return CallEnvironment(executor.engine.with_overlay({}), parent.state_root, context)

    def _extend(self, start: _State, candidates: Candidates, meter: Meter, *, is_own: bool) -> _State:
        """Return the state after executing on `start` the candidates that `start` has not tried, as far as the time limits allow."""
        before, known = start.environment, set(start.tried)
        # The system calls that open a block have no further effect when they are repeated.
        execution = before.engine.begin(before.state_root, before.context)
        tried, worked_ms, wasted_ms = list(start.tried), start.worked_ms, 0.0
        deadline = self._monotonic() + PENDING_WAIT_MS_MAX / 1000
        for raw, sender in (candidate for candidate in candidates if candidate not in known):
            meter()
            began, transaction = self._cpu_time(), read_transaction(raw)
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
        writes = {**start.writes, **result.writes}
        context = replace(before.context, supply=self._executor.supply_after(result.summary))
        after = CallEnvironment(self._executor.engine.with_overlay(writes), result.state_root, context)
        return _State(after, is_own, tuple(tried), worked_ms, writes)

    def _try(self, execution: BlockExecution, transaction: Transaction, sender: bytes, meter: Meter, deadline: float) -> bool:
        """Execute a transaction, or leave it out if it is invalid or slow. Return False if the monotonic time `deadline` came first."""
        if transaction.hash in self._slow:
            return True
        try:
            execution.apply(transaction, sender, self._limited(meter, deadline))
        except InvalidTransaction:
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
        """Return a meter for one pooled transaction. It calls `meter`, and raises `_OutOfTime` at a time limit."""
        seconds = PENDING_TRANSACTION_MS_MAX / 1000
        earliest, cpu_end = self._monotonic() + seconds, self._cpu_time() + seconds

        def check() -> None:
            meter()
            now = self._monotonic()
            # Reading the processor clock is a system call, so the wall clock is checked first.
            if now >= earliest and self._cpu_time() >= cpu_end:
                raise _OutOfTime("pending_transaction_ms_max")
            if now >= deadline:
                raise _OutOfTime("pending_wait_ms_max")

        return check


def _with_other_time(environment: CallEnvironment, block: NextBlock, *, is_empty: bool) -> list[CallEnvironment]:
    """Return an environment in the next block, and the same state at the other time at which a new transaction may be mined.

    Many contracts write a checkpoint at their first call in a block or second, so the gas depends on whether the time has moved. If the
    next block has pooled transactions, the new one may miss that block. Otherwise its block may share the parent's second.
    """
    context = environment.context
    if not is_empty:
        return [environment, replace(environment, context=replace(context, number=context.number + 1, timestamp=context.timestamp + 1))]
    if block.earliest_timestamp < block.timestamp:
        return [environment, replace(environment, context=replace(context, timestamp=block.earliest_timestamp))]
    return [environment]
