"""One block of eth_simulateV1: state overrides, system calls, then the calls in sequence.

This follows the execution API specification, with geth's error texts and order of checks.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from eth.abc import ComputationAPI, MessageAPI

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES
from shard.engine.encoding import bloom_of, encode_receipt
from shard.engine.interface import Meter, SimulatedResult
from shard.engine.list_root import list_root
from shard.engine.reference import calls, messages
from shard.engine.reference.amsterdam.transfer_logs import TRANSFER_TOPIC
from shard.engine.reference.precompiles import PRECOMPILES
from shard.engine.reference.tracing.computation import FramesComputation, InboundFramesComputation
from shard.engine.reference.tracing.state import TracedState
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.engine.reference.transactions import run_transaction
from shard.simulations import BlockToSimulate, CallToSimulate, SimulatedTransaction
from shard.transactions import Transaction
from shard.transactions.checks import check_creation, check_fee, check_funds, check_init_code_size, check_nonce, check_prices, check_tip
from shard.transactions.model import Authorization, Signature, intrinsic_gas_of
from shard.transactions.rlp import encode_list, encode_number, encode_text
from shard.views import CallOutcome, Log, big, small

TRANSFER_ADDRESS = b"\xee" * 20
CALL_BYTES = 1024
"""Estimated size of a simulated call and its transaction in JSON, without input, output and logs."""
NONCE_MAX = 2**64 - 1


class TransferTracer:
    """Collects a simulated call's logs. It can also add an ERC-20 style Transfer log for each transfer of value."""

    user_class = FramesComputation
    inbound_class = InboundFramesComputation

    def __init__(self, budget: TraceBudget, with_transfers: bool) -> None:
        self._budget = budget
        self._with_transfers = with_transfers
        self._starts: list[int] = []
        self.logs: list[Log] = []
        self.next_call: object = None

    def unfunded(self, **call: object) -> None:
        """Do nothing: a call that lacks the balance moves no coins."""

    def enter(self, message: MessageAPI, parent: ComputationAPI | None) -> None:
        self._starts.append(len(self.logs))
        if message.should_transfer_value:
            self._transfer(message.sender, message.storage_address, message.value)

    def open_frame(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        """Record the start of an inner frame of the native interpreter. With CALLCODE, the caller pays itself."""
        self._starts.append(len(self.logs))
        if kind != "DELEGATECALL":
            self._transfer(sender, sender if kind == "CALLCODE" else to, value)

    def _transfer(self, sender: bytes, to: bytes, value: int) -> None:
        if value and self._with_transfers:
            self._add(Log(TRANSFER_ADDRESS, (TRANSFER_TOPIC, sender.rjust(32, b"\0"), to.rjust(32, b"\0")), value.to_bytes(32, "big")))

    def _add(self, log: Log) -> None:
        self._budget.take(512 + 2 * len(log.data))
        self.logs.append(log)

    def leave(self, computation: ComputationAPI) -> None:
        self.close_frame(0, type(computation.error) if computation.is_error else None, b"")

    def close_frame(self, gas_used: int, error: type[Exception] | None, output: bytes) -> None:
        """Record the end of the innermost frame. A failure removes its logs."""
        start = self._starts.pop()
        if error is not None:
            del self.logs[start:]

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        self._add(Log(address, tuple(topic.to_bytes(32, "big") for topic in topics), data))

    def destroyed(self, address: bytes, beneficiary: bytes, balance: int) -> None:
        """Record the transfer of a self-destructed contract's balance to its beneficiary."""
        self._transfer(address, beneficiary, balance)

    def end_transaction(self) -> None:
        """Do nothing: collecting logs does not need the final state."""

    def result(self, traced: TracedTransaction) -> bytes:
        """Return empty bytes, because this tracer only collects logs. They are in its `logs` attribute."""
        return b""


@dataclass(slots=True)
class SimulationOptions:
    """Settings of one eth_simulateV1 request."""

    validation: bool
    transfers: bool
    gas_max: int
    """Maximum gas per simulated call, even if the request overrides the block gas limit. It bounds the call's memory use and time."""


class MeteredWrites(dict[bytes, bytes]):
    """The new trie nodes and code of a simulation. Adding one calls the meter, so that hashing a large trie can be interrupted."""

    def __init__(self, meter: Meter) -> None:
        super().__init__()
        self._meter = meter

    def __setitem__(self, key: bytes, value: bytes) -> None:
        self._meter()
        super().__setitem__(key, value)


def simulate_block(
    state: TracedState, block: BlockToSimulate, options: SimulationOptions, budget: TraceBudget, writes: dict[bytes, bytes], meter: Meter
) -> SimulatedResult:
    """Simulate one block on `state`, a throwaway copy of its parent's state, and add the new trie nodes and code to `writes`.

    Raises:
        InvalidTransaction: a call would be invalid as a transaction of this block.
        InvalidQuery: OVER_LIMIT, if the response exceeds `budget`, which all blocks of the request share.
        Interrupted: raised by `meter`.
    """
    calls.override(state, block.overrides, meter)
    _move_precompiles(state, block)
    state.accounts.skip_overwritten_history(state.context.number, state.context.timestamp)
    _system_call(state, BEACON_ROOTS, state.context.reference.root)
    _system_call(state, BLOCK_HASHES, state.context.parent_hash)
    work = _Block(state, options, budget)
    for call in block.calls:
        meter()
        work.add(call)
    return SimulatedResult(
        state_root=state.accounts.commit(writes, meter),
        transactions_root=list_root(work.raws),
        receipts_root=list_root(work.receipts),
        logs_bloom=bloom_of(work.all_logs),
        gas_used=max(work.execution_gas, work.state_gas),
        raws=tuple(work.raws),
        transactions=tuple(work.transactions),
        calls=tuple(work.calls),
    )


def _move_precompiles(state: TracedState, block: BlockToSimulate) -> None:
    built_in = dict(PRECOMPILES[state.fork])
    moved = {to: built_in[address] for address, to in block.moves}
    for override in block.overrides:
        built_in.pop(override.address, None)
    for address, _ in block.moves:
        built_in.pop(address, None)
    state.precompiles = {**built_in, **moved}


def _system_call(state: TracedState, to: bytes, data: bytes) -> None:
    """Call a system contract and ignore a failure, since state overrides may have replaced its code."""
    messages.run_system_message(state, to, data, 0)
    state.accounts.end_transaction()


class _Block:
    """Runs the calls of one simulated block and collects their results."""

    def __init__(self, state: TracedState, options: SimulationOptions, budget: TraceBudget) -> None:
        self._state = state
        self._options = options
        self._budget = budget
        self.execution_gas = 0
        self.state_gas = 0
        self._cumulative_gas = 0
        self.raws: list[bytes] = []
        self.receipts: list[bytes] = []
        self.transactions: list[SimulatedTransaction] = []
        self.calls: list[tuple[CallOutcome, int, tuple[Log, ...]]] = []
        self.all_logs: list[Log] = []

    def add(self, call: CallToSimulate) -> None:
        """Run the block's next call and record its result."""
        state = self._state
        accounts = self._state.accounts
        transaction = self._transaction_of(call)
        price = self._check(transaction, call.sender)
        self._budget.take(CALL_BYTES + 2 * len(call.data))
        # Under Amsterdam every transfer has a real log. As in geth, it gets no second one.
        tracer = TransferTracer(self._budget, self._options.transfers and not state.fork.prices.logs_transfers)
        state.set_tracer(tracer)
        result = run_transaction(state, transaction, call.sender, price, max(0, price - state.context.base_fee))
        state.set_tracer(None)
        accounts.end_transaction()
        self._budget.take(2 * len(result.output))
        self.execution_gas += result.gas_used if result.execution_gas is None else result.execution_gas
        self.state_gas += result.state_gas
        self._cumulative_gas += result.gas_used
        self.raws.append(transaction.raw)
        self.receipts.append(
            encode_receipt(transaction.type, int(result.success), self._cumulative_gas, bloom_of(result.logs), result.logs)
        )
        self.transactions.append(
            SimulatedTransaction(
                hash=transaction.hash,
                type=transaction.type,
                sender=call.sender,
                to=transaction.to,
                nonce=transaction.nonce,
                gas=transaction.gas_limit,
                max_fee=call.max_fee,
                tip=call.tip,
                price=big(price),
                value=call.value,
                data=call.data,
                access_list=call.access_list,
                authorizations=call.authorizations,
            )
        )
        self.calls.append((calls.outcome_of(result), result.gas_before_refunds, tuple(tracer.logs)))
        self.all_logs += result.logs

    def _check(self, transaction: Transaction, sender: bytes) -> int:
        """Validate a simulated transaction and return its effective gas price in wei."""
        state = self._state
        base_fee = self._state.context.base_fee
        nonce = state.accounts.get_nonce(sender)
        balance = state.accounts.get_balance(sender)
        fee = transaction.max_fee_per_gas
        tip = transaction.max_priority_fee_per_gas
        if self._options.validation:
            check_nonce(transaction, nonce)
        if nonce >= NONCE_MAX:
            raise InvalidTransaction(TransactionReason.NONCE_MAX, f"nonce has max value: {nonce}", nonce=nonce)
        if self._options.validation or fee or tip:
            check_fee(fee, base_fee)
        check_funds(transaction, balance)
        check_prices(transaction, sender, state.fork.prices)
        return min(fee, base_fee + tip) if fee or tip else 0

    def _gas_of(self, call: CallToSimulate) -> int:
        state = self._state
        left = state.context.gas_limit - self.execution_gas
        # Gas above the cap can only pay for state, so it needs no room for execution (EIP-8037).
        is_capped = state.fork.prices.has_state_gas and left >= state.config.execution_gas_max(state.fork)
        state_left = state.context.gas_limit - self.state_gas
        left = state_left if is_capped else min(left, state_left)
        if call.gas is not None and call.gas > left:
            raise InvalidTransaction(TransactionReason.GAS_LIMIT, f"block gas limit reached: {call.gas} > {left}", gas=call.gas, limit=left)
        return min(left if call.gas is None else call.gas, self._options.gas_max)

    def _transaction_of(self, call: CallToSimulate) -> Transaction:
        check_init_code_size(call.to, call.data, self._state.fork.prices)
        check_creation(call.to, may_delegate=bool(call.authorizations))
        state = self._state
        fee = small(call.max_fee)
        tip = small(call.tip)
        check_tip(tip, fee)
        gas = self._gas_of(call)
        nonce = state.accounts.get_nonce(call.sender) if call.nonce is None else call.nonce
        intrinsic, floor = intrinsic_gas_of(call.data, call.to is None, call.access_list, len(call.authorizations))
        authorizations = tuple(
            Authorization(small(a.chain_id), a.address, a.nonce, Signature(a.y_parity, small(a.r), small(a.s))) for a in call.authorizations
        )
        kind = 4 if call.authorizations else 2
        raw = _encode(call, kind, state.execution_context.chain_id, nonce, gas)
        return Transaction(
            type=kind,
            chain_id=state.execution_context.chain_id,
            nonce=nonce,
            gas_limit=gas,
            max_fee_per_gas=fee,
            max_priority_fee_per_gas=tip,
            to=call.to,
            value=small(call.value),
            data=call.data,
            access_list=call.access_list,
            authorization_list=authorizations,
            signature=Signature(0, 0, 0),
            signature_offset=0,
            raw=raw,
            hash=keccak256(raw),
            intrinsic_gas=intrinsic,
            floor_gas=floor,
        )


def _encode(call: CallToSimulate, kind: int, chain_id: int, nonce: int, gas: int) -> bytes:
    """Encode a simulated call as a transaction with an all-zero signature."""
    parts = [encode_number(value) for value in (chain_id, nonce, small(call.tip), small(call.max_fee), gas)]
    parts += [
        encode_text(call.to or b""),
        encode_number(small(call.value)),
        encode_text(call.data),
        _list(_list((encode_text(address), _list([encode_text(key) for key in keys]))) for address, keys in call.access_list),
    ]
    if kind == 4:
        parts.append(
            _list(
                _list(
                    (
                        encode_number(small(a.chain_id)),
                        encode_text(a.address),
                        encode_number(a.nonce),
                        encode_number(a.y_parity),
                        encode_number(small(a.r)),
                        encode_number(small(a.s)),
                    )
                )
                for a in call.authorizations
            )
        )
    return bytes((kind,)) + _list([*parts, *(encode_number(0) for _ in range(3))])


def _list(parts: Sequence[bytes] | Any) -> bytes:
    return encode_list(b"".join(parts))
