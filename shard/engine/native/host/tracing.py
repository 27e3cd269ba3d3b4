"""Reports the frames, logs and state accesses that native code has recorded."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.host.arena import register
from shard.engine.native.host.execution import Execution
from shard.engine.native.host.reads import read_address
from shard.engine.native.host.results import ERRORS, read_logs
from shard.engine.native.machine.layout import ACCOUNTS, SLOTS, TRACE
from shard.engine.native.machine.records import Account, Event, Slot
from shard.engine.reference.tracing.tracer import FrameTracer
from shard.engine.state.accesses import AccessRecorder

_read_event = Event.layout(*Event.FIELDS).unpack_from
_read_account = Account.layout("address", "is_accessed", "is_listed", "accessor").unpack_from
_read_slot = Slot.layout("key", "owner", "is_accessed").unpack_from
_ACCOUNTS_END = register("accounts_end")
_SLOTS_END = register("slots_end")
_FRAME_KINDS = {int(kind): kind.name for kind in (Op.CALL, Op.CALLCODE, Op.DELEGATECALL, Op.STATICCALL, Op.CREATE, Op.CREATE2)}


def report_events(execution: Execution, tracer: FrameTracer, end: int) -> None:
    """Report the inner frames and the logs of a finished message. The caller reports the outermost frame."""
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


def report_accesses(execution: Execution, recorder: AccessRecorder) -> None:
    """Report the accounts and slots that the instructions of a finished message have accessed, also in frames that failed."""
    for at in range(ACCOUNTS, execution.cells[_ACCOUNTS_END], Account.SIZE):
        address, is_accessed, is_listed, accessor = _read_account(execution.memory, at)
        if is_accessed:
            execution.meter()
            accessor_address = read_address(execution.memory, accessor)[0] if accessor else None
            recorder.note_address(address, is_listed=bool(is_listed), accessor=accessor_address)
    for at in range(SLOTS, execution.cells[_SLOTS_END], Slot.SIZE):
        key, owner, is_accessed = _read_slot(execution.memory, at)
        if is_accessed:
            execution.meter()
            recorder.note_slot(execution.storages[owner].address, int.from_bytes(key))
