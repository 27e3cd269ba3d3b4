"""Call frames of the fast engine. They extend the reference engine's and replace its opcode loop."""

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
"""Python recursion limit for the EVM: calls nest 1,024 deep, and each takes about ten Python frames."""
sys.setrecursionlimit(max(PYTHON_FRAMES_MAX, sys.getrecursionlimit()))


_WORD_PADDING = bytes(32)


def _note_beneficiaries(frame: FastComputation) -> list[bytes]:
    frame.has_effects = True
    return []


class FastComputation(ShardComputation):
    """An EVM call frame that runs hot code as translated Python and interprets the rest.

    Many frames last only microseconds, so rarely used attributes are created lazily.
    """

    accounts: Accounts
    meter: Meter | None
    padded_data: bytes
    """Call data followed by 32 zero bytes, so that CALLDATALOAD can read a whole word at any offset within the data."""
    has_effects = False
    """True if the frame made calls or ran SELFDESTRUCT. If False, the engine can skip the search for accounts to delete."""
    _is_settled = False
    _stack: Any
    _log_entries: Any

    code = lazy_attribute(lambda frame: Code(frame.msg.code))
    children = lazy_attribute(lambda _: [])
    accounts_to_delete = lazy_attribute(lambda _: [])
    # SELFDESTRUCT touches its beneficiary, which the transaction deletes if it is empty.
    beneficiaries = lazy_attribute(_note_beneficiaries)
    contracts_created = lazy_attribute(lambda _: [])
    _effects = lazy_attribute(lambda _: Effects())

    def __init__(self, state: Any, message: Any, transaction_context: Any) -> None:
        """Create a frame without running py-evm's slow constructor. Rarely used attributes are created on first access."""
        self.state, self.msg, self.transaction_context = state, message, transaction_context
        self.accounts, self.meter = accounts, _ = state.accounts, state.meter
        self.here = here = message.storage_address
        self.storage = accounts.storage_of(here)
        self.padded_data = bytes(message.data) + _WORD_PADDING
        self._gas_meter = FrameGas(message.gas)
        self._stack, self._memory, self._log_entries = Stack(), Memory(), []

    def add_child_computation(self, child_computation: ComputationAPI) -> None:
        self.has_effects = True
        super().add_child_computation(child_computation)

    @classmethod
    def apply_message(
        cls, state: Any, message: MessageAPI, transaction_context: TransactionContextAPI, parent_computation: ComputationAPI | None = None
    ) -> ComputationAPI:
        """Execute a message as py-evm does, but without formatting its debug log lines."""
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
            # EIP-3651. The transaction ends with this frame, so this never has to be reverted.
            accounts.warm_addresses.add(state.context.coinbase)
        frame = cls(state, message, transaction_context)
        try:
            if parent_computation is not None:
                frame.contracts_created = parent_computation.contracts_created
            if message.is_create:
                frame.contracts_created.append(to)
                if parent_computation is None:
                    cls.consume_initcode_gas_cost(frame)
            precompile = state.precompiles.get(message.code_address)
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
        """Execute the top-level frame of a contract call. Unlike `apply_message`, skip the depth, balance and precompile checks."""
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
        """Run the message's code, using translations from `programs` where they exist."""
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
        """Interpret one-off code, such as init code, without profiling or translating it."""
        pc, meter = 0, self.meter
        while pc != END:
            if meter is not None:
                meter()
            pc, _ = interpret(self, program.padded, program.marks, pc)


class FastMeteredComputation(FastComputation, MeteredComputation):
    """An interruptible fast-engine call frame. It regularly calls a callback that may raise `Interrupted`."""


class FastInboundComputation(FastComputation, InboundComputation):
    """A fast-engine call frame within a cross-shard call, where slow precompiles cost more gas."""


class FastMeteredInboundComputation(FastMeteredComputation, MeteredInboundComputation):
    """An interruptible fast-engine call frame within a cross-shard call, where slow precompiles cost more gas."""
