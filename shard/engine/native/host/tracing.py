"""Gives a call tracer the events that native code has recorded."""

from __future__ import annotations

from typing import cast

from primitives.evm.opcodes import Op
from shard.engine.native.host.arena import register
from shard.engine.native.host.execution import Execution
from shard.engine.native.host.results import ERRORS, read_logs
from shard.engine.native.machine.layout import SLOTS, TRACE
from shard.engine.native.machine.records import Event, Slot
from shard.engine.reference.tracing.frames import CallTracer
from shard.engine.reference.tracing.prestate import TouchedAccounts

_read_event = Event.layout(*Event.FIELDS).unpack_from
_read_slot = Slot.layout("key", "owner", "is_accessed").unpack_from
_SLOTS_END = register("slots_end")
_FRAME_KINDS = {int(kind): kind.name for kind in (Op.CALL, Op.CALLCODE, Op.DELEGATECALL, Op.STATICCALL, Op.CREATE, Op.CREATE2)}


def report_events(execution: Execution, tracer: CallTracer, end: int) -> None:
    """Report the accessed slots, the inner frames and the logs of a finished message. The caller reports the outermost frame."""
    _report_slots(execution)
    memory = execution.memory
    at = TRACE
    while at < end:
        execution.meter()
        kind, sender, to, value, gas, ending, size = _read_event(memory, at)
        data = at + Event.SIZE
        at = data + size
        if kind in _FRAME_KINDS:
            report = tracer.unfunded if ending else tracer.open_frame
            report(kind=_FRAME_KINDS[kind], sender=sender, to=to, value=int.from_bytes(value), gas=gas, data=memory[data:at])
        elif kind == Op.RETURN:
            tracer.close_frame(gas, ERRORS.get(ending), memory[data:at])
        elif kind == Op.SELFDESTRUCT:
            tracer.destroyed(sender, to, int.from_bytes(value))
        else:
            (log,) = read_logs(memory, data, at)
            tracer.log(log.address, tuple(map(int.from_bytes, log.topics)), log.data)


def _report_slots(execution: Execution) -> None:
    accounts = cast(TouchedAccounts, execution.accounts)
    for at in range(SLOTS, execution.cells[_SLOTS_END], Slot.SIZE):
        key, owner, is_accessed = _read_slot(execution.memory, at)
        if is_accessed:
            accounts.note_slot(execution.storages[owner].address, int.from_bytes(key))
