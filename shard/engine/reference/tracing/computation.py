"""Call frame classes that report to a tracer, at three levels of detail: frames and logs, call types, and every opcode."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from eth.abc import ComputationAPI, MessageAPI, OpcodeAPI, StateAPI, TransactionContextAPI
from eth.exceptions import Halt, VMError
from eth.vm import opcode_values
from eth.vm.gas_meter import GasMeter, allow_negative_refund_strategy
from eth.vm.logic.invalid import InvalidOpcode
from eth_typing import Address

from shard.engine.reference.computation import MeteredComputation
from shard.engine.reference.creation import check_init_code

Run = Callable[..., Any]
ADDRESS_MASK = 2**160 - 1


def tracer_of(state: object) -> Any:
    """Return the tracer attached to a `TracedState`."""
    return cast(Any, state).tracer


class ReportsFrames(MeteredComputation):
    """Base class for call frames that report their start and end to the tracer."""

    @classmethod
    def apply_message(
        cls,
        state: StateAPI,
        message: MessageAPI,
        transaction_context: TransactionContextAPI,
        parent_computation: ComputationAPI | None = None,
    ) -> ComputationAPI:
        """Execute a call and report its frame to the tracer. Creations are reported by `apply_create_message` instead."""
        if message.is_create:
            return super().apply_message(state, message, transaction_context, parent_computation)
        tracer = tracer_of(state)
        tracer.enter(message, parent_computation)
        computation = super().apply_message(state, message, transaction_context, parent_computation)
        tracer.leave(computation)
        return computation

    @classmethod
    def apply_create_message(
        cls,
        state: StateAPI,
        message: MessageAPI,
        transaction_context: TransactionContextAPI,
        parent_computation: ComputationAPI | None = None,
    ) -> ComputationAPI:
        # Oversized init code fails the caller's frame, and starts no frame of its own.
        check_init_code(cast(Any, state).prices, len(message.code))
        tracer = tracer_of(state)
        tracer.enter(message, parent_computation)
        computation = super().apply_create_message(state, message, transaction_context, parent_computation)
        tracer.leave(computation)
        return computation


class TracedComputation(ReportsFrames):
    """A call frame that reports its start, its end and its logs to the tracer."""

    def add_log_entry(self, account: Address, topics: tuple[int, ...], data: bytes) -> None:
        super().add_log_entry(account, topics, data)
        tracer_of(self.state).log(account, topics, data)


class InboundTracedComputation(TracedComputation):
    """A call frame for tracing an incoming cross-shard call. Such calls pay extra gas for slow precompiles."""

    is_mandatory = True


def stack_item(computation: ComputationAPI, depth: int) -> int:
    """Return the stack item at `depth` (0 is the top) as an integer, or 0 if the stack is not that deep."""
    values = cast(Any, computation)._stack.values
    if depth >= len(values):
        return 0
    value = values[-1 - depth]
    return value if isinstance(value, int) else int.from_bytes(value, "big")


def _calling(kind: str, original: Run) -> Run:
    def step(computation: ComputationAPI) -> Any:
        # After an EIP-7702 delegation is resolved, the message no longer names the account that was called.
        tracer_of(computation.state).next_call = kind, (stack_item(computation, 1) & ADDRESS_MASK).to_bytes(20, "big")
        return original(computation)

    def paying_step(computation: FramesComputation) -> None:
        to, value, start, size = (stack_item(computation, depth) for depth in range(1, 5))
        computation.returned_gas = None
        step(computation)
        sender = computation.msg.storage_address
        # A call that started and failed has left the balance as it was, which was enough.
        if value and not stack_item(computation, 0) and computation.state.get_balance(sender) < value:
            tracer_of(computation.state).unfunded(
                kind=kind,
                sender=sender,
                to=(to & ADDRESS_MASK).to_bytes(20, "big"),
                value=value,
                gas=computation.returned_gas,
                data=computation.memory_read_bytes(start, size) if size else b"",
            )

    return paying_step if kind in ("CALL", "CALLCODE") else step


def _creating(kind: str, original: Run) -> Run:
    def step(computation: ComputationAPI) -> Any:
        tracer_of(computation.state).next_call = kind, None
        return original(computation)

    return step


def _ending(original: Run) -> Run:
    def step(computation: ComputationAPI) -> Any:
        address = computation.msg.storage_address
        beneficiary = (stack_item(computation, 0) & ADDRESS_MASK).to_bytes(20, "big")
        balance = computation.state.get_balance(address)
        try:
            return original(computation)
        except Halt:
            tracer_of(computation.state).destroyed(address, beneficiary, balance)
            raise

    return step


def _framed(opcodes: dict[int, OpcodeAPI]) -> dict[int, OpcodeAPI]:
    traced: dict[int, Any] = dict(opcodes)
    for code, kind in (
        (opcode_values.CALL, "CALL"),
        (opcode_values.CALLCODE, "CALLCODE"),
        (opcode_values.DELEGATECALL, "DELEGATECALL"),
        (opcode_values.STATICCALL, "STATICCALL"),
    ):
        traced[code] = _calling(kind, traced[code])
    for code, kind in ((opcode_values.CREATE, "CREATE"), (opcode_values.CREATE2, "CREATE2")):
        traced[code] = _creating(kind, traced[code])
    traced[opcode_values.SELFDESTRUCT] = _ending(traced[opcode_values.SELFDESTRUCT])
    return traced


class FramesComputation(TracedComputation):
    """A traced call frame that also reports SELFDESTRUCT and the opcode (such as CALL) that starts each child frame."""

    opcodes = _framed(cast(Any, MeteredComputation.opcodes))
    returned_gas: int | None = None
    """The gas that the current call has given back. For a call that did not start, that is all the gas that it was offered."""

    def return_gas(self, amount: int) -> None:
        if self.returned_gas is None:
            self.returned_gas = amount
        super().return_gas(amount)


class InboundFramesComputation(FramesComputation):
    """The call frame for tracing an incoming cross-shard call. Such calls have their own gas prices for precompiles."""

    is_mandatory = True


def _stepping(code: int, original: Run) -> Run:
    def step(computation: ComputationAPI) -> Any:
        tracer = tracer_of(computation.state)
        if tracer.is_full:
            return original(computation)
        place = tracer.before(computation, code)
        try:
            original(computation)
        except Halt:
            tracer.after(computation, code, place)
            raise
        except VMError as error:
            tracer.failed(computation, code, place, error)
            raise
        tracer.after(computation, code, place)
        return None

    return step


class RecordingGasMeter(GasMeter):
    """A gas meter that records the charges of the current opcode. A trace shows them even if they fail, or a call returns the gas."""

    requested = 0
    """Amount of the last charge."""
    left = 0
    """Gas left after the last charge."""
    creation_charges = 0
    """Number of charges by CREATE or CREATE2. The first is the opcode's price, and the second is the gas for the new frame."""
    state_gas = 0
    """State gas that the opcode has asked for, or the negative amount that it has refilled (EIP-8037)."""
    spilled = 0
    """The part of that charge that the frame's own gas has paid."""

    def start_step(self) -> None:
        self.requested = 0
        self.left = self.gas_remaining
        self.creation_charges = 0
        self.state_gas = 0
        self.spilled = 0

    def consume_gas(self, amount: int, reason: str) -> None:
        self.requested = amount
        self.creation_charges += reason in ("CREATE", "CREATE2")
        super().consume_gas(amount, reason)
        self.left = self.gas_remaining


class StepsComputation(TracedComputation):
    """A call frame that reports every opcode to the tracer."""

    opcodes = {  # noqa: RUF012
        code: cast(OpcodeAPI, _stepping(code, cast(Run, MeteredComputation.opcodes.get(code) or InvalidOpcode(code))))
        for code in range(256)
    }

    def _configure_gas_meter(self) -> GasMeter:
        return RecordingGasMeter(self.msg.gas, allow_negative_refund_strategy)

    def pay_state_gas(self, amount: int) -> None:
        meter = self._gas_meter
        before = meter.gas_remaining
        meter.state_gas += amount
        try:
            super().pay_state_gas(amount)
        finally:
            meter.spilled += before - meter.gas_remaining
            meter.requested = 0

    def refill_state_gas(self, amount: int) -> None:
        # A failed call or creation refills its own charge. Its step shows that charge, as it shows the gas passed on.
        self._gas_meter.state_gas = self._gas_meter.state_gas or -amount
        super().refill_state_gas(amount)


class InboundStepsComputation(StepsComputation):
    """A call frame that is traced opcode by opcode, and runs during the delivery of a cross-shard call."""

    is_mandatory = True
