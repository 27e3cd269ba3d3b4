"""One shard's part of shard_simulateTransaction: runs a transaction or delivers a message, and finds the gas that it needs.

Each such run is a "step". The executor keeps no state between steps. A step returns its state changes as an `Overlay`, and the node passes
that overlay to the next step on the same shard.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import msgspec

from primitives.callbacks import call_data_of
from primitives.errors import InvalidQuery, QueryReason
from primitives.prices import OSAKA_PRICES
from primitives.receipts import CALL_KINDS, CrossShardReceipt, ReceiptKind
from shard.engine.interface import Meter, StepResult
from shard.executor.executor import ShardExecutor
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.gas_search import search_gas_limit
from shard.executor.queries.pending import CallEnvironment
from shard.inbound_budget import is_call
from shard.simulations import Overlay, SimulatedStep
from shard.system import receipt_of_log
from shard.transactions.model import TRANSACTION_GAS
from shard.views import CallOutcome, CallRequest, NextBlock

STEP_BYTES_MAX = 1024 * 1024
"""Maximum size of one step's output and logs."""
LOG_BYTES = 256
"""Size that a log counts for, apart from its data."""
OVERLAY_BYTES_MAX = 8 * 1024 * 1024
"""Maximum size of the trie nodes and code that a simulation carries for one shard."""


class MessageSimulator:
    """Simulates transactions and incoming cross-shard messages on one shard, as if the pool's transactions ran first."""

    def __init__(self, executor: ShardExecutor, simulator: CallSimulator) -> None:
        self._executor = executor
        self._simulator = simulator

    def transaction(self, block: NextBlock, request: CallRequest, meter: Meter) -> SimulatedStep:
        """Simulate a transaction, using the estimated gas if `request` has no gas limit. Raises the errors of `estimate_gas`."""
        unlimited = msgspec.structs.replace(request, gas=None)
        needed = self._simulator.estimate_gas_in(block, unlimited, meter, may_overtake=False).gas
        before, _, allowed = self._simulator.allowance(self._simulator.pending.after_pool(block, meter), unlimited)
        gas = min(request.gas or needed or allowed, before.context.gas_limit)
        writes = dict(before.writes)
        result = before.engine.simulate_step(before.state_root, before.context, request, gas, meter, writes)
        return self._step(result, needed, Overlay(result.state_root, writes, 1))

    def delivery(self, block: NextBlock, overlay: Overlay | None, encoded: bytes, is_funded: bool, meter: Meter) -> SimulatedStep:
        """Simulate the delivery of the `encoded` cross-shard receipt. With `is_funded`, act as if its sender had prepaid enough gas."""
        receipt = CrossShardReceipt.decode(encoded)
        before = self._environment(block, overlay, meter)

        def run(gas: int, writes: dict[bytes, bytes] | None = None) -> StepResult:
            return before.engine.simulate_step(before.state_root, before.context, receipt, gas, meter, writes)

        writes = dict(before.writes)
        result = run(receipt.gas_limit, writes)
        needed = self._gas_needed(receipt, result.outcome, lambda gas: run(gas).outcome) if is_call(receipt) else None
        if is_funded and needed is not None and needed > receipt.gas_limit:
            writes = dict(before.writes)
            result = run(needed, writes)
        return self._step(result, needed, Overlay(result.state_root, writes, 1 + (overlay.blocks if overlay else 0)), receipt)

    def _environment(self, block: NextBlock, overlay: Overlay | None, meter: Meter) -> CallEnvironment:
        """Return the state and block context for a simulated delivery. Each delivery runs one block and one second after the last."""
        pending = self._simulator.pending.after_pool(block, meter)
        if overlay is None:
            return pending
        context = pending.context
        later = replace(context, number=context.number + overlay.blocks, timestamp=context.timestamp + overlay.blocks)
        return CallEnvironment(self._executor.engine.with_overlay(overlay.writes), overlay.state_root, later, overlay.writes)

    def _gas_needed(self, receipt: CrossShardReceipt, given: CallOutcome, attempt: Callable[[int], CallOutcome]) -> int | None:
        """Estimate the gas limit for a cross-shard call or callback. Return None if the call fails at every allowed limit.

        `given` is the outcome with the receipt's own gas limit, and `attempt(gas)` runs the delivery with another limit.
        """
        most = self._executor.parameters.receipt_gas_max
        is_late = self._simulator.start_timer()
        # A contract may catch the failure of an inner call that ran out of gas.
        ample = given if (given.success and not given.failed_calls) or receipt.gas_limit >= most else attempt(most)
        if given.success and (not ample.success or given.failed_calls <= ample.failed_calls):
            ample = given
            most = receipt.gas_limit
        if not ample.success:
            return None
        size = len(call_data_of(receipt)) if receipt.kind in CALL_KINDS else 0
        least = max(ample.gas_used, TRANSACTION_GAS + OSAKA_PRICES.floor_nonzero_byte * size)
        return search_gas_limit(attempt, msgspec.structs.replace(ample, gas_needed=least), most, is_late)

    def _step(self, result: StepResult, needed: int | None, overlay: Overlay, delivered: CrossShardReceipt | None = None) -> SimulatedStep:
        """Build the result of one simulated transaction or delivery. Raise `InvalidQuery` (OVER_LIMIT) if it is too large."""
        if len(result.outcome.output) + sum(LOG_BYTES + len(log.data) for log in result.logs) > STEP_BYTES_MAX:
            raise InvalidQuery(
                QueryReason.OVER_LIMIT, f"a simulated call's output and logs exceed {STEP_BYTES_MAX} bytes: return or log less data"
            )
        if sum(map(len, overlay.writes.values())) > OVERLAY_BYTES_MAX:
            raise InvalidQuery(
                QueryReason.OVER_LIMIT, f"the simulation changes more than {OVERLAY_BYTES_MAX} bytes of state: simulate a smaller call"
            )
        sent = [receipt for log in result.logs if (receipt := receipt_of_log(log, self._executor.shard)) is not None]
        if delivered is not None and sent and sent[-1].kind == ReceiptKind.RESULT:
            # A raised gas limit changes the call's id, but the source shard awaits the original id.
            call_id = delivered.identity(self._executor.parameters.receipt_form)
            sent[-1] = replace(sent[-1], data=call_id + sent[-1].data[len(call_id) :])
        logs = tuple((log.address, log.topics, log.data) for log in result.logs)
        return SimulatedStep(result.outcome, needed, result.has_no_code, logs, tuple(receipt.encode() for receipt in sent), overlay)
