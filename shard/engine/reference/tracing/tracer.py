"""The tracer interface, and the size limit of traces."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Protocol

from eth.abc import ComputationAPI, MessageAPI

from primitives.errors import InvalidQuery, QueryReason
from shard.views import TRACE_BYTES_MAX


class TraceBudget:
    """The number of JSON bytes that the traces of one request may still use."""

    def __init__(self, bytes_max: int = TRACE_BYTES_MAX) -> None:
        self._max = bytes_max
        self._left = bytes_max

    def take(self, size: int) -> None:
        """Subtract `size` bytes from the budget. Raise `InvalidQuery` (OVER_LIMIT) if the budget is exceeded."""
        self._left -= size
        if self._left < 0:
            raise InvalidQuery(QueryReason.OVER_LIMIT, f"trace is over the limit of {self._max} bytes: reduce it with the tracer's options")


@dataclass(frozen=True, slots=True)
class TracedTransaction:
    """The inputs and result of the traced transaction or call, without its nested calls."""

    sender: bytes
    to: bytes | None
    """The recipient, or None for a contract creation."""
    value: int
    data: bytes
    gas: int
    gas_used: int
    success: bool
    error: str
    """Error to show in the trace if the transaction failed before any EVM code ran. Empty if the transaction succeeded."""


class Tracer(Protocol):
    """Observer of one transaction's execution. Any method may raise `InvalidQuery` if the trace grows too large."""

    user_class: type[Any]
    """Call frame class that this tracer needs for user transactions."""
    inbound_class: type[Any]
    """Call frame class that this tracer needs for cross-shard calls."""

    def enter(self, message: MessageAPI, parent: ComputationAPI | None) -> None:
        """Handle the start of a call frame."""

    def leave(self, computation: ComputationAPI) -> None:
        """Handle the end of the innermost frame, whose state changes have been applied or reverted."""

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        """Handle a log emitted by the innermost frame."""

    def end_transaction(self) -> None:
        """Handle the end of the transaction. Fees are settled, and the undo log is still available."""

    def result(self, traced: TracedTransaction) -> bytes:
        """Return the finished trace as JSON."""


class FrameTracer(Protocol):
    """Observer of inner frames and logs that needs none of py-evm's objects. The native interpreter can report to it."""

    def open_frame(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        """Handle the start of a frame. `kind` is the name of its opcode, and `to` is the address that the instruction named or created."""

    def close_frame(self, gas_used: int, error: type[Exception] | None, output: bytes) -> None:
        """Handle the end of the innermost frame."""

    def unfunded(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        """Handle a call that did not start, because its sender has less than `value`."""

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        """Handle a log emitted by the innermost frame."""

    def destroyed(self, address: bytes, beneficiary: bytes, balance: int) -> None:
        """Handle a SELFDESTRUCT of the innermost frame."""
