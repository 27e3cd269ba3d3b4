"""The opcode-level tracer: one struct log per executed opcode."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, cast

import msgspec
from eth.abc import ComputationAPI, MessageAPI
from eth.exceptions import OutOfGas, Revert, VMError
from eth.vm import opcode_values

from primitives.forks import FORKS, Fork
from shard.engine.reference.computation import ShardComputation
from shard.engine.reference.tracing.computation import InboundStepsComputation, StepsComputation, stack_item
from shard.engine.reference.tracing.step_fields import FIELDS
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.views import TraceConfig

_encode = msgspec.json.Encoder().encode
_GETH_NAMES = {"SHA3": "KECCAK256", "SUICIDE": "SELFDESTRUCT", "DIFFICULTY": "PREVRANDAO"}
_CREATING = (opcode_values.CREATE, opcode_values.CREATE2)
_STORING = (opcode_values.SLOAD, opcode_values.SSTORE)
_INVALID = 0xFE
_STEP_BYTES = 200
"""Estimated size of one struct log in JSON, without stack, memory and storage."""


def _undefined(code: int) -> str:
    return f"opcode {code:#x} not defined"


def _state_gas_cost(gas: int) -> str:
    return f',"stateGasCost":{gas}' if gas else ""


def _name(code: int, fork: Fork) -> str:
    if code not in fork.instructions:
        return "INVALID" if code == _INVALID else _undefined(code)
    opcode: Any = ShardComputation.opcodes[code]
    name = str(getattr(opcode, "mnemonic", None) or opcode.__wrapped__.mnemonic)
    return _GETH_NAMES.get(name, name)


_NAMES = {fork: [_name(code, fork) for code in range(256)] for fork in FORKS}
"""For each fork, the names of the opcodes as geth's traces show them."""


@dataclass(slots=True)
class _Storage:
    """The slots that an account has read or written with their values, and the same as a field of a struct log."""

    slots: dict[int, int]
    field: str


class _OpenFrame:
    """The opcode tracer's bookkeeping for a call frame that is still running."""

    __slots__ = ("accessed_slot", "counter", "gas", "memory", "memory_field", "refund", "replaced_word", "storage")

    def __init__(self, refund: int, storage: _Storage) -> None:
        self.counter = 0
        """Program counter of the next instruction."""
        self.refund = refund
        """Gas refund accumulated by the enclosing frames."""
        self.gas = 0
        """Gas left before the current step."""
        self.storage = storage
        self.accessed_slot = 0
        """The slot of the last SLOAD or SSTORE."""
        self.replaced_word: int | None = None
        """The value that `storage` had for that slot before, or None if it lacked the slot."""
        self.memory: bytes | None = None
        """The memory that `memory_field` shows. Most steps leave it unchanged, so they share the field."""
        self.memory_field = ""


class StructLogTracer:
    """Records one struct log per opcode. A child frame's steps follow directly after the call that started it."""

    user_class = StepsComputation
    inbound_class = InboundStepsComputation

    def __init__(self, config: TraceConfig, budget: TraceBudget) -> None:
        self._config = config
        self._budget = budget
        self._fields = FIELDS[config.step_format]
        self._parts: list[str] = []
        """The struct logs as pieces of JSON. The first piece of each is written once its gas cost is known."""
        self._count = 0
        self._open: list[_OpenFrame] = []
        self._storage: dict[bytes, _Storage] = {}
        self._output = b""
        self._limit = config.limit
        self.is_full = False
        """True once the requested maximum number of struct logs is reached. Logs that were already started are still completed."""

    def enter(self, message: MessageAPI, parent: ComputationAPI | None) -> None:
        storage = self._storage.setdefault(message.storage_address, _Storage({}, self._fields.storage({})))
        if parent is None:
            self._open.append(_OpenFrame(cast(Any, message).refund if self._fields.sums_refunds else 0, storage))
            return
        self._open.append(_OpenFrame(self._refund(parent, self._open[-1]) if self._fields.sums_refunds else 0, storage))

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

    def before(self, computation: ComputationAPI, code: int) -> tuple[int, str] | None:
        """Start the struct log of the next opcode. Return the index and the start of its first piece, or None if it gets no log."""
        inside: Any = computation
        if code == opcode_values.STOP and not self._fields.shows_stop(
            has_code=bool(inside.code._length_cache), is_creation=computation.msg.is_create, is_first=not self._count
        ):
            return None
        frame = self._open[-1]
        frame.gas = inside._gas_meter.gas_remaining
        inside._gas_meter.start_step()
        details = self._details(computation, frame, code)
        self._budget.take(_STEP_BYTES + sum(map(len, details)))
        index = len(self._parts)
        self._parts += ("", *details, "}")
        self._count += 1
        self.is_full = self._count == self._limit
        name = self._fields.prevrandao if code == opcode_values.PREVRANDAO else _NAMES[inside.state.fork][code]
        return index, f'{"," if index else ""}{{"pc":{frame.counter},"op":"{name}","gas":{frame.gas},"depth":{len(self._open)}'

    def _details(self, computation: ComputationAPI, frame: _OpenFrame, code: int) -> list[str]:
        """Return the optional fields of the next opcode's struct log."""
        inside: Any = computation
        config = self._config
        fields = self._fields
        details = [fields.refund(self._refund(computation, frame))]
        if inside.state.reservoir and inside.state.prices.has_state_gas:
            details.append(f',"stateGasReservoir":{inside.state.reservoir}')
        if not config.disable_stack:
            details.append(fields.stack([v if v.__class__ is int else int.from_bytes(v, "big") for v in inside._stack.values]))
        if config.enable_memory:
            if frame.memory != (memory := inside._memory._bytes):
                frame.memory = bytes(memory)
                frame.memory_field = fields.memory(memory)
            details.append(frame.memory_field)
        if config.enable_return_data:
            details.append(fields.return_data(bytes(inside.return_data)))
        if not config.disable_storage and (code in _STORING or fields.repeats_storage):
            if code in _STORING:
                slot = stack_item(computation, 0)
                is_store = code == opcode_values.SSTORE
                word = stack_item(computation, 1) if is_store else computation.state.get_storage(computation.msg.storage_address, slot)
                frame.replaced_word = frame.storage.slots.get(slot)
                frame.accessed_slot = slot
                frame.storage.slots[slot] = word
                frame.storage.field = fields.storage(frame.storage.slots)
            details.append(frame.storage.field)
        return details

    def after(self, computation: ComputationAPI, code: int, place: tuple[int, str] | None) -> None:
        """Add the gas cost to the struct log of an opcode that did not fail. `place` is the value that `before` returned."""
        inside: Any = computation
        frame = self._open[-1]
        frame.counter = inside.code.program_counter
        if place is None:
            return
        meter = inside._gas_meter
        left = meter.left
        if code in _CREATING:
            left += meter.requested if meter.creation_charges == 2 else 0
            if self._fields.counts_creation_gas:
                left //= 64  # EIP-150
        self._parts[place[0]] = f'{place[1]},"gasCost":{frame.gas - left - meter.spilled}{_state_gas_cost(meter.state_gas)}'

    def failed(self, computation: ComputationAPI, code: int, place: tuple[int, str] | None, error: VMError) -> None:
        """Complete the struct log of an opcode that failed or reverted. `place` is the value that `before` returned."""
        if place is None:
            return
        if not isinstance(error, Revert) and not self._fields.shows_attempt:
            self._parts[place[0]] = f'{place[1]},"gasCost":0{self._fields.error(error)}'
            if code in _STORING and not self._config.disable_storage:
                self._take_back_storage(self._open[-1])
            return
        meter = cast(Any, computation)._gas_meter
        cost = self._open[-1].gas - meter.gas_remaining - meter.spilled
        if isinstance(error, OutOfGas):
            cost += meter.requested
        self._parts[place[0]] = f'{place[1]},"gasCost":{cost}{_state_gas_cost(meter.state_gas)}{self._fields.error(error)}'

    def _take_back_storage(self, frame: _OpenFrame) -> None:
        """Remove a failed SLOAD or SSTORE from the slots that later steps show, and `storage` from its own struct log."""
        if frame.replaced_word is None:
            del frame.storage.slots[frame.accessed_slot]
        else:
            frame.storage.slots[frame.accessed_slot] = frame.replaced_word
        self._parts[-2] = ""  # `storage` is the last field before the closing brace.

    def result(self, traced: TracedTransaction) -> bytes:
        head = {"gas": traced.gas_used, "failed": not traced.success, "returnValue": self._fields.return_value(self._output)}
        return "".join((_encode(head)[:-1].decode(), ',"structLogs":[', *self._parts, "]}")).encode()
