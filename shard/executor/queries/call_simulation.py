"""Expensive read requests: calls, gas estimates, access lists and fee history. Each takes a `meter` callback that can interrupt it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import msgspec

from primitives.blocks import ChannelTerms, ShardReference
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, QueryReason, TransactionReason
from primitives.forks import Fork
from primitives.headers import ShardHeader
from primitives.receipts import EMPTY_CHANNEL
from shard.engine.interface import BlockContext, Meter
from shard.executor.blocks.timers import CPU_LIMIT, CpuTimer
from shard.executor.executor import ShardExecutor
from shard.executor.queries.gas_search import search_gas_limit
from shard.executor.queries.pending import CallEnvironment, PendingStates
from shard.executor.queries.reads import ShardReader, require_block
from shard.executor.store.schema import StoredBlock
from shard.executor.store.store import ancestor_hashes
from shard.executor.store.summaries import Tips
from shard.time_limits import CPU_LIMIT_MS, over_limit
from shard.views import (
    AccessOutcome,
    BlockOverride,
    BlockSelector,
    CallOutcome,
    CallRequest,
    Estimate,
    FeeHistoryBlock,
    NextBlock,
    big,
    small,
)

FEE_HISTORY_BLOCKS_MAX = 1024
FEE_HISTORY_PERCENTILES_MAX = 100
PRECISE_ESTIMATE_MS_MAX = 3000
"""Time in ms after which gas estimation stops refining and returns a higher estimate, so that clients do not time out."""
LATE_MARGIN_PERCENT = 25
"""Safety margin added to a gas estimate if there was no time to test the transaction at other timestamps and block positions."""
_NO_OVERRIDE = BlockOverride()


class CallSimulator:
    """Simulates calls in the next block, or on the state after a canonical block.

    As in geth, a call on a canonical block sees that block's number, timestamp and base fee.
    """

    def __init__(self, executor: ShardExecutor, reader: ShardReader) -> None:
        self._executor = executor
        self._reader = reader
        self.pending = PendingStates(executor)

    def call(self, selector: BlockSelector | NextBlock, request: CallRequest, meter: Meter) -> CallOutcome:
        """Simulate a message call or contract creation. Raises `InvalidQuery` (UNKNOWN_BLOCK) and the errors of `Engine.call`."""
        environment, request = self.prepare(selector, request, meter)
        return environment.call(request, meter)

    def estimate_gas(self, selector: BlockSelector, request: CallRequest, meter: Meter, cpu_limit_ms: int = CPU_LIMIT_MS) -> Estimate:
        """Search for the lowest gas limit at which a call succeeds, to within `ESTIMATE_ERROR`.

        The estimate fails if one run of the call takes more than `cpu_limit_ms` of CPU time, because no block would include the call.

        Raises:
            InvalidQuery: UNKNOWN_BLOCK.
            InvalidTransaction: the call is invalid even with the most gas allowed.
        """
        return self._estimate(self._after_block(selector), request, meter, cpu_limit_ms, self.start_timer())

    def estimate_gas_in(
        self, block: NextBlock, request: CallRequest, meter: Meter, *, may_overtake: bool, cpu_limit_ms: int = CPU_LIMIT_MS
    ) -> Estimate:
        """Estimate the gas that a call needs in the next block. Raises the same errors as `estimate_gas`.

        The gas suffices whether the call runs before or after other senders' pooled transactions, and if the block time shifts a little.
        The estimate fails if the call fails when it runs last. With `may_overtake`, the call is then also tried ahead of the others.
        """
        places = self.pending.places(block, meter)
        is_late = self.start_timer()
        found, refusal = self._try_estimate(places[0][0], request, meter, cpu_limit_ms, is_late)
        if found.gas is None and may_overtake and len(places) > 1:
            ahead, _ = self._try_estimate(places[1][0], request, meter, cpu_limit_ms, is_late)
            if ahead.gas is not None:
                found = ahead
                places = places[1:]
        if found.gas is None:
            if refusal is not None:
                raise refusal
            return found
        gas = found.gas
        for environment in [environment for place in places for environment in place][1:]:
            if is_late():
                _, _, allowed = self.allowance(places[0][0], request)
                return Estimate(max(gas, min(gas + gas * LATE_MARGIN_PERCENT // 100, allowed)), None)
            if not _runs_without_failure(environment, _with_gas(request, gas), meter):
                gas = max(gas, self._try_estimate(environment, request, meter, cpu_limit_ms, is_late)[0].gas or 0)
        return Estimate(gas, None)

    def start_timer(self) -> Callable[[], bool]:
        """Start a timer, and return a function that returns True once `PRECISE_ESTIMATE_MS_MAX` has elapsed."""
        monotonic = self._executor.clocks[0]
        end = monotonic() + PRECISE_ESTIMATE_MS_MAX / 1000
        return lambda: monotonic() >= end

    def _try_estimate(
        self, environment: CallEnvironment, request: CallRequest, meter: Meter, cpu_limit_ms: int, is_late: Callable[[], bool]
    ) -> tuple[Estimate, InvalidTransaction | None]:
        """Estimate gas and return (estimate, None). If the transaction is invalid, return (empty estimate, error)."""
        try:
            return self._estimate(environment, request, meter, cpu_limit_ms, is_late), None
        except InvalidTransaction as error:
            return Estimate(None, None), error

    def allowance(self, environment: CallEnvironment, request: CallRequest) -> tuple[CallEnvironment, CallRequest, int]:
        """Apply a call's block overrides. Return the new environment and request, and the most gas that is allowed and affordable."""
        environment, request = _applied(environment, _with_gas(request, request.gas or None))
        chain = self._executor.parameters.chain_config(self._executor.shard)
        allowed = min(request.gas or 0, chain.transaction_gas_max(self._fork_of(environment)))
        if small(request.gas_price):
            allowed = min(allowed, _affordable(environment, request))
        return environment, request, allowed

    def _fork_of(self, environment: CallEnvironment) -> Fork:
        chain = self._executor.parameters.chain_config(self._executor.shard)
        return chain.fork_at(environment.context.timestamp, environment.context.version)

    def _estimate(
        self, environment: CallEnvironment, request: CallRequest, meter: Meter, cpu_limit_ms: int, is_late: Callable[[], bool]
    ) -> Estimate:
        gas_limit = environment.context.gas_limit
        environment, request, allowed = self.allowance(environment, request)
        if allowed < self._fork_of(environment).prices.transaction:
            return Estimate(None, _over_allowance(allowed))

        def attempt(gas: int, check: Meter = meter) -> CallOutcome | None:
            try:
                return environment.call(_with_gas(request, gas), check)
            except InvalidTransaction as error:
                if error.reason is not TransactionReason.INTRINSIC_GAS:
                    raise
                return None

        try:
            best = attempt(allowed, CpuTimer(*self._executor.clocks, cpu_limit_ms).added_to(meter))
        except Interrupted as error:
            if error.limit != CPU_LIMIT:
                raise
            return Estimate(None, _too_slow(cpu_limit_ms))
        if best is None:
            return Estimate(None, _over_allowance(allowed))
        if not best.success:
            is_cause = best.error.startswith(("execution reverted", "max code size", "max initcode size"))
            return Estimate(None, best if is_cause or allowed == gas_limit else _over_allowance(allowed))
        return Estimate(search_gas_limit(attempt, best, allowed, is_late), None)

    def create_access_list(self, selector: BlockSelector | NextBlock, request: CallRequest, meter: Meter) -> AccessOutcome:
        """Compute a call's access list as geth does, by repeating the call until the list stops changing.

        Only `meter` limits the number of repeats. Raise `InvalidQuery` (UNKNOWN_BLOCK) or any error of `Engine.call`.
        """
        environment, request = self.prepare(selector, request, meter)
        while True:
            found = environment.engine.access_list(environment.state_root, environment.context, request, meter)
            if found.access_list == request.access_list:
                return found
            request = msgspec.structs.replace(request, access_list=found.access_list)

    def fee_history(self, count: int, newest: BlockSelector, percentiles: tuple[float, ...], meter: Meter) -> tuple[FeeHistoryBlock, ...]:
        """Return the fee data of up to `count` blocks that end at `newest`, oldest first.

        Raises:
            InvalidQuery: the block is unknown, or the percentiles are too many, unsorted or outside 0 to 100.
        """
        if len(percentiles) > FEE_HISTORY_PERCENTILES_MAX:
            raise InvalidQuery(QueryReason.OVER_LIMIT, f"too many reward percentiles: the limit is {FEE_HISTORY_PERCENTILES_MAX}")
        if list(percentiles) != sorted(percentiles) or any(not 0 <= p <= 100 for p in percentiles):
            raise InvalidQuery(
                QueryReason.BAD_RANGE, "invalid reward percentile: the list is not ascending, or has a value outside 0 to 100"
            )
        last = require_block(self._reader.resolve(newest)).result.number
        found: list[FeeHistoryBlock] = []
        if last < self._executor.latest.result.number:
            self._reader.check_history(last)
        for number in range(max(self._executor.store.begins, last - min(count, FEE_HISTORY_BLOCKS_MAX) + 1), last + 1):
            meter()
            block = self._reader.resolve(number)
            if block is not None:
                found.append(self._fees(block, percentiles))
        return tuple(found)

    def prepare(self, selector: BlockSelector | NextBlock, request: CallRequest, meter: Meter) -> tuple[CallEnvironment, CallRequest]:
        """Return the environment in which to simulate a call, and the request with its gas limit filled in.

        The environment includes the request's block overrides. Raise `InvalidQuery` if the block is unknown.
        """
        environment = self.pending.after_pool(selector, meter) if isinstance(selector, NextBlock) else self._after_block(selector)
        return _applied(environment, request)

    def _after_block(self, selector: BlockSelector) -> CallEnvironment:
        """Return the state after a canonical block, with that block's header fields. Raises `InvalidQuery` (UNKNOWN_BLOCK)."""
        block = require_block(self._reader.resolve(selector))
        header = ShardHeader.decode(block.result.header)
        terms = (ChannelTerms(0, 0),) * (self._executor.parameters.shard_count + 1)
        inbound = (EMPTY_CHANNEL,) * len(terms)
        reference = ShardReference(header.parent_beacon_block_root, 0, 0, header.prev_randao, terms, inbound)
        context = BlockContext(
            number=header.number,
            timestamp=header.timestamp,
            coinbase=header.coinbase,
            gas_limit=header.gas_limit,
            base_fee=header.base_fee_per_gas,
            parent_hash=header.parent_hash,
            reference=reference,
            block_hash=ancestor_hashes(self._executor.store, header, block.result.hash),
            version=header.version,
            is_whole=self._executor.is_whole,
        )
        return CallEnvironment(self._executor.engine, self._executor.edits.state_root(block.result, header), context)

    def _fees(self, block: StoredBlock, percentiles: tuple[float, ...]) -> FeeHistoryBlock:
        result = block.result
        header = ShardHeader.decode(result.header)
        paid = self._executor.store.summaries.tips(block) if percentiles else Tips()
        return FeeHistoryBlock(
            number=header.number,
            base_fee=result.base_fee,
            next_base_fee=result.next_base_fee,
            gas_used=header.gas_used,
            gas_limit=header.gas_limit,
            rewards=tuple([big(paid.at(percentile)) for percentile in percentiles]),
            has_tips=paid.has_tips,
        )


def _applied(environment: CallEnvironment, request: CallRequest) -> tuple[CallEnvironment, CallRequest]:
    """Apply a call's overrides of block fields. Overriding the block's gas limit does not give the call more gas."""
    limit = environment.context.gas_limit
    gas = limit if request.gas is None else min(request.gas, limit)
    if request.block != _NO_OVERRIDE:
        environment = replace(environment, context=_overridden(environment.context, request.block))
    return environment, _with_gas(request, gas)


def _runs_without_failure(environment: CallEnvironment, request: CallRequest, meter: Meter) -> bool:
    """Return whether a call and all of its inner calls succeed. Inner calls matter because one may have failed for lack of gas."""
    environment, request = _applied(environment, request)
    try:
        outcome = environment.call(request, meter)
    except InvalidTransaction:
        return False
    return outcome.success and not outcome.failed_calls


def _affordable(environment: CallEnvironment, request: CallRequest) -> int:
    overridden = next((o.balance for o in request.overrides if o.address == request.sender), None)
    stored = environment.engine.account(environment.state_root, request.sender).balance
    balance = stored if overridden is None else small(overridden)
    value = small(request.value)
    if value > balance:
        raise InvalidTransaction(TransactionReason.INSUFFICIENT_FUNDS, "insufficient funds for transfer", balance=balance, cost=value)
    return (balance - value) // small(request.gas_price)


def _overridden(context: BlockContext, override: BlockOverride) -> BlockContext:
    named = {
        "number": override.number,
        "timestamp": override.timestamp,
        "gas_limit": override.gas_limit,
        "coinbase": override.coinbase,
        "base_fee": None if override.base_fee is None else small(override.base_fee),
        "blob_base_fee": None if override.blob_base_fee is None else small(override.blob_base_fee),
        "reference": None if override.prev_randao is None else replace(context.reference, mix=override.prev_randao),
    }
    return replace(context, **{name: value for name, value in named.items() if value is not None})  # type: ignore[arg-type]


def _too_slow(cpu_limit_ms: int) -> CallOutcome:
    cause = f"execution too slow for this network: the transaction takes {over_limit(cpu_limit_ms)}"
    return CallOutcome(False, b"", 0, f"{cause}, so split its work into smaller transactions")


def _over_allowance(gas: int) -> CallOutcome:
    return CallOutcome(False, b"", 0, f"gas required exceeds allowance ({gas})")


def _with_gas(request: CallRequest, gas: int | None) -> CallRequest:
    return msgspec.structs.replace(request, gas=gas)
