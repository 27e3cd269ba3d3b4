"""Simulated calls for eth_call, gas estimation, access lists and shard_simulateTransaction."""

from __future__ import annotations

from dataclasses import replace

import msgspec

from primitives.callbacks import Outcome
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard import callbacks
from shard.contracts import OUTBOX
from shard.engine.interface import Meter, StepResult
from shard.engine.reference import messages
from shard.engine.reference.delivery import deliver
from shard.engine.reference.state import ShardState
from shard.engine.reference.tracing.errors import geth_error
from shard.engine.reference.transactions import run_transaction
from shard.engine.state.accesses import AccessListAccounts
from shard.engine.state.outbox import clear_used
from shard.engine.state.supply_guard import SupplyGuard
from shard.transactions.checks import check_creation, check_fee, check_funds, check_init_code_size, check_prices
from shard.transactions.model import Authorization, Signature, Transaction, intrinsic_gas_of
from shard.views import AccessOutcome, AccountOverride, CallOutcome, CallRequest, small


def simulate(state: ShardState, request: CallRequest, meter: Meter | None) -> CallOutcome:
    """Run a call with its state overrides applied. This modifies `state`, so pass a temporary one."""
    empty_outbox(state)
    override(state, request.overrides, meter)
    return run(state, request, meter, pays_tip=False)


def simulate_accesses(state: ShardState, accesses: AccessListAccounts, request: CallRequest, meter: Meter | None) -> AccessOutcome:
    """Simulate a call. Return its outcome and its access list. `accesses` must be the account state that `state` uses."""
    empty_outbox(state)
    override(state, request.overrides, meter)
    target = request.to or messages.created_address(request.sender, accesses.get_nonce(request.sender))
    outcome = run(state, request, meter, pays_tip=False)
    # These addresses are warm anyway, so listing them gains nothing (EIP-2929, EIP-3651).
    warm = {request.sender, target, state.context.coinbase, *state.fork.precompiles}
    return AccessOutcome(accesses.access_list(warm), outcome)


def run(state: ShardState, request: CallRequest, meter: Meter | None, *, pays_tip: bool = True) -> CallOutcome:
    """Check and run a call request whose state overrides are already applied.

    Pass `pays_tip=False` if the resulting state is discarded. A fork then need not fetch the coinbase's account.
    """
    result = execute(state, request, meter, pays_tip=pays_tip)
    gas_needed = gas_of(state, request) - result.spare_gas
    return msgspec.structs.replace(with_cause(state, outcome_of(result)), gas_needed=gas_needed, failed_calls=state.failed_calls)


def with_cause(state: ShardState, outcome: CallOutcome) -> CallOutcome:
    """Return `outcome`, with `is_inner_out_of_gas` set if the call reverted without data after an inner call ran out of gas."""
    is_cause = state.out_of_gas_depth == 1 and outcome.error == "execution reverted" and not outcome.output
    return msgspec.structs.replace(outcome, is_inner_out_of_gas=True) if is_cause else outcome


def execute(state: ShardState, request: CallRequest, meter: Meter | None, *, pays_tip: bool = True) -> messages.MessageResult:
    """Check a call request and execute it as a transaction. Return the result with its logs."""
    transaction = _transaction_of(state, request)
    accounts = state.accounts
    sender = request.sender
    price = transaction.max_fee_per_gas
    base_fee = state.context.base_fee if price else 0
    check_fee(price, base_fee)
    check_funds(transaction, accounts.get_balance(sender))
    check_prices(transaction, sender, state.fork.prices)
    state.use_meter(meter)
    return run_transaction(state, transaction, sender, price, price - base_fee if pays_tip else 0)


def outcome_of(result: messages.MessageResult) -> CallOutcome:
    """Convert a message result to a `CallOutcome` with geth's error text."""
    error = geth_error(result.error)
    return CallOutcome(success=result.success, output=result.output, gas_used=result.gas_used, error=error)


def empty_outbox(state: ShardState) -> None:
    """Give a simulated call the whole of Outbox. A real one would wait for room, so the block's earlier messages must not fail it."""
    clear_used(state.accounts, state.context.number)
    state.accounts.end_transaction()


def override(state: ShardState, overrides: tuple[AccountOverride, ...], meter: Meter | None) -> None:
    """Apply a request's state overrides to the accounts."""
    accounts = state.accounts
    for given in overrides:
        address = given.address
        if given.balance is not None:
            accounts.set_balance(address, small(given.balance))
        if given.nonce is not None:
            accounts.set_nonce(address, given.nonce)
        if given.code is not None:
            accounts.set_code(address, given.code)
            if address in state.precompiles:
                # As in geth, the given code replaces the precompile.
                state.precompiles = {other: run for other, run in state.precompiles.items() if other != address}
        if given.is_whole_storage:
            accounts.delete_storage(address)
        for slot, word in given.words:
            if meter is not None:
                meter()
            accounts.set_storage(address, small(slot), small(word))
    accounts.end_transaction()


def gas_of(state: ShardState, request: CallRequest) -> int:
    """Return a request's gas limit, which defaults to the block's."""
    return state.context.gas_limit if request.gas is None else request.gas


def _transaction_of(state: ShardState, request: CallRequest) -> Transaction:
    check_init_code_size(request.to, request.data, state.fork.prices)
    check_creation(request.to, may_delegate=bool(request.authorizations))
    authorizations = tuple(
        Authorization(small(a.chain_id), a.address, a.nonce, Signature(a.y_parity, small(a.r), small(a.s))) for a in request.authorizations
    )
    intrinsic, floor = intrinsic_gas_of(request.data, request.to is None, request.access_list, len(authorizations))
    price = small(request.gas_price)
    return Transaction(
        type=4 if authorizations else 2,
        chain_id=state.execution_context.chain_id,
        nonce=state.accounts.get_nonce(request.sender),
        gas_limit=gas_of(state, request),
        max_fee_per_gas=price,
        max_priority_fee_per_gas=price,
        to=request.to,
        value=small(request.value),
        data=request.data,
        access_list=request.access_list,
        authorization_list=authorizations,
        signature=Signature(0, 0, 0),
        signature_offset=0,
        raw=b"",
        hash=b"",
        intrinsic_gas=intrinsic,
        floor_gas=floor,
    )


def simulate_transaction(state: ShardState, request: CallRequest, meter: Meter) -> StepResult:
    """Run a call request as a transaction on the throwaway `state`. Raises the errors of `Engine.call`."""
    empty_outbox(state)
    result = execute(state, request, meter)
    to = request.to
    has_no_code = to is not None and bool(request.data) and to not in state.precompiles and not messages.code_to_run(state, to)[0]
    return StepResult(with_cause(state, outcome_of(result)), result.logs, has_no_code)


def simulate_delivery(state: ShardState, receipt: CrossShardReceipt, gas: int, parameters: Parameters, meter: Meter) -> StepResult:
    """Simulate the delivery of a cross-shard receipt, as if its sender had prepaid a gas limit of `gas`."""
    empty_outbox(state)
    if gas != receipt.gas_limit:
        receipt = _with_gas(state, receipt, gas, parameters)
    state.use_inbound_prices(meter)
    result = deliver(state, receipt, parameters, receipt.destination, SupplyGuard(state.accounts, parameters.shard_count, None))
    state.accounts.end_transaction()
    outcome = CallOutcome(result.success, result.output, result.gas_used, result.error, failed_calls=state.failed_calls)
    return StepResult(with_cause(state, outcome), result.logs, result.has_no_code)


def _with_gas(state: ShardState, receipt: CrossShardReceipt, gas: int, parameters: Parameters) -> CrossShardReceipt:
    """Return a copy of `receipt` with the gas limit `gas`. For a call's result, also give the callback stored in Outbox that limit."""
    if receipt.kind != ReceiptKind.RESULT:
        return replace(receipt, gas_limit=gas, fee=receipt.fee // receipt.gas_limit * gas)
    accounts = state.accounts
    outcome = Outcome.decode(receipt.data, parameters.callback_data_max)
    awaited = None if outcome is None else callbacks.read_pending_callback(accounts.get_storage, outcome.call_id)
    if outcome is not None and awaited is not None:
        for slot, word in callbacks.gas_words(accounts.get_storage, outcome.call_id, gas).items():
            accounts.set_storage(OUTBOX, slot, word)
        accounts.set_balance(OUTBOX, accounts.get_balance(OUTBOX) + (gas - awaited.gas) * awaited.price)
        accounts.end_transaction()
    return replace(receipt, gas_limit=gas)
