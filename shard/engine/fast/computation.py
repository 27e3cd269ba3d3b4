"""The fast engine's call frame and state classes. They extend those of the reference engine, and replace its opcode loop."""

from __future__ import annotations

import sys
from typing import Any

from eth.abc import ComputationAPI, MessageAPI, TransactionContextAPI
from eth.constants import STACK_DEPTH_LIMIT
from eth.exceptions import InsufficientFunds, StackDepthLimit, VMError

from primitives.forks import ChainConfig
from shard.engine.fast.dispatch import run_program
from shard.engine.fast.frames import FrameGas, OutermostCall, PlainContext, SharedMemory, SharedStack, lazy_attribute
from shard.engine.fast.interpreter import END, END_PADDING, interpret
from shard.engine.fast.programs import Programs
from shard.engine.interface import BlockContext, Meter, ReplayFunction
from shard.engine.reference.code import Code, without_pushes
from shard.engine.reference.computation import InboundComputation, MeteredComputation, MeteredInboundComputation, ShardComputation
from shard.engine.reference.effects import Effects
from shard.engine.reference.spare_gas import UNLIMITED_GAS
from shard.engine.reference.state import ShardState
from shard.engine.state.accounts import Accounts
from shard.transactions.model import INIT_CODE_BYTES_MAX

PYTHON_FRAMES_MAX = 24 * 1024
"""Python recursion limit for the EVM: calls nest 1,024 deep, and each takes up to twenty Python frames."""
sys.setrecursionlimit(max(PYTHON_FRAMES_MAX, sys.getrecursionlimit()))


_WORD_PADDING = bytes(32)


def _note_beneficiaries(frame: FastComputation) -> list[bytes]:
    frame.has_effects = True
    return []


class FastComputation(ShardComputation):
    """An EVM call frame that runs hot code as translated Python and interprets the rest.

    Many frames last only microseconds, so rarely used attributes are created lazily.
    """

    # Python reads a slot faster than an attribute that has a default value in one of py-evm's classes.
    __slots__ = (
        "_error",
        "_gas_meter",
        "_log_entries",
        "_output",
        "accounts",
        "contracts_created",
        "gas_at_store",
        "gas_of_calls",
        "has_effects",
        "here",
        "memory",
        "meter",
        "msg",
        "padded_data",
        "return_data",
        "stack",
        "state",
        "storage",
        "transaction_context",
    )
    accounts: Accounts
    meter: Meter | None
    padded_data: bytes
    """Call data followed by 32 zero bytes, so that CALLDATALOAD can read a whole word at any offset within the data."""
    has_effects: bool
    """True if the frame or its children may have side effects other than logs and a gas refund, such as accounts to delete."""
    is_traced = False
    """True if a tracer watches the frame. All its calls then go through py-evm and `apply_message`."""
    _is_settled = False
    _error: Any
    _log_entries: Any

    _stack = lazy_attribute(lambda frame: SharedStack(frame.stack))
    _memory = lazy_attribute(lambda frame: SharedMemory(frame.memory))
    code = lazy_attribute(lambda frame: Code(frame.msg.code))
    children = lazy_attribute(lambda _: [])
    accounts_to_delete = lazy_attribute(lambda _: [])
    # SELFDESTRUCT touches its beneficiary, which the transaction deletes if it is empty.
    beneficiaries = lazy_attribute(_note_beneficiaries)
    _effects = lazy_attribute(lambda _: Effects())

    def __init__(self, state: Any, message: Any, transaction_context: Any) -> None:
        """Create a frame without running py-evm's slow constructor. Rarely used attributes are created on first access."""
        self.state = state
        self.msg = message
        self.transaction_context = transaction_context
        accounts = state.accounts
        self.accounts = accounts
        self.meter = state.meter
        here = message.storage_address
        self.here = here
        self.storage = accounts.storage_of(here)
        self.padded_data = bytes(message.data) + _WORD_PADDING
        self._gas_meter = FrameGas(message.gas)
        self.stack: list[int] = []
        self.memory = bytearray()
        self._log_entries = []
        self.contracts_created = []
        self._output = b""
        self.return_data = b""
        self._error = None
        self.has_effects = False
        self.gas_of_calls = 0
        self.gas_at_store = UNLIMITED_GAS

    def fail(self, error: VMError) -> None:
        """Record that the frame has failed with `error`. Every error except a revert consumes all gas."""
        self._error = error
        if error.burns_gas:
            self._gas_meter.gas_remaining = 0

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
        before = accounts.snapshot()
        to = message.storage_address
        value = message.value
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
            frame.fail(error)
            accounts.revert(before)
        return frame

    @classmethod
    def apply_outermost(cls, state: Any, message: OutermostCall, transaction_context: PlainContext) -> FastComputation:
        """Execute the top-level frame of a contract call. For speed, skip the checks for call depth, balance and precompiles."""
        accounts: Accounts = state.accounts
        before = accounts.snapshot()
        if message.value:
            accounts.set_balance(message.sender, accounts.get_balance(message.sender) - message.value)
            accounts.set_balance(message.to, accounts.get_balance(message.to) + message.value)
        frame = cls(state, message, transaction_context)
        try:
            frame.run(state.programs)
        except VMError as error:
            frame.fail(error)
            accounts.revert(before)
        return frame

    def run(self, programs: Programs) -> None:
        """Run the message's code, using translations from `programs` where they exist."""
        code = self.msg.code
        if not code:
            return
        if self.msg.is_create or len(code) > INIT_CODE_BYTES_MAX:
            self._interpret(code)
        else:
            run_program(self, programs, programs.of(code))

    def _interpret(self, code: bytes) -> None:
        """Interpret one-off code, such as init code, without decoding or translating it."""
        # With empty marks, py-evm validates the jumps of oversized code, using a cache of its own.
        padded = code + END_PADDING
        marks = without_pushes(code) if len(code) <= INIT_CODE_BYTES_MAX else b""
        pc = 0
        meter = self.meter
        while pc != END:
            if meter is not None:
                meter()
            pc = interpret(self, padded, marks, pc)


class FastMeteredComputation(FastComputation, MeteredComputation):
    """A call frame of the fast engine that can be interrupted: it regularly calls the `meter` callback, which may raise `Interrupted`."""


class FastInboundComputation(FastComputation, InboundComputation):
    """The fast engine's call frame for an incoming cross-shard call. Such calls pay extra gas for slow precompiles."""


class FastMeteredInboundComputation(FastMeteredComputation, MeteredInboundComputation):
    """An interruptible fast-engine frame for a call from another shard. Such calls pay extra gas for slow precompiles."""


class FastState(ShardState):
    """The state of the block being executed. It runs each message in a call frame of the fast engine."""

    computation_class: type[FastComputation]
    tracks_spare_gas = True
    """Whether to track how much less gas a call could have started with. Gas estimation needs this, but block execution does not."""

    def __init__(self, accounts: Accounts, context: BlockContext, config: ChainConfig, replay: ReplayFunction, programs: Programs) -> None:
        self.programs = programs
        super().__init__(accounts, context, config, replay)

    def use_meter(self, meter: Meter | None) -> None:
        self.meter = meter
        self.computation_class = FastMeteredComputation if meter is not None else FastComputation

    def use_inbound_prices(self, meter: Meter | None) -> None:
        self.meter = meter
        self.computation_class = FastMeteredInboundComputation if meter is not None else FastInboundComputation
