"""Serves the native interpreter's requests that change nothing. Each function returns the next step."""

from __future__ import annotations

from struct import Struct

from primitives.evm.opcodes import Op
from shard.contracts import OUTBOX
from shard.engine.native.host.arena import cell_of
from shard.engine.native.host.execution import EPOCH, FRAME, SUBJECT, BlockRead, Execution
from shard.engine.native.machine import layout
from shard.engine.native.machine.layout import WORD_BYTES
from shard.engine.native.machine.records import Account, Frame, Slot
from shard.engine.native.machine.steps import Step

read_address = Account.layout("address").unpack_from
GAS = Frame.FIELDS["gas"].offset // 8
"""The index of a frame's gas in `Arena.cells`, relative to the frame."""

_write_size = Account.layout("size_epoch", "code_size").pack_into
_write_code = Account.layout("size_epoch", "code_size", "code_epoch", "code", "storage", "is_precompile").pack_into
_BALANCE = Account.FIELDS["balance_epoch"].offset
_write_balance = Struct("<q32s32s").pack_into
_read_slot = Slot.layout("key", "owner").unpack_from
_write_slot = Slot.layout("value", "original", "is_warm", "is_read").pack_into
_read_instruction = Frame.layout("address", "opcode").unpack_from
_COLD_SLOT_PRICE = cell_of(layout.PRICES, "cold_slot")
_REPEAT = int(Step.REPEAT)


def pause(execution: Execution) -> int:
    """Check the time limit. Returning to Python has also let other threads run."""
    execution.pauses += 1
    execution.meter()
    return Step.INTERPRET


def read_code(execution: Execution) -> int:
    """Report an account's code and storage, and whether it is a precompile."""
    execution.meter()
    cells = execution.cells
    arena = execution.arena
    at = cells[SUBJECT]
    (address,) = read_address(execution.memory, at)
    code = execution.accounts.get_code(address)
    storage = execution.accounts.peek_storage(address)
    code_at = arena.codes.get(code) or arena.add_code(code)
    storage_at = execution.places.get(storage) or execution.add_storage(storage)
    epoch = cells[EPOCH]
    _write_code(execution.memory, at, epoch, len(code), epoch, code_at, storage_at, address in execution.state.precompiles)
    if address == OUTBOX:
        execution.calls_outbox = True
    return _REPEAT


def read_code_size(execution: Execution) -> int:
    """Report the size of an account's code, without copying the code. Code that the arena has is reported too, as a call often follows."""
    at = execution.cells[SUBJECT]
    code = execution.accounts.get_code(*read_address(execution.memory, at))
    if code in execution.arena.codes:
        return read_code(execution)
    execution.meter()
    _write_size(execution.memory, at, execution.cells[EPOCH], len(code))
    return _REPEAT


def read_balance(execution: Execution) -> int:
    """Report an account's balance and code hash."""
    execution.meter()
    at = execution.cells[SUBJECT]
    account = execution.accounts.get(*read_address(execution.memory, at))
    if account is None or account.is_empty:
        _write_balance(execution.memory, at + _BALANCE, execution.cells[EPOCH], b"", b"")
    else:
        _write_balance(execution.memory, at + _BALANCE, execution.cells[EPOCH], account.balance.to_bytes(WORD_BYTES), account.code_hash)
    return _REPEAT


def read_slot(execution: Execution) -> int:
    """Report a slot's value, its value at the start of the transaction, and whether it is warm."""
    cells = execution.cells
    at = cells[SUBJECT]
    key, owner = _read_slot(execution.memory, at)
    storage = execution.storages[owner]
    if not storage.is_open:
        # As in the reference engine, only SLOAD and SSTORE count as a use, even if they run out of gas.
        execution.accounts.storage_of(storage.address)
    slot = int.from_bytes(key)
    is_warm = slot in storage.warm
    word = storage.words.get(slot)
    if word is None:
        # A slot is read only if the frame can pay for it. On a forked chain, a read is a request to another server.
        if not is_warm and cells[cells[FRAME] // 8 + GAS] < cells[_COLD_SLOT_PRICE]:
            return Step.OUT_OF_GAS
        execution.meter()
        word = storage.get(slot)
    value = word.to_bytes(WORD_BYTES)
    original = storage.originals[slot].to_bytes(WORD_BYTES) if slot in storage.originals else value
    _write_slot(execution.memory, at, value, original, is_warm, True)
    return _REPEAT


def read_block_hash(execution: Execution) -> int:
    """Report the hash of the block whose number is a slot's key."""
    execution.meter()
    at = execution.cells[SUBJECT]
    key, _ = _read_slot(execution.memory, at)
    block_hash = execution.state.get_ancestor_hash(int.from_bytes(key))
    _write_slot(execution.memory, at, block_hash.rjust(WORD_BYTES, b"\0"), b"", False, True)
    return _REPEAT


def note_block_read(execution: Execution) -> int:
    """Tell the message's observer which contract has read which value of the block."""
    execution.meter()
    inputs = execution.inputs
    assert inputs.on_block_read is not None, "only an observer turns these requests on"
    address, opcode = _read_instruction(execution.memory, execution.cells[SUBJECT])
    inputs.on_block_read(BlockRead(inputs.state, opcode, address, inputs.context.origin))
    return Step.INTERPRET


def note_balance_read(execution: Execution) -> int:
    """Tell the message's observer whose balance a contract has read."""
    execution.meter()
    inputs = execution.inputs
    assert inputs.on_block_read is not None, "only an observer turns these requests on"
    (address,) = read_address(execution.memory, execution.cells[SUBJECT])
    inputs.on_block_read(BlockRead(inputs.state, Op.BALANCE, address, inputs.context.origin))
    return Step.INTERPRET
