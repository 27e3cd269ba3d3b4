"""The opcode-level tracer: geth's struct logs, in the format of the execution API specification."""

from __future__ import annotations

from typing import Any, cast

import msgspec
from eth.abc import ComputationAPI, MessageAPI
from eth.exceptions import FullStack, InsufficientStack, OutOfGas, Revert, VMError
from eth.vm import opcode_values

from primitives.forks import OSAKA, PRAGUE
from shard.engine.reference.computation import CLZ_OPCODE, ShardComputation
from shard.engine.reference.tracing.computation import InboundStepsComputation, StepsComputation, stack_item
from shard.engine.reference.tracing.errors import geth_error
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.views import TraceConfig

_encode = msgspec.json.Encoder().encode
_GETH_NAMES = {"SHA3": "KECCAK256", "SUICIDE": "SELFDESTRUCT", "DIFFICULTY": "PREVRANDAO"}
_CREATING = (opcode_values.CREATE, opcode_values.CREATE2)
_CALLING = (opcode_values.CALL, opcode_values.CALLCODE, opcode_values.DELEGATECALL, opcode_values.STATICCALL, *_CREATING)
_STORING = (opcode_values.SLOAD, opcode_values.SSTORE)
_STEP_ERRORS = (OutOfGas, InsufficientStack, FullStack)
"""Errors that geth shows in the failing opcode's own struct log. These are the errors that it detects before running an opcode."""
_STEP_BYTES = 200
"""Estimated size of one struct log in JSON, without stack, memory and storage."""


def _undefined(code: int) -> str:
    return f"opcode {code:#x} not defined"


def _name(code: int) -> str:
    opcode: Any = ShardComputation.opcodes.get(code)
    if opcode is None:
        return _undefined(code)
    name = str(getattr(opcode, "mnemonic", None) or opcode.__wrapped__.mnemonic)
    return _GETH_NAMES.get(name, name)


_NAMES = {
    fork: [_undefined(code) if code == CLZ_OPCODE and not fork.has_clz else _name(code) for code in range(256)] for fork in (PRAGUE, OSAKA)
}
"""For each fork, the names of the opcodes as geth's traces show them."""


class _OpenFrame:
    """The opcode tracer's bookkeeping for a call frame that is still running."""

    __slots__ = ("counter", "gas", "left", "refund", "slots")

    def __init__(self, refund: int, slots: dict[str, str]) -> None:
        self.counter = 0
        """Program counter of the next instruction."""
        self.refund = refund
        """Gas refund accumulated by the enclosing frames."""
        self.gas = 0
        """Gas left before the current step."""
        self.left = -1
        """Gas that this frame had left when its current opcode started a child call. -1 if the opcode has started none."""
        self.slots = slots
        """Storage slots that this frame's account has read or written, with their values, in hex."""


class StructLogTracer:
    """Records one struct log per opcode. A child frame's steps follow directly after the call that started it."""

    user_class = StepsComputation
    inbound_class = InboundStepsComputation

    def __init__(self, config: TraceConfig, budget: TraceBudget) -> None:
        self._config = config
        self._budget = budget
        self._steps: list[str] = []
        self._open: list[_OpenFrame] = []
        self._storage: dict[bytes, dict[str, str]] = {}
        self._output = b""
        self._limit = config.limit
        self.is_full = False
        """True once the requested maximum number of struct logs is reached. Logs that were already started are still completed."""

    def enter(self, message: MessageAPI, parent: ComputationAPI | None) -> None:
        slots = self._storage.setdefault(message.storage_address, {})
        if parent is None:
            self._open.append(_OpenFrame(cast(Any, message).refund, slots))
            return
        around = self._open[-1]
        around.left = parent.get_gas_meter().gas_remaining + (message.gas if message.is_create else 0)
        self._open.append(_OpenFrame(self._refund(parent, around), slots))

    @staticmethod
    def _refund(computation: ComputationAPI, frame: _OpenFrame) -> int:
        inside: Any = computation
        return frame.refund + int(inside._gas_meter.gas_refunded) + int(inside._effects.refund)

    def leave(self, computation: ComputationAPI) -> None:
        self._open.pop()
        if not self._open and (computation.is_success or isinstance(computation.error, Revert)):
            self._output = bytes(computation.output)
            self._budget.take(2 * len(self._output))

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        """Do nothing: struct logs do not list EVM logs."""

    def end_transaction(self) -> None:
        """Do nothing: struct logs do not need the final state."""

    def before(self, computation: ComputationAPI, code: int) -> tuple[int, str, str] | None:
        """Start the trace entry for the next opcode. Return its index and partial JSON, or None if the frame has no code."""
        inside: Any = computation
        if not inside.code._length_cache:
            return None
        frame = self._open[-1]
        config = self._config
        frame.gas = inside._gas_meter.gas_remaining
        frame.left = -1
        inside._gas_meter.requested = 0
        parts = [f'"depth":{len(self._open)}']
        refund = self._refund(computation, frame)
        if refund:
            parts.append(f'"refund":{refund}')
        if not config.disable_stack:
            words = [hex(v) if v.__class__ is int else hex(int.from_bytes(v, "big")) for v in inside._stack.values]
            parts.append('"stack":["' + '","'.join(words) + '"]' if words else '"stack":[]')
        if config.enable_memory and len(inside._memory):
            memory = inside._memory._bytes.hex()
            self._budget.take(len(memory))
            parts.append('"memory":["0x' + '","0x'.join(memory[i : i + 64] for i in range(0, len(memory), 64)) + '"]')
        if config.enable_return_data and inside.return_data:
            parts.append(f'"returnData":"0x{bytes(inside.return_data).hex()}"')
        if code in _STORING and not config.disable_storage:
            slot = stack_item(computation, 0)
            word = (
                stack_item(computation, 1)
                if code == opcode_values.SSTORE
                else computation.state.get_storage(computation.msg.storage_address, slot)
            )
            frame.slots[f"{slot:064x}"] = f"{word:064x}"
            parts.append('"storage":{' + ",".join(f'"0x{key}":"0x{value}"' for key, value in frame.slots.items()) + "}")
        details = ",".join(parts)
        self._budget.take(_STEP_BYTES + len(details))
        self._steps.append("")
        self.is_full = len(self._steps) == self._limit
        return len(self._steps) - 1, f'{{"pc":{frame.counter},"op":"{_NAMES[inside.state.fork][code]}","gas":{frame.gas}', details

    def after(self, computation: ComputationAPI, code: int, place: tuple[int, str, str] | None) -> None:
        """Add the gas cost to the trace entry of an opcode that did not fail. `place` is the value that `before` returned."""
        inside: Any = computation
        frame = self._open[-1]
        frame.counter = inside.code.program_counter
        if place is not None:
            left = frame.left if frame.left >= 0 and code in _CALLING else inside._gas_meter.gas_remaining
            self._steps[place[0]] = f'{place[1]},"gasCost":{frame.gas - left},{place[2]}}}'

    def failed(self, computation: ComputationAPI, code: int, place: tuple[int, str, str] | None, error: VMError) -> None:
        """Complete the trace entry of an opcode that failed or reverted. `place` is the value that `before` returned."""
        if place is None:
            return
        inside: Any = computation
        cost = self._open[-1].gas - inside._gas_meter.gas_remaining
        if isinstance(error, OutOfGas):
            cost += inside._gas_meter.requested
        error_field = f',"error":"{geth_error(type(error).__name__)}"' if isinstance(error, _STEP_ERRORS) else ""
        self._steps[place[0]] = f'{place[1]},"gasCost":{cost},{place[2]}{error_field}}}'

    def result(self, traced: TracedTransaction) -> bytes:
        head = {"gas": traced.gas_used, "failed": not traced.success, "returnValue": "0x" + self._output.hex()}
        return _encode(head)[:-1] + b',"structLogs":[' + ",".join(self._steps).encode() + b"]}"
