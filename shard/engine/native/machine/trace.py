"""Records the events of a call trace. The host gives them to the tracer once the message has ended."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.layout import REGISTERS, START, TRACE_END
from shard.engine.native.machine.records import Event, Frame
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import Word, clear, copy, inline, never_inline


@never_inline
def add_event(kind: int, data: int, data_size: int) -> Event:
    """Append an event with a copy of its data. If the trace is full, mark it so, and return an event that nobody will read."""
    event = Event(REGISTERS.trace_end)
    if event.at + 2 * Event.SIZE + data_size > TRACE_END:
        REGISTERS.trace_end = TRACE_END
        return Event(TRACE_END - Event.SIZE)
    REGISTERS.trace_end += Event.SIZE + data_size
    clear(event.at, Event.SIZE)
    event.kind = kind
    event.data_size = data_size
    copy(event.at + Event.SIZE, data, data_size)
    return event


@inline
def is_trace_full() -> bool:
    """Return whether an event has been lost."""
    return REGISTERS.trace_end == TRACE_END


def trace_opening(caller: Frame, frame: Frame, to: Word) -> None:
    """Record the start of a frame. `to` is the address that the instruction named, or that of the new contract."""
    if START.is_traced:
        event = add_event(frame.kind, frame.data, frame.data_size)
        event.sender = caller.address
        event.to = to
        event.value = frame.value
        event.gas = frame.gas


@never_inline
def trace_unfunded(caller: Frame, frame: Frame, to: Word, value: Word) -> None:
    """Record a refused call if its caller has less than `value`. The event is an opening that has an ending, and no other follows."""
    if START.is_traced and value and caller.here.balance < value:
        event = add_event(caller.opcode, frame.data, frame.data_size)
        event.sender = caller.address
        event.to = to
        event.value = value
        event.gas = frame.gas
        event.ending = Step.REVERT


def trace_self_destruct(frame: Frame, beneficiary: Word) -> None:
    """Record a SELFDESTRUCT, before the balance moves."""
    if START.is_traced:
        event = add_event(Op.SELFDESTRUCT, 0, 0)
        event.sender = frame.address
        event.to = beneficiary
        event.value = frame.here.balance
