"""Re-execution of a block or a simulated call with a tracer attached."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence

from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.deliveries import delivered_call
from shard.engine.interface import Meter, TransactionOutcome
from shard.engine.reference import calls, messages
from shard.engine.reference.block import ReferenceBlock
from shard.engine.reference.delivery import NO_CODE
from shard.engine.reference.state import ShardState
from shard.engine.reference.tracing.errors import geth_error
from shard.engine.reference.tracing.frames import CallTracer, ErrorTracer, FlatTracer, InternalTracer, NoopTracer
from shard.engine.reference.tracing.parity import ParityTracer
from shard.engine.reference.tracing.prestate import PrestateTracer
from shard.engine.reference.tracing.state import TracedState
from shard.engine.reference.tracing.steps import StructLogTracer
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction, Tracer
from shard.engine.reference.tracing.validation import ValidationTracer
from shard.operations import is_operation
from shard.transactions import Transaction
from shard.views import CallRequest, TraceConfig, small

_FRAMES = {
    "callTracer": CallTracer,
    "erc7562Tracer": ValidationTracer,
    "noopTracer": NoopTracer,
    "flat": FlatTracer,
    "internal": InternalTracer,
    "error": ErrorTracer,
}
REFUSED = "refused by the network"
"""Error text in the trace of a failed developer operation, such as setBalance. It runs no code, so there is no EVM error to show."""
Item = CrossShardReceipt | tuple[Transaction, bytes]
"""One entry of a block: an inbound receipt, or a user transaction with its sender."""


def _tracer(state: TracedState, config: TraceConfig, budget: TraceBudget) -> Tracer:
    if config.tracer == "prestateTracer":
        return PrestateTracer(config, budget, state.touched_accounts, state.context.coinbase, state.query_meter)
    if config.tracer == "parity":
        return ParityTracer(config, budget, state.touched_accounts)
    return _FRAMES[config.tracer](config, budget) if config.tracer else StructLogTracer(config, budget)


def trace_items(
    block: ReferenceBlock, state: TracedState, items: Sequence[Item], indices: Container[int], config: TraceConfig, meter: Meter
) -> Iterator[bytes]:
    """Replay a block's transactions and deliveries from its start. Yield a JSON trace for each position in `indices`.

    Raises:
        InvalidQuery: OVER_LIMIT, if the traces together are too large.
        Interrupted: `meter` stopped the replay.
    """
    # The caller must pass a `block` that is newly started on `state`.
    budget = TraceBudget(config.bytes_max)
    logs_before = 0
    for place, item in enumerate(items):
        meter()
        tracer = _tracer(state, config, budget) if place in indices else None
        if isinstance(tracer, CallTracer):
            tracer.next_log = logs_before
        state.set_tracer(tracer)
        if isinstance(item, CrossShardReceipt):
            outcome = block.deliver(item)
            traced = _traced_receipt(item, outcome, block.parameters)
        else:
            transaction, sender = item
            outcome = block.apply(transaction, sender, meter)
            traced = _traced_transaction(state, transaction, outcome)
        logs_before += len(outcome.logs)
        if tracer is not None:
            yield tracer.result(traced)


def early_error(state: ShardState, transaction: Transaction, sender: bytes) -> str:
    """Return the error of a transaction that has just failed, for the case that it started no frame."""
    if is_operation(sender, transaction.to):
        return REFUSED
    if transaction.to is None and state.has_code_or_nonce(messages.created_address(sender, transaction.nonce)):
        return geth_error("ContractCreationCollision")
    # Under Amsterdam, a transaction first pays for its authorizations and for a new recipient.
    return geth_error("OutOfGas")


def _traced_transaction(state: TracedState, transaction: Transaction, outcome: TransactionOutcome) -> TracedTransaction:
    return TracedTransaction(
        sender=outcome.sender,
        to=outcome.to,
        value=transaction.value,
        data=transaction.data,
        gas=transaction.gas_limit,
        gas_used=outcome.gas_used,
        success=bool(outcome.status),
        error="" if outcome.status else early_error(state, transaction, outcome.sender),
    )


def _traced_receipt(receipt: CrossShardReceipt, outcome: TransactionOutcome, parameters: Parameters) -> TracedTransaction:
    value, data, gas = delivered_call(receipt, parameters)
    what = "callback" if receipt.kind == ReceiptKind.RESULT else "call"
    error = "" if outcome.note is None else outcome.note.error
    if error == NO_CODE:
        error = f"{what} {NO_CODE}"
    elif error.startswith("not run"):
        # The traces of stored blocks must not change, so these share one text.
        error = f"{what} not run: its fee is too low for its gas, or its kind cannot be executed"
    return TracedTransaction(
        sender=outcome.sender,
        to=outcome.to,
        value=value,
        data=data,
        gas=gas,
        gas_used=outcome.gas_used,
        success=bool(outcome.status),
        error=error,
    )


def trace_request(state: TracedState, request: CallRequest, config: TraceConfig, meter: Meter) -> bytes:
    """Simulate a call and return its trace as JSON. Raises the errors of `Engine.call`, and `InvalidQuery` if the trace is too large."""
    calls.empty_outbox(state)
    calls.override(state, request.overrides, meter)
    tracer = _tracer(state, config, TraceBudget(config.bytes_max))
    state.set_tracer(tracer)
    outcome = calls.run(state, request, meter)
    state.accounts.end_transaction()
    return tracer.result(
        TracedTransaction(
            sender=request.sender,
            to=request.to,
            value=small(request.value),
            data=request.data,
            gas=calls.gas_of(state, request),
            gas_used=outcome.gas_used,
            success=outcome.success,
            error=outcome.error,
        )
    )
