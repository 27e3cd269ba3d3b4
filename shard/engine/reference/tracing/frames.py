"""Tracers of a transaction's call frames: geth's callTracer, and Otterscan's flat formats."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, cast

import msgspec
from eth.abc import ComputationAPI, MessageAPI
from eth.exceptions import InsufficientFunds

from shard.engine.reference.tracing.computation import FramesComputation, InboundFramesComputation
from shard.engine.reference.tracing.errors import geth_error
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.reverts import revert_reason
from shard.views import TraceConfig

FRAME_BYTES = 320
"""Estimated size of a call frame in JSON, without its input and output."""
LOG_BYTES = 192
_encode = msgspec.json.Encoder().encode
_VALUELESS = ("STATICCALL",)
_CREATIONS = ("CREATE", "CREATE2")
_INTERNAL = {"CREATE": 2, "CREATE2": 3, "SELFDESTRUCT": 1, "CALL": 0}
"""Otterscan's numeric code for each kind of operation that ots_getInternalOperations reports."""


def _data(value: bytes) -> str:
    return "0x" + value.hex()


@dataclass(slots=True)
class Frame:
    """One call frame of a call trace."""

    kind: str
    depth: int
    sender: bytes
    to: bytes | None
    """The called address, or the address of the created contract. Like geth, the JSON omits it if the creation failed."""
    value: int
    gas: int
    data: bytes
    gas_used: int = 0
    output: bytes = b""
    error: str = ""
    inner: int = 0
    """Number of calls that this frame has made directly so far."""
    logs: list[dict[str, object]] = field(default_factory=list)

    def body(self, with_logs: bool) -> dict[str, object]:
        """Return the frame's JSON object, without its child frames."""
        body: dict[str, object] = {"from": _data(self.sender), "gas": hex(self.gas), "gasUsed": hex(self.gas_used)}
        if self.to is not None and not (self.error and self.kind in _CREATIONS):
            body["to"] = _data(self.to)
        body["input"] = _data(self.data)
        if self.output:
            body["output"] = _data(self.output)
        if self.error:
            body["error"] = self.error
            if reason := revert_reason(self.output):
                body["revertReason"] = reason
        if with_logs and self.logs:
            body["logs"] = self.logs
        if self.kind not in _VALUELESS:
            body["value"] = hex(self.value)
        body["type"] = self.kind
        return body


class CallTracer:
    """geth's callTracer: records every call frame, in the order in which they start."""

    user_class: type[Any] = FramesComputation
    inbound_class: type[Any] = InboundFramesComputation
    frame_class = Frame

    def __init__(self, config: TraceConfig, budget: TraceBudget) -> None:
        self._config = config
        self._budget = budget
        self._frames: list[Frame] = []
        self._open: list[tuple[Frame, int]] = []
        """Stack of the running frames, each with its index in the list of all frames."""
        self._skipped = 0
        """Number of running frames that are left out of the trace, for example because the request set `onlyTopCall`."""
        self.next_log = 0
        """Index in the block of the next log. The logs of a failed frame give their indices back, as they are in no receipt."""
        self._first_logs: list[int] = []
        """The value of `next_log` at the start of each running frame, including the frames that are left out."""
        self.next_call: tuple[str, bytes | None] = ("CALL", None)
        """Opcode name and target address of the call that the current instruction is about to make."""

    def enter(self, message: MessageAPI, parent: ComputationAPI | None) -> None:
        kind, to = self.next_call if parent is not None else ("CREATE" if message.is_create else "CALL", None)
        self.open_frame(
            kind=kind,
            # A DELEGATECALL message keeps the outer sender, but geth reports the calling contract.
            sender=message.sender if parent is None else parent.msg.storage_address,
            to=message.storage_address if message.is_create or to is None else to,
            value=message.value,
            gas=message.gas,
            data=bytes(message.code if message.is_create else message.data),
        )

    def leave(self, computation: ComputationAPI) -> None:
        error = None if computation.is_success else type(computation.error)
        self.close_frame(computation.get_gas_used(), error, bytes(computation.output))

    def open_frame(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        """Record the start of a frame. `data` is the input of a call, or the init code of a creation."""
        self._first_logs.append(self.next_log)
        # The delivery of a refused move runs a second top-level call, to send it back. A trace has only one root.
        if self._skipped or (self._config.only_top_call and self._open) or (self._frames and not self._open):
            self._skipped += 1
            return
        self._budget.take(FRAME_BYTES + 2 * len(data))
        frame = self.frame_class(kind=kind, depth=len(self._open), sender=sender, to=to, value=value, gas=gas, data=data)
        if self._open:
            self._open[-1][0].inner += 1
        self._open.append((frame, len(self._frames)))
        self._frames.append(frame)

    def close_frame(self, gas_used: int, error: type[Exception] | None, output: bytes) -> None:
        """Record the end of the innermost frame. Only a success or a revert has output."""
        first_log = self._first_logs.pop()
        if error is not None:
            self.next_log = first_log
        if self._skipped:
            self._skipped -= 1
            return
        frame, place = self._open.pop()
        frame.gas_used = gas_used
        frame.output = output
        if error is not None:
            frame.error = geth_error(error.__name__)
            for failed in self._frames[place:]:
                failed.logs = []
        self._budget.take(2 * len(output))

    def unfunded(self, *, kind: str, sender: bytes, to: bytes, value: int, gas: int, data: bytes) -> None:
        """Record a call that did not start, because its sender has less than `value`. geth shows it as a frame that uses no gas."""
        self.open_frame(kind=kind, sender=sender, to=to, value=value, gas=gas, data=data)
        self.close_frame(0, InsufficientFunds, b"")

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        index = self.next_log
        self.next_log += 1
        if not self._config.with_log or self._skipped:
            return
        self._budget.take(LOG_BYTES + 2 * len(data) + 70 * len(topics))
        frame = self._open[-1][0]
        fields: dict[str, object] = {"address": _data(address), "topics": [f"0x{topic:064x}" for topic in topics], "data": _data(data)}
        frame.logs.append({"index": hex(index), **fields, "position": hex(frame.inner)})

    def destroyed(self, address: bytes, beneficiary: bytes, balance: int) -> None:
        """Record a SELFDESTRUCT, which the trace shows as one more frame."""
        if self._skipped or self._config.only_top_call:
            return
        self._budget.take(FRAME_BYTES)
        self._open[-1][0].inner += 1
        self._frames.append(
            self.frame_class(kind="SELFDESTRUCT", depth=len(self._open), sender=address, to=beneficiary, value=balance, gas=0, data=b"")
        )

    def end_transaction(self) -> None:
        """Do nothing: call traces do not need the final state."""

    def frames(self, traced: TracedTransaction) -> Sequence[Frame]:
        """Return all call frames. The first is the top-level frame, whose gas figures are those of the whole transaction."""
        if not self._frames:
            kind = "CREATE" if traced.to is None else "CALL"
            frame = self.frame_class(kind=kind, depth=0, sender=traced.sender, to=traced.to, value=traced.value, gas=0, data=traced.data)
            self._frames.append(frame)
        top = self._frames[0]
        # The shard can reject a delivery whose frame has succeeded.
        top.error = top.error or traced.error
        if top.error:
            for failed in self._frames:
                failed.logs = []
        top.gas = traced.gas
        top.gas_used = traced.gas_used
        return self._frames

    def result(self, traced: TracedTransaction) -> bytes:
        return b"".join(_nested(self.frames(traced), self._config.with_log))


def _nested(frames: Sequence[Frame], with_logs: bool) -> Iterator[bytes]:
    """Yield the frames as nested JSON without recursion, because calls can nest 1,024 deep."""
    depth = 0
    for i, frame in enumerate(frames):
        if frame.depth > depth:
            yield b',"calls":['
        elif i:
            yield b"}" + b"]}" * (depth - frame.depth) + b","
        depth = frame.depth
        yield _encode(frame.body(with_logs))[:-1]
    yield b"}" + b"]}" * depth


class FlatTracer(CallTracer):
    """Tracer for ots_traceTransaction: a flat list of frames with their depth. Unlike geth, it shows a failed creation's address."""

    def result(self, traced: TracedTransaction) -> bytes:
        return _encode(
            [
                {
                    "type": frame.kind,
                    "depth": frame.depth,
                    "from": _data(frame.sender),
                    "to": None if frame.to is None else _data(frame.to),
                    "value": None if frame.kind in (*_VALUELESS, "DELEGATECALL") else hex(frame.value),
                    "input": _data(frame.data),
                    "output": _data(frame.output),
                }
                for frame in self.frames(traced)
            ]
        )


class InternalTracer(CallTracer):
    """Tracer for ots_getInternalOperations: a transaction's successful internal transfers, creations and self-destructs."""

    def result(self, traced: TracedTransaction) -> bytes:
        found: list[dict[str, Any]] = []
        failed: int | None = None
        for frame in self.frames(traced):
            if failed is not None and frame.depth > failed:
                continue
            failed = frame.depth if frame.error else None
            if failed is not None or not frame.depth or frame.kind not in _INTERNAL or (frame.kind == "CALL" and not frame.value):
                continue
            to = _data(cast(bytes, frame.to))
            found.append({"type": _INTERNAL[frame.kind], "from": _data(frame.sender), "to": to, "value": hex(frame.value)})
        return _encode(found)


class NoopTracer(CallTracer):
    """geth's noopTracer: the transaction runs, and its trace is an empty object."""

    def __init__(self, config: TraceConfig, budget: TraceBudget) -> None:
        super().__init__(TraceConfig(only_top_call=True), budget)

    def result(self, traced: TracedTransaction) -> bytes:
        return b"{}"


class ErrorTracer(CallTracer):
    """Tracer for ots_getTransactionError: the raw revert data of a failed transaction."""

    def result(self, traced: TracedTransaction) -> bytes:
        top = self.frames(traced)[0]
        return _encode(_data(top.output if top.error else b""))
