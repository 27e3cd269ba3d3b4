"""The instructions LOG0 to LOG4."""

from __future__ import annotations

from shard.engine.native.machine.layout import LOGS_END, PRICES, REGISTERS, START, WORD_BYTES
from shard.engine.native.machine.memory import use_memory
from shard.engine.native.machine.opcodes import Op
from shard.engine.native.machine.records import Frame, LogEntry
from shard.engine.native.machine.stack import drop, offset_operand, operand
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.trace import add_event
from shard.engine.native.subset import BIG_WORDS, copy


def emit_log(frame: Frame) -> Step:
    """Append a log with the topics on the stack and a range of memory."""
    if frame.is_static:
        return Step.WRITE_PROTECTION
    start = offset_operand(frame, 0)
    size = offset_operand(frame, 1)
    topic_count = frame.opcode - Op.LOG0
    failure = use_memory(frame, start, size, PRICES.log_topic * topic_count + PRICES.log_byte * size)
    if failure:
        return failure
    entry = LogEntry(REGISTERS.logs_end)
    topics = entry.at + LogEntry.SIZE
    data = topics + WORD_BYTES * topic_count
    if data + size > LOGS_END:
        return Step.LIMIT
    REGISTERS.logs_end = data + size
    entry.address = frame.address
    entry.topic_count = topic_count
    entry.data_size = size
    index = 0
    while index < topic_count:
        BIG_WORDS[topics + WORD_BYTES * index] = operand(frame, 2 + index)
        index += 1
    copy(data, frame.memory + start, size)
    if START.is_traced:
        add_event(Op.LOG0, entry.at, REGISTERS.logs_end - entry.at)
    return drop(frame, 2 + topic_count)
