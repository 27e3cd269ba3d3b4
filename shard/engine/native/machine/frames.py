"""The start and the end of a frame. Frames are records in the arena, so deep calls need no native stack."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.code import analyse, first_byte
from shard.engine.native.machine.journal import undo
from shard.engine.native.machine.layout import PRICES, REGISTERS, RETURNED, START
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.stack import push
from shard.engine.native.machine.state_gas import settle_state_gas, undo_state_gas
from shard.engine.native.machine.statistics import count_call, note_failure, note_needed_gas, note_revert, spare_gas
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import ask
from shard.engine.native.machine.trace import add_event, is_trace_full
from shard.engine.native.subset import Word, copy, inline, never_inline


@inline
def callee_of(frame: Frame) -> Frame:
    """Return the record for a frame's next call or creation."""
    return Frame(frame.at + Frame.SIZE)


@inline
def is_creation(frame: Frame) -> bool:
    """Return whether a frame creates a contract. The host finishes an outermost creation, so that one does not count."""
    return frame.kind in (Op.CREATE, Op.CREATE2)


@inline
def passable_gas(frame: Frame) -> int:
    """Return the most gas that a frame may pass on: all but a 64th (EIP-150)."""
    return frame.gas - frame.gas // 64


@never_inline
def enter(frame: Frame, bottom: int, memory: int) -> None:
    """Make a frame the current one, with an empty stack and memory at the given addresses. Its message must be filled in."""
    analyse(frame.code)
    frame.pc = first_byte(frame.code)
    frame.bottom = bottom
    frame.top = bottom
    frame.memory = memory
    frame.memory_size = 0
    frame.start_gas = frame.gas
    frame.spare_gas = frame.gas
    frame.gas_of_calls = 0
    frame.spilled_gas = 0
    frame.reservoir = REGISTERS.reservoir
    frame.journal_end = REGISTERS.journal_end
    frame.logs_end = REGISTERS.logs_end
    frame.refund = REGISTERS.refund
    frame.host_changes = REGISTERS.host_changes
    REGISTERS.returned_size = 0
    REGISTERS.frame = frame


def enter_callee(caller: Frame, memory: int) -> None:
    """Make the caller's callee the current frame. Its gas must already be taken from the caller."""
    frame = callee_of(caller)
    frame.depth = caller.depth + 1
    frame.held_gas = caller.held_gas + caller.gas
    enter(frame, caller.top, memory)


def refuse(frame: Frame) -> Step:
    """End a call or creation for which no frame starts. Its operands must be gone."""
    REGISTERS.returned_size = 0
    return push(frame, Word(0))


@never_inline
def leave(frame: Frame, ending: int) -> Step:
    """End the current frame, and continue in its caller. The output of a success or a revert is already in `RETURNED`."""
    if ending != Step.SUCCESS:
        undo(frame.journal_end)
        REGISTERS.logs_end = frame.logs_end
        REGISTERS.refund = frame.refund
        undo_state_gas(frame)
        if ending == Step.REVERT:
            note_revert(frame)
        else:
            frame.gas = 0
            REGISTERS.returned_size = 0
    if not frame.depth:
        REGISTERS.ending = ending
        REGISTERS.gas_left = frame.gas
        REGISTERS.spare_gas = spare_gas(frame)
        REGISTERS.spilled_gas = frame.spilled_gas
        return Step.LIMIT if is_trace_full() else Step.FINISHED
    if START.is_traced:
        event = add_event(Op.RETURN, RETURNED, REGISTERS.returned_size)
        event.ending = ending
        event.gas = frame.start_gas - frame.gas
    caller = Frame(frame.at - Frame.SIZE)
    count_call(caller, frame)
    note_needed_gas(caller, frame)
    note_failure(frame, ending)
    _give_result(caller, frame, ending == Step.SUCCESS)
    if PRICES.has_state_gas:
        settle_state_gas(caller, frame, ending == Step.SUCCESS)
    REGISTERS.frame = caller
    if ending != Step.SUCCESS and REGISTERS.host_changes > frame.host_changes:
        return ask(Step.UNDO, frame.host_changes)
    return Step.INTERPRET


def _give_result(caller: Frame, frame: Frame, is_success: bool) -> None:
    caller.gas += frame.gas
    if not is_creation(frame):
        copy(caller.memory + caller.output, RETURNED, min(caller.output_size, REGISTERS.returned_size))
        push(caller, Word(is_success))
    elif is_success:
        REGISTERS.returned_size = 0
        push(caller, frame.address)
    else:
        push(caller, Word(0))
