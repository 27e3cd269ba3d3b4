"""Call frames for the fast EVM engine that record `console.log` calls, contract creations and the outermost frame's result."""

from __future__ import annotations

from typing import Any

from eth.exceptions import Revert

from shard.engine.fast.computation import (
    FastComputation,
    FastInboundComputation,
    FastMeteredComputation,
    FastMeteredInboundComputation,
    FastState,
)
from shard.engine.interface import Meter
from shard.engine.reference.tracing.errors import geth_error
from shardnet.client.abis.console import CONSOLE
from shardnet.client.abis.proxies import IMPLEMENTATION_SLOT, forwarded_to
from shardnet.dev.output.records import CREATIONS_MAX, Record


class _Frame(FastComputation):
    """An EVM call frame that records `console.log` calls, contract creations and the top-level result for terminal output."""

    @classmethod
    def apply_message(cls, state: Any, message: Any, transaction_context: Any, parent_computation: Any = None) -> Any:
        if message.code_address == CONSOLE:
            state.record.add_console_call(message.data)
        elif message.is_create and len(state.creations) < CREATIONS_MAX:
            state.creations.append(message.storage_address)
        frame = super().apply_message(state, message, transaction_context, parent_computation)
        if not message.depth:
            state.outermost = frame
        return frame

    @classmethod
    def apply_outermost(cls, state: Any, message: Any, transaction_context: Any) -> FastComputation:
        frame = super().apply_outermost(state, message, transaction_context)
        state.outermost = frame
        return frame


class _MeteredFrame(_Frame, FastMeteredComputation):
    """An interruptible EVM call frame that records execution details for `shardnet dev` to print."""


class _InboundFrame(_Frame, FastInboundComputation):
    """A call frame inside an incoming cross-shard call. It records details for the terminal output."""


class _MeteredInboundFrame(_Frame, FastMeteredInboundComputation):
    """An interruptible call frame inside an incoming cross-shard call. It records details for the terminal output."""


class RecordingState(FastState):
    """A `FastState` whose EVM call frames write their execution details to `self.record`."""

    record: Record
    creations: list[bytes]
    outermost: Any

    def __init__(self, *arguments: Any) -> None:
        self.begin_record()
        super().__init__(*arguments)

    def use_meter(self, meter: Meter | None) -> None:
        self.meter = meter
        self.computation_class = _Frame if meter is None else _MeteredFrame

    def use_inbound_prices(self, meter: Meter | None) -> None:
        self.meter = meter
        self.computation_class = _InboundFrame if meter is None else _MeteredInboundFrame

    def begin_record(self) -> None:
        self.record = Record()
        self.creations = []
        self.outermost = None
        self.out_of_gas_depth = None

    def end_record(self, is_success: bool) -> Record:
        """Finish and return the record of the current call, which says what code ran and how it ended."""
        record = self.record
        frame = self.outermost
        if frame is not None and not frame.msg.is_create:
            record.code = frame.msg.code
            record.implementation_code = self._implementation_code(frame.msg.storage_address, record.code)
        if not is_success:
            is_known = frame is not None and frame.is_error
            record.error = geth_error(type(frame.error).__name__) if is_known else "refused by the network"
            record.revert_data = bytes(frame.output) if is_known else b""
            record.is_inner_out_of_gas = is_known and isinstance(frame.error, Revert) and not frame.output and self.out_of_gas_depth == 1
        else:
            # A creation may have been undone by a frame that failed later.
            record.created = [(address, code) for address in dict.fromkeys(self.creations) if (code := self.accounts.get_code(address))]
        self.begin_record()
        return record

    def _implementation_code(self, address: bytes, code: bytes) -> bytes:
        target = forwarded_to(code)
        if target is None and IMPLEMENTATION_SLOT in code:
            target = self.accounts.get_storage(address, int.from_bytes(IMPLEMENTATION_SLOT)).to_bytes(32)[12:]
        return b"" if target is None else self.accounts.get_code(target)
