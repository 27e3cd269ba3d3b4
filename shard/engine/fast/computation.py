"""Computations of the fast engine: the reference's, with another way through the code."""

from __future__ import annotations

import sys
from typing import Any

from eth.abc import ComputationAPI, MessageAPI, TransactionContextAPI
from eth.constants import STACK_DEPTH_LIMIT
from eth.exceptions import InsufficientFunds, StackDepthLimit, VMError
from eth.vm.memory import Memory
from eth.vm.stack import Stack

from shard.engine.fast.frames import FrameGas, OutermostCall, PlainContext, lazy_attribute
from shard.engine.fast.interpreter import END, interpret
from shard.engine.fast.programs import Program, Programs
from shard.engine.interface import Meter
from shard.engine.reference.accounts import Accounts
from shard.engine.reference.code import Code
from shard.engine.reference.computation import InboundComputation, MeteredComputation, MeteredInboundComputation, ShardComputation
from shard.engine.reference.effects import Effects
from shard.transactions.model import INIT_CODE_BYTES_MAX

PYTHON_FRAMES_MAX = 16 * 1024
"""Calls within calls are 1,024 at most, each of about ten Python functions."""
sys.setrecursionlimit(max(PYTHON_FRAMES_MAX, sys.getrecursionlimit()))


_WORD_PADDING = bytes(32)


def _note_beneficiaries(frame: FastComputation) -> list[bytes]:
    frame.has_effects = True
    return []


class FastComputation(ShardComputation):
    """As ShardComputation, translating what is hot.

    Many frames end after a few microseconds, so none sets up what few of them need.
    """

    accounts: Accounts
    meter: Meter | None
    padded_data: bytes
    """The call's data and a word of zeros, so that each word of data that begins in it can be read whole."""
    has_effects = False
    """Whether it leaves more than logs and a refund of its own."""
    _is_settled = False
    _stack: Any
    _log_entries: Any

    code = lazy_attribute(lambda frame: Code(frame.msg.code))
    children = lazy_attribute(lambda _: [])
    accounts_to_delete = lazy_attribute(lambda _: [])
    # SELFDESTRUCT touches its beneficiary, which the transaction removes if it is empty
    beneficiaries = lazy_attribute(_note_beneficiaries)
    contracts_created = lazy_attribute(lambda _: [])
    _effects = lazy_attribute(lambda _: Effects())

    def __init__(self, state: Any, message: Any, transaction_context: Any) -> None:
        """Sets what most frames use."""
        self.state, self.msg, self.transaction_context = state, message, transaction_context
        self.accounts, self.meter = accounts, _ = state.accounts, state.meter
        self.here = here = message.storage_address
        self.storage = accounts.storage_of(here)
        self.padded_data = bytes(message.data) + _WORD_PADDING
        self._gas_meter = FrameGas(message.gas)
        self._stack, self._memory, self._log_entries = Stack(), Memory(), []

    def add_child_computation(self, child_computation: ComputationAPI) -> None:
        """As the library's."""
        self.has_effects = True
        super().add_child_computation(child_computation)

    @classmethod
    def apply_message(
        cls, state: Any, message: MessageAPI, transaction_context: TransactionContextAPI, parent_computation: ComputationAPI | None = None
    ) -> FastComputation:
        """As the library's, which also writes texts for a log that nobody reads."""
        if message.depth > STACK_DEPTH_LIMIT:
            raise StackDepthLimit("Stack depth limit reached")
        accounts: Accounts = state.accounts
        before, to, value = accounts.snapshot(), message.storage_address, message.value
        if value and message.should_transfer_value:
            balance = accounts.get_balance(message.sender)
            if balance < value:
                raise InsufficientFunds(f"Insufficient funds: {balance} < {value}")
            accounts.set_balance(message.sender, balance - value)
            accounts.set_balance(to, accounts.get_balance(to) + value)
        accounts.touch_account(to)
        if parent_computation is None:
            # EIP-3651. Whatever this frame comes to, the transaction ends with it, so nothing has to undo this.
            accounts.warm_addresses.add(state.context.coinbase)
        frame = cls(state, message, transaction_context)
        try:
            if parent_computation is not None:
                frame.contracts_created = parent_computation.contracts_created
            if message.is_create:
                frame.contracts_created.append(to)
                if parent_computation is None:
                    cls.consume_initcode_gas_cost(frame)
            precompile = cls._precompiles.get(message.code_address)
            if precompile is None:
                frame.run(state.programs)
            elif not message.is_delegation:
                precompile(frame)
        except VMError as error:
            frame.__exit__(type(error), error, None)
            accounts.revert(before)
        return frame

    @classmethod
    def apply_outermost(cls, state: Any, message: OutermostCall, transaction_context: PlainContext) -> FastComputation:
        """As `apply_message`, for a transaction that calls a contract."""
        accounts: Accounts = state.accounts
        before = accounts.snapshot()
        if message.value:
            accounts.set_balance(message.sender, accounts.get_balance(message.sender) - message.value)
            accounts.set_balance(message.to, accounts.get_balance(message.to) + message.value)
        frame = cls(state, message, transaction_context)
        try:
            frame.run(state.programs)
        except VMError as error:
            frame.__exit__(type(error), error, None)
            accounts.revert(before)
        return frame

    def run(self, programs: Programs) -> None:
        """Runs the code of the message."""
        code = self.msg.code
        if not code:
            return
        if self.msg.is_create or len(code) > INIT_CODE_BYTES_MAX:
            self._interpret(Program(code))
            return
        program = programs.of(code)
        translations, stack, gas_meter, meter = program.translations, self._stack.values, self._gas_meter, self.meter
        pc = 0
        while pc != END:
            if meter is not None:
                meter()
            translation = translations.get(pc) or programs.visit(program, pc)
            if translation is not None:
                pc = translation(self, stack, gas_meter)
            else:
                after, count = interpret(self, program.padded, program.marks, pc)
                programs.interpreted(program, pc, after, count)
                pc = after

    def _interpret(self, program: Program) -> None:
        """Runs code that will not run again."""
        pc, meter = 0, self.meter
        while pc != END:
            if meter is not None:
                meter()
            pc, _ = interpret(self, program.padded, program.marks, pc)


class FastMeteredComputation(FastComputation, MeteredComputation):
    """As MeteredComputation."""


class FastInboundComputation(FastComputation, InboundComputation):
    """As InboundComputation."""


class FastMeteredInboundComputation(FastMeteredComputation, MeteredInboundComputation):
    """As MeteredInboundComputation."""
