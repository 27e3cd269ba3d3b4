"""geth's erc7562Tracer, with which ERC-4337 bundlers check the validation rules of a user operation (ERC-7562)."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, cast

from eth.abc import ComputationAPI, OpcodeAPI
from eth.vm import opcode_values as op
from eth.vm.logic.invalid import InvalidOpcode

from shard.engine.reference.tracing.computation import ADDRESS_MASK, FramesComputation, Run, stack_item, tracer_of
from shard.engine.reference.tracing.frames import CallTracer, Frame
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.views import TraceConfig

ENTRY_BYTES = 80
"""Estimated JSON size of one recorded slot, opcode or address."""
_CODE_OPCODES = frozenset({op.EXTCODEHASH, op.EXTCODESIZE, op.EXTCODECOPY})
_CALLS = frozenset({op.CALL, op.CALLCODE, op.DELEGATECALL, op.STATICCALL})
IGNORED = frozenset(
    {
        *range(op.PUSH0, op.SWAP16 + 1),
        op.POP,
        op.ADD,
        op.SUB,
        op.MUL,
        op.DIV,
        op.EQ,
        op.LT,
        op.GT,
        op.SLT,
        op.SGT,
        op.SHL,
        op.SHR,
        op.AND,
        op.OR,
        op.NOT,
        op.ISZERO,
    }
)
"""Opcodes that the ERC-7562 tracer leaves out of its opcode counts by default. A request can supply its own list."""


@dataclass(slots=True)
class ValidationFrame(Frame):
    """A call frame of an ERC-7562 trace, with the slots, opcodes and contracts that it used."""

    reads: dict[str, list[str]] = field(default_factory=dict)
    """Original value of each slot that the frame read before writing it."""
    counts: dict[str, dict[str, int]] = field(default_factory=lambda: {"writes": {}, "transientReads": {}, "transientWrites": {}})
    code_accesses: list[str] = field(default_factory=list)
    used: dict[str, int] = field(default_factory=dict)
    sizes: dict[str, dict[str, int]] = field(default_factory=dict)
    keccak: list[str] = field(default_factory=list)
    """Inputs of all KECCAK256 instructions in the transaction. Only the top-level frame has them."""

    def body(self, with_logs: bool) -> dict[str, object]:
        body = Frame.body(self, with_logs)
        body |= {
            "accessedSlots": {"reads": self.reads, **self.counts},
            "extCodeAccessInfo": self.code_accesses,
            "usedOpcodes": self.used,
            "contractSize": self.sizes,
            "outOfGas": bool(self.depth) and self.error == "out of gas",
        }
        return body | ({"keccak": self.keccak} if self.keccak else {})


def _word(value: int) -> str:
    return f"0x{value:064x}"


def _observed(code: int, original: Run) -> Run:
    def step(computation: ComputationAPI) -> Any:
        tracer = tracer_of(computation.state)
        tracer.step(computation, code)
        if code != op.SHA3:
            return original(computation)
        start = stack_item(computation, 0)
        size = stack_item(computation, 1)
        original(computation)
        # Only after the opcode has run is memory known to cover this range.
        tracer.hashed(bytes(cast(Any, computation)._memory._bytes[start : start + size]) if size else b"")
        return None

    return step


class ValidationComputation(FramesComputation):
    """A call frame that reports every opcode to the ERC-7562 tracer before executing it."""

    opcodes = {  # noqa: RUF012
        code: cast(OpcodeAPI, _observed(code, cast(Run, FramesComputation.opcodes.get(code) or InvalidOpcode(code)))) for code in range(256)
    }


class InboundValidationComputation(ValidationComputation):
    """The EVM frame that erc7562Tracer uses to trace an incoming cross-shard call."""

    is_mandatory = True


class ValidationTracer(CallTracer):
    """geth's erc7562Tracer: a call tracer that also records each frame's storage accesses, opcodes and code accesses."""

    user_class = ValidationComputation
    inbound_class = InboundValidationComputation
    frame_class = ValidationFrame

    def __init__(self, config: TraceConfig, budget: TraceBudget) -> None:
        super().__init__(config, budget)
        self._ignored = IGNORED if config.ignored_opcodes is None else frozenset(config.ignored_opcodes)
        self._last: tuple[int, int] | None = None
        """The last opcode executed in any frame, and the top stack item at that moment."""
        self._hashed: set[bytes] = set()

    def step(self, computation: ComputationAPI, code: int) -> None:
        """Record an opcode that is about to run, in the same way as geth's tracer."""
        if not self._open or not cast(Any, computation).code._length_cache:
            return
        frame = cast(ValidationFrame, self._open[-1][0])
        if code in (op.REVERT, op.RETURN):
            self._last = None
        last, top = self._last or (None, 0)
        if last in _CODE_OPCODES and not (last == op.EXTCODESIZE and code == op.ISZERO):
            self._budget.take(ENTRY_BYTES)
            frame.code_accesses.append(f"0x{top & ADDRESS_MASK:040x}")
        if code in _CODE_OPCODES or code in _CALLS:
            self._note_size(computation, code, frame)
        if last == op.GAS and code not in _CALLS:
            self._count(frame.used, hex(op.GAS))
        if code != op.GAS and code not in self._ignored:
            self._count(frame.used, hex(code))
        self._note_slot(computation, code, frame)
        self._last = code, stack_item(computation, 0)

    def _count(self, counts: dict[str, int], key: str) -> None:
        if key not in counts:
            self._budget.take(ENTRY_BYTES)
        counts[key] = counts.get(key, 0) + 1

    def _note_size(self, computation: ComputationAPI, code: int, frame: ValidationFrame) -> None:
        address = (stack_item(computation, int(code in _CALLS)) & ADDRESS_MASK).to_bytes(20, "big")
        key = "0x" + address.hex()
        if key not in frame.sizes:
            self._budget.take(ENTRY_BYTES)
            frame.sizes[key] = {"contractSize": len(computation.state.get_code(cast(Any, address))), "opcode": code}

    def _note_slot(self, computation: ComputationAPI, code: int, frame: ValidationFrame) -> None:
        slot = stack_item(computation, 0)
        if code == op.SLOAD:
            key = _word(slot)
            if key not in frame.reads and key not in frame.counts["writes"]:
                self._budget.take(2 * ENTRY_BYTES)
                frame.reads[key] = [_word(computation.state.get_storage(computation.msg.storage_address, slot))]
        elif code in _SLOTS:
            self._count(frame.counts[_SLOTS[code]], _word(slot))

    def hashed(self, preimage: bytes) -> None:
        if preimage not in self._hashed:
            self._budget.take(2 * len(preimage) + ENTRY_BYTES)
            self._hashed.add(preimage)

    def result(self, traced: TracedTransaction) -> bytes:
        top = cast(ValidationFrame, self.frames(traced)[0])
        top.keccak = ["0x" + preimage.hex() for preimage in sorted(self._hashed)]
        return super().result(traced)


_SLOTS = {op.SSTORE: "writes", op.TLOAD: "transientReads", op.TSTORE: "transientWrites"}
