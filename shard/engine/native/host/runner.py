"""Runs an outermost message in the native interpreter, and serves its requests until it ends."""

from __future__ import annotations

from collections.abc import Callable

from shard.contracts import OUTBOX
from shard.engine.native.host import changes, reads, slots
from shard.engine.native.host.arena import RegionFull, register
from shard.engine.native.host.execution import RESERVOIR, Execution
from shard.engine.native.host.privileged import run_privileged
from shard.engine.native.host.results import ERRORS, Result, read_logs
from shard.engine.native.host.start import write_inputs
from shard.engine.native.host.tracing import report_accesses, report_events
from shard.engine.native.machine import layout
from shard.engine.native.machine.records import Pair, Registers
from shard.engine.native.machine.steps import Step
from shard.engine.reference.effects import RIPEMD

_START = int(Step.START)
_FINISHED = int(Step.FINISHED)
_read_ending = Registers.layout(
    "ending", "gas_left", "spare_gas", "refund", "logs_end", "pairs_end", "trace_end", "failed_calls", "out_of_gas_depth"
).unpack_from
_SPILLED_GAS = register("spilled_gas")
_OUTBOX_REFUSALS = register("outbox_refusals")
_read_pairs = Pair.layout(*Pair.FIELDS).iter_unpack


def _give_up(_: Execution) -> int:
    raise RegionFull


_HANDLERS: dict[int, Callable[[Execution], int]] = {
    int(Step.LIMIT): _give_up,
    int(Step.PAUSE): reads.pause,
    int(Step.READ_CODE): reads.read_code,
    int(Step.READ_CODE_SIZE): reads.read_code_size,
    int(Step.READ_BALANCE): reads.read_balance,
    int(Step.READ_SLOT): reads.read_slot,
    int(Step.READ_BLOCK_HASH): reads.read_block_hash,
    int(Step.BEGIN_CALL): changes.begin_call,
    int(Step.BEGIN_CREATION): changes.begin_creation,
    int(Step.STORE_CODE): changes.store_code,
    int(Step.SELF_DESTRUCT): changes.self_destruct,
    int(Step.PRIVILEGED_INSTRUCTION): run_privileged,
    int(Step.UNDO): changes.undo,
    int(Step.NOTE_BLOCK_READ): reads.note_block_read,
    int(Step.NOTE_BALANCE_READ): reads.note_balance_read,
}


def run_execution(execution: Execution) -> Result:
    """Run a message on a prepared arena. Raise `RegionFull` if it reaches a limit of the arena."""
    state = execution.state
    snapshot = execution.accounts.snapshot()
    used_storages = len(execution.accounts.used_storages)
    replayed_by = state.replayed_by
    resume = execution.arena.resume
    try:
        write_inputs(execution)
        request = resume(_START)
        while request != _FINISHED:
            request = resume(_HANDLERS[request](execution))
    except BaseException:
        execution.accounts.revert(snapshot)
        execution.accounts.forget_storage_uses(used_storages)
        state.replayed_by = replayed_by
        for storage, slot in execution.written_early:
            storage.changed.discard(slot)
        raise
    return _finish(execution)


def _finish(execution: Execution) -> Result:
    memory = execution.memory
    state = execution.state
    ending, gas_left, spare_gas, refund, logs_end, pairs_end, trace_end, failed_calls, depth = _read_ending(memory, layout.REGISTERS.at)
    if execution.inputs.recorder is not None:
        report_accesses(execution, execution.inputs.recorder)
    if execution.inputs.tracer is not None:
        report_events(execution, execution.inputs.tracer, trace_end)
    error = ERRORS.get(ending)
    if error is not None and execution.marks:
        execution.undo_changes(0)
    slots.write_all(execution)
    state.failed_calls += failed_calls
    state.outbox_refusals += execution.cells[_OUTBOX_REFUSALS]
    state.out_of_gas_depth = depth or None
    state.reservoir = execution.cells[RESERVOIR]
    if execution.calls_outbox:
        # The supply guard looks for sent coins only if Outbox is warm. No other warmth matters once the message has ended.
        execution.accounts.mark_address_warm(OUTBOX)
    if execution.touches_ripemd:
        execution.touched.append(RIPEMD)
    return Result(
        error=error,
        output=execution.output(),
        gas_left=gas_left,
        spare_gas=spare_gas,
        spilled_gas=execution.cells[_SPILLED_GAS],
        refund=refund,
        logs=read_logs(memory, layout.LOGS, logs_end),
        calls=tuple(_read_pairs(memory[layout.PAIRS : pairs_end])),
        touched=execution.touched,
        destroyed=execution.destroyed,
    )
