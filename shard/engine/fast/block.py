"""Block execution in the fast engine, with a fast path for plain transfers, transfers to other shards and simple calls."""

from __future__ import annotations

from primitives.forks import FORKS
from primitives.headers import EMPTY_CODE_HASH
from primitives.parameters import Parameters
from shard.contracts import DEVELOPER, OUTBOX, SYSTEM_ADDRESS
from shard.engine.encoding import EMPTY_BLOOM, bloom_of, encode_receipt
from shard.engine.fast.accounts import FastAccounts
from shard.engine.fast.frames import OutermostCall, PlainContext
from shard.engine.fast.outbox import plan_transfer
from shard.engine.fast.state import FastState
from shard.engine.fast.system_calls import DirectSystemCalls
from shard.engine.interface import Call, Charge, Meter, TransactionOutcome
from shard.engine.native.host import Result
from shard.engine.reference import messages
from shard.engine.reference.amsterdam.transfer_logs import transfer_logs
from shard.engine.reference.messages import REFUND_QUOTIENT
from shard.engine.state.account import Account, is_delegation
from shard.transactions import Transaction
from shard.views import Log

_NOT_SIMPLE = frozenset({*FORKS[-1].precompiles, DEVELOPER})
"""Addresses that have no code but are special in some fork, such as precompiles. Transactions to them never take the fast path."""


class FastBlock(DirectSystemCalls):
    """Block execution with a fast path for common transactions. Its results equal those of `ReferenceBlock`.

    A transaction takes the fast path if it passes every check, its sender has no code, and it has no access list or authorizations. The
    reference path handles everything else, including all rejections.
    """

    def __init__(self, state: FastState, accounts: FastAccounts, parameters: Parameters, shard: int) -> None:
        super().__init__(state, parameters, shard)
        self._fast_state = state
        self._fast_accounts = accounts
        context = state.context
        self._base_fee = context.base_fee
        self._gas_limit = context.gas_limit
        self._coinbase = context.coinbase
        self._prices = state.fork.prices

    def apply(
        self, transaction: Transaction, sender: bytes, meter: Meter | None = None, charge: Charge | None = None
    ) -> TransactionOutcome:
        accounts = self._fast_accounts
        to = transaction.to
        payer = accounts.get(sender)
        prices = self._prices
        intrinsic, floor = transaction.intrinsic_gas_at(prices, sender)
        if (
            payer is None
            or payer.nonce != transaction.nonce
            or payer.code_hash != EMPTY_CODE_HASH
            or payer.balance < transaction.cost
            or transaction.max_fee_per_gas < self._base_fee
            or not intrinsic <= transaction.gas_limit >= floor
            or transaction.gas_limit > self._gas_limit - self._execution_gas
            or transaction.gas_limit > self._gas_limit - self._state_gas
            or transaction.gas_limit > self._execution_gas_max
            or transaction.access_list
            or transaction.authorization_list
            or to is None
            or to in _NOT_SIMPLE
            or sender == SYSTEM_ADDRESS
            or not self._guard.covers(transaction.gas_limit * self._base_fee)
        ):
            return super().apply(transaction, sender, meter, charge)
        tip = transaction.effective_tip(self._base_fee)
        if not tip and (coinbase := accounts.get(self._coinbase)) is not None and coinbase.is_empty:
            # The transaction deletes the empty coinbase account (EIP-161).
            return super().apply(transaction, sender, meter, charge)
        target = accounts.get(to)
        if target is not None and target.code_hash != EMPTY_CODE_HASH:
            code = accounts.code_of(target.code_hash)
            if is_delegation(code):
                return super().apply(transaction, sender, meter, charge)
            if to == OUTBOX and (outcome := self._transfer_to_shard(transaction, sender, payer, target.code_hash, tip, meter, charge)):
                return outcome
            return self._call(transaction=transaction, sender=sender, payer=payer, to=to, code=code, tip=tip, meter=meter, charge=charge)
        value = transaction.value
        state_gas = 0
        if target is None or target.is_empty:
            state_gas = prices.account_state
            # Without value, the account is created and deleted again, which counts among the block's writes.
            if not value or intrinsic + state_gas > transaction.gas_limit:
                return super().apply(transaction, sender, meter, charge)
        if meter is not None:
            meter()
        gas_used = max(intrinsic + state_gas, floor)
        accounts.charge(sender, payer, value + gas_used * (self._base_fee + tip))
        if value:
            accounts.credit(to, value)
        logs = transfer_logs(prices, sender, to, value) if prices.logs_transfers else ()
        return self._conclude_simple(transaction, sender, gas_used, max(intrinsic, floor), state_gas, tip, logs=logs)

    def _transfer_to_shard(
        self,
        transaction: Transaction,
        sender: bytes,
        payer: Account,
        code_hash: bytes,
        tip: int,
        meter: Meter | None,
        charge: Charge | None,
    ) -> TransactionOutcome | None:
        """Fast path for `Outbox.transfer`: execute it without the EVM. Return None, changing nothing, if the EVM is needed."""
        if meter is not None:
            meter()
        accounts = self._fast_accounts
        price = self._base_fee + tip
        value = transaction.value
        storage = accounts.storage_of(OUTBOX)
        plan = plan_transfer(storage, code_hash, transaction, sender, self._context.number, self._prices)
        if plan is None or not self._guard.covers(transaction.gas_limit * price + value):
            return None
        code_gas, state_gas, words, log = plan
        if charge is not None:
            charge(code_gas)
        # Even with the rebate, this is above the floor for the call data.
        execution_gas = transaction.intrinsic_gas_at(self._prices, sender)[0] + code_gas - self._fast_state.sending_rebate
        gas_used = execution_gas + state_gas
        accounts.charge(sender, payer, value + gas_used * price)
        # This also marks Outbox as changed, so that its new storage root is written even if the value is zero.
        accounts.credit(OUTBOX, value)
        storage.words.update(words)
        storage.changed.update(words)
        self._guard.sent += value
        logs = (*transfer_logs(self._prices, sender, OUTBOX, value), log)
        return self._conclude_simple(transaction, sender, gas_used, execution_gas, state_gas, tip, logs=logs, calls=())

    def _call(
        self,
        transaction: Transaction,
        sender: bytes,
        payer: Account,
        to: bytes,
        code: bytes,
        tip: int,
        meter: Meter | None,
        charge: Charge | None,
    ) -> TransactionOutcome:
        """Execute a contract call on the fast path."""
        accounts = self._fast_accounts
        state = self._fast_state
        gas_limit = transaction.gas_limit
        price = self._base_fee + tip
        intrinsic, floor = transaction.intrinsic_gas_at(self._prices, sender)
        state.use_meter(meter)
        state.reservoir = 0
        changed_accounts = len(accounts.before)
        replayed_by = state.replayed_by
        accounts.begin_call(sender, payer, gas_limit * price, sender, to)
        try:
            result = self._run_call(transaction, gas_limit - intrinsic, sender, to, code, price)
            if meter is not None:
                # The time of the last step counts too.
                meter()
            # This bound may exceed the shard's recorded supply. The reference path checks the exact amount.
            is_covered = result is not None and self._guard.covers(gas_limit * price + sum(map(accounts.get_balance, result.destroyed)))
            if charge is not None and result is not None and is_covered:
                charge(gas_limit - intrinsic - result.gas_left - result.spilled_gas - self._replay_gas_since(replayed_by))
        except BaseException:
            # Interrupted, or a bug. Either way the block must not keep half a transaction.
            self._discard(changed_accounts, replayed_by)
            raise
        if result is None or not is_covered:
            self._discard(changed_accounts, replayed_by)
            state.is_native_skipped = result is None
            try:
                return super().apply(transaction, sender, meter, charge)
            finally:
                state.is_native_skipped = False
        if OUTBOX in accounts.warm_addresses:
            self._guard.refresh_sent()
        counted = gas_limit - result.gas_left - state.reservoir - messages.rebate_of(state, result.logs)
        state_gas = max(result.spilled_gas - state.reservoir, 0)
        gas_used = max(counted - min(result.refund, counted // REFUND_QUOTIENT), floor)
        execution_gas = max(counted - state_gas, floor) if self._prices.has_state_gas else gas_used
        if gas_used < gas_limit:
            accounts.credit(sender, (gas_limit - gas_used) * price)
        is_success = result.error is None
        outcome = self._conclude_simple(
            transaction, sender, gas_used, execution_gas, state_gas, tip, is_success=is_success, logs=result.logs, calls=result.calls
        )
        if result.touched or result.destroyed:
            messages.delete_finished_accounts(state, result.destroyed, result.touched)
        accounts.end_transaction()
        return outcome

    def _run_call(self, transaction: Transaction, gas: int, sender: bytes, to: bytes, code: bytes, price: int) -> Result | None:
        """Transfer a transaction's value and run its code. Return None if the reference engine must run it."""
        accounts = self._fast_accounts
        value = transaction.value
        before = accounts.snapshot()
        if value:
            accounts.set_balance(sender, accounts.get_balance(sender) - value)
            accounts.set_balance(to, accounts.get_balance(to) + value)
        message = OutermostCall(gas, to, sender, value, transaction.data, code)
        result = self._fast_state.run_natively(message, PlainContext(price, sender))
        if result is not None and result.error is not None:
            accounts.revert(before)
        return result

    def _conclude_simple(
        self,
        transaction: Transaction,
        sender: bytes,
        gas_used: int,
        execution_gas: int,
        state_gas: int,
        tip: int,
        *,
        is_success: bool = True,
        logs: tuple[Log, ...] = (),
        calls: tuple[Call, ...] | None = None,
    ) -> TransactionOutcome:
        """Pay the proposer `tip` wei per gas, and record the transaction's outcome. Unlike the general path, this deletes no accounts."""
        if tip:
            self._fast_accounts.credit(self._coinbase, gas_used * tip)
        self._guard.base_fees += gas_used * self._base_fee
        total = self._cumulative_gas + gas_used
        self._cumulative_gas = total
        self._execution_gas += execution_gas
        self._state_gas += state_gas
        kind = transaction.type
        status = int(is_success)
        bloom = bloom_of(logs) if logs else EMPTY_BLOOM
        outcome = TransactionOutcome(
            raw=transaction.raw,
            hash=transaction.hash,
            type=kind,
            sender=sender,
            to=transaction.to,
            status=status,
            gas_used=gas_used,
            cumulative_gas_used=total,
            effective_gas_price=self._base_fee + tip,
            logs=logs,
            logs_bloom=bloom,
            contract_address=None,
            receipt=encode_receipt(kind, status, total, bloom, logs),
            calls=calls,
        )
        self._outcomes.append(outcome)
        return outcome
