"""Reads the result of a finished message from the arena."""

from __future__ import annotations

from collections.abc import Mapping
from mmap import mmap
from struct import Struct

from eth import exceptions
from eth.exceptions import VMError

from shard.engine.interface import Call
from shard.engine.native.machine.layout import WORD_BYTES
from shard.engine.native.machine.records import LogEntry
from shard.engine.native.machine.steps import Step
from shard.engine.reference.creation import CodeTooLarge, InitCodeTooLarge
from shard.engine.reference.inbound_call import Ending
from shard.views import Log

ERRORS: Mapping[int, type[VMError]] = {
    Step.REVERT: exceptions.Revert,
    Step.OUT_OF_GAS: exceptions.OutOfGas,
    Step.INVALID_INSTRUCTION: exceptions.InvalidInstruction,
    Step.INVALID_JUMP: exceptions.InvalidJumpDestination,
    Step.STACK_UNDERFLOW: exceptions.InsufficientStack,
    Step.STACK_OVERFLOW: exceptions.FullStack,
    Step.WRITE_PROTECTION: exceptions.WriteProtection,
    Step.OUT_OF_BOUNDS_READ: exceptions.OutOfBoundsRead,
    Step.RESERVED_CODE: exceptions.ReservedBytesInCode,
    Step.INVALID_PRECOMPILE_INPUT: VMError,
    Step.CODE_TOO_LARGE: CodeTooLarge,
    Step.INIT_CODE_TOO_LARGE: InitCodeTooLarge,
}
"""py-evm's error for each way in which a frame can fail."""

_read_log_entry = LogEntry.layout(*LogEntry.FIELDS).unpack_from
_READ_TOPICS = [Struct("32s" * count).unpack_from for count in range(5)]


class Result(Ending, gc=False):
    """How an outermost frame has ended in the native interpreter."""

    spare_gas: int
    spilled_gas: int
    """State gas that was not paid from the reservoir."""
    calls: tuple[Call, ...]


def read_logs(memory: mmap, at: int, end: int) -> tuple[Log, ...]:
    """Return the logs whose entries fill a range of the arena."""
    logs = []
    while at < end:
        address, topic_count, size = _read_log_entry(memory, at)
        topics = at + LogEntry.SIZE
        data = topics + WORD_BYTES * topic_count
        at = data + size
        logs.append(Log(address, _READ_TOPICS[topic_count](memory, topics), memory[data:at]))
    return tuple(logs)
