"""The start of a message. The host has written `START`, `BLOCK` and the message of the first frame."""

from __future__ import annotations

from shard.engine.native.machine import layout
from shard.engine.native.machine.frames import enter
from shard.engine.native.machine.layout import REGISTERS, START, WORD_BYTES
from shard.engine.native.machine.logs import log_transfer
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import clear_tables, find_account, find_slot, is_full
from shard.engine.native.subset import BIG_WORDS, Word, never_inline

_ADDRESS_BYTES = 20


@never_inline
def start() -> Step:
    """Reset what the previous message has left, and enter the first frame."""
    clear_tables()
    REGISTERS.refund = 0
    REGISTERS.logs_end = layout.LOGS
    REGISTERS.pairs_end = layout.PAIRS
    REGISTERS.trace_end = layout.TRACE
    REGISTERS.journal_end = layout.JOURNAL
    REGISTERS.failed_calls = 0
    REGISTERS.outbox_refusals = 0
    REGISTERS.out_of_gas_depth = START.out_of_gas_depth
    REGISTERS.reservoir = START.reservoir
    REGISTERS.epoch = 1
    REGISTERS.host_changes = 0
    frame = Frame(layout.FRAMES)
    frame.here = find_account(frame.address)
    frame.depth = 0
    frame.held_gas = 0
    REGISTERS.pause_gas = frame.gas - layout.SLICE_GAS
    REGISTERS.memory_peak = frame.data + frame.data_size
    enter(frame, layout.STACK, frame.data + frame.data_size)
    if START.transfers_value:
        log_transfer(frame.sender, frame.address, frame.value)
    return _read_transaction_state()


def _read_transaction_state() -> Step:
    """Take over the addresses that are already warm, and the transient words that are already set."""
    at = layout.RETURNED
    end = at + _ADDRESS_BYTES * START.warm_count
    while at < end and not is_full():
        find_account(_address_at(at)).is_warm = True
        at += _ADDRESS_BYTES
    end += (_ADDRESS_BYTES + 2 * WORD_BYTES) * START.transient_count
    while at < end and not is_full():
        key = at + _ADDRESS_BYTES
        find_slot(find_account(_address_at(at)).at, BIG_WORDS[key]).value = BIG_WORDS[key + WORD_BYTES]
        at = key + 2 * WORD_BYTES
    return Step.LIMIT if is_full() else Step.INTERPRET


def _address_at(at: int) -> Word:
    return BIG_WORDS[at] >> (8 * (WORD_BYTES - _ADDRESS_BYTES))
