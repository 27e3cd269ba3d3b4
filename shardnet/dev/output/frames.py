"""Extends the fast EVM engine's state to record `console.log` calls, contract creations and the outermost frame's result."""

from __future__ import annotations

from typing import Any, NamedTuple

from eth.exceptions import Revert

from primitives.evm.proxies import IMPLEMENTATION_SLOT, forwarded_to
from shard.engine.fast.state import FastState
from shard.engine.interface import Meter
from shard.engine.native.host import Result
from shard.engine.reference.computation import InboundComputation, MeteredComputation, MeteredInboundComputation, ShardComputation
from shard.engine.reference.tracing.errors import geth_error
from shard.engine.reference.tracing.tracer import FrameTracer
from shardnet.client.abis.console import CONSOLE
from shardnet.dev.output.records import CREATIONS_MAX, Record


class _Ending(NamedTuple):
    """An outermost message, and how it has ended."""

    message: Any
    error: type[Exception] | None
    output: bytes


class _Frame(ShardComputation):
    """A py-evm call frame that records as the native interpreter does. It opens each outermost frame, and runs what native code cannot."""

    @classmethod
    def apply_message(cls, state: Any, message: Any, transaction_context: Any, parent_computation: Any = None) -> Any:
        if message.is_create:
            state.note_creation(message.storage_address)
        elif not message.code:
            state.note_empty_call(message.code_address, message.data)
        return cls._note_ending(super().apply_message(state, message, transaction_context, parent_computation))

    @classmethod
    def apply_create_message(cls, state: Any, message: Any, transaction_context: Any, parent_computation: Any = None) -> Any:
        # A creation can still fail after its code has run.
        return cls._note_ending(super().apply_create_message(state, message, transaction_context, parent_computation))

    @staticmethod
    def _note_ending(frame: Any) -> Any:
        if not frame.msg.depth:
            frame.state.outermost = _Ending(frame.msg, type(frame.error) if frame.is_error else None, bytes(frame.output))
        return frame


class _MeteredFrame(_Frame, MeteredComputation):
    """An interruptible EVM call frame that records execution details for `shardnet dev` to print."""


class _InboundFrame(_Frame, InboundComputation):
    """A call frame inside an incoming cross-shard call. It records details for the terminal output."""


class _MeteredInboundFrame(_Frame, MeteredInboundComputation):
    """An interruptible call frame inside an incoming cross-shard call. It records details for the terminal output."""


class RecordingState(FastState):
    """A `FastState` whose EVM call frames write their execution details to `self.record`."""

    record: Record
    creations: list[bytes]
    outermost: _Ending | None
    watched_addresses = frozenset({CONSOLE})

    def __init__(self, *arguments: Any) -> None:
        self.begin_record()
        super().__init__(*arguments)

    def use_meter(self, meter: Meter | None) -> None:
        super().use_meter(meter)
        self.computation_class = _Frame if meter is None else _MeteredFrame

    def use_inbound_prices(self, meter: Meter | None) -> None:
        super().use_inbound_prices(meter)
        self.computation_class = _InboundFrame if meter is None else _MeteredInboundFrame

    def run_natively(self, message: Any, context: Any, is_mandatory: bool = False, tracer: FrameTracer | None = None) -> Result | None:
        result = super().run_natively(message, context, is_mandatory, tracer)
        if result is None:
            # The message runs again from its start. Only a creation has been noted before its code ran.
            self.record = Record()
            self.creations = [message.storage_address] if message.is_create else []
        else:
            self.outermost = _Ending(message, result.error, result.output)
        return result

    def note_empty_call(self, address: bytes, data: memoryview) -> None:
        if address == CONSOLE:
            self.record.add_console_call(data)

    def note_creation(self, address: bytes) -> None:
        if len(self.creations) < CREATIONS_MAX:
            self.creations.append(address)

    def begin_record(self) -> None:
        self.record = Record()
        self.creations = []
        self.outermost = None
        self.out_of_gas_depth = None

    def end_record(self, is_success: bool, early_error: str) -> Record:
        """Finish and return the record of the current call, which says what code ran and how it ended.

        `early_error` is the cause of a failure that no frame has reported.
        """
        record = self.record
        ending = self.outermost
        if ending is not None and not ending.message.is_create:
            record.code = ending.message.code
            record.implementation_code = self._implementation_code(ending.message.storage_address, record.code)
        if is_success:
            # A creation may have been undone by a frame that failed later.
            record.created = [(address, code) for address in dict.fromkeys(self.creations) if (code := self.accounts.get_code(address))]
        elif ending is None or ending.error is None:
            record.error = early_error
        else:
            record.error = geth_error(ending.error.__name__)
            record.revert_data = ending.output
            record.is_inner_out_of_gas = ending.error is Revert and not ending.output and self.out_of_gas_depth == 1
        self.begin_record()
        return record

    def _implementation_code(self, address: bytes, code: bytes) -> bytes:
        target = forwarded_to(code)
        if target is None and IMPLEMENTATION_SLOT in code:
            target = self.accounts.get_storage(address, int.from_bytes(IMPLEMENTATION_SLOT)).to_bytes(32)[12:]
        return b"" if target is None else self.accounts.get_code(target)
