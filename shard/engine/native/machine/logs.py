"""The instructions LOG0 to LOG4, and the logs of transfers."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.layout import LOGS_END, PRICES, REGISTERS, START, WORD_BYTES
from shard.engine.native.machine.memory import use_memory
from shard.engine.native.machine.records import Frame, LogEntry
from shard.engine.native.machine.stack import drop, offset_operand, operand
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.trace import add_event
from shard.engine.native.subset import BIG_WORDS, Word, copy, never_inline

_SYSTEM_ADDRESS = 2**160 - 2
_TRANSFER_TOPIC = 0xDDF252AD1BE2C89B69C2B068FC378DAA952BA7F163C4A11628F55A4DF523B3EF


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


@never_inline
def log_transfer(sender: Word, to: Word, value: Word) -> bool:
    """Append the log of a transfer if it needs one (EIP-7708). Return False if there is no room."""
    if not PRICES.logs_transfers or not value or sender == to:
        return True
    entry = LogEntry(REGISTERS.logs_end)
    topics = entry.at + LogEntry.SIZE
    if topics + 4 * WORD_BYTES > LOGS_END:
        return False
    REGISTERS.logs_end = topics + 4 * WORD_BYTES
    entry.address = Word(_SYSTEM_ADDRESS)
    entry.topic_count = 3
    entry.data_size = WORD_BYTES
    BIG_WORDS[topics] = Word(_TRANSFER_TOPIC)
    BIG_WORDS[topics + WORD_BYTES] = sender
    BIG_WORDS[topics + 2 * WORD_BYTES] = to
    BIG_WORDS[topics + 3 * WORD_BYTES] = value
    if START.is_traced:
        add_event(Op.LOG0, entry.at, REGISTERS.logs_end - entry.at)
    return True
