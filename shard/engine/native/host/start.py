"""Writes an outermost message and its setting into the arena."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.host.arena import RegionFull
from shard.engine.native.host.execution import Execution
from shard.engine.native.machine import layout
from shard.engine.native.machine.layout import WORD_BYTES
from shard.engine.native.machine.records import Block, Frame, Start
from shard.engine.reference.state import ShardState

GAS_MAX = 2**63 - 1
"""Most gas that the native interpreter can count. It is also the highest gas limit of a block."""

_CALL = int(Op.CALL)
_BLOCK = slice(layout.BLOCK.at, layout.BLOCK.at + Block.SIZE)
_write_start = Start.layout(*Start.FIELDS).pack_into
_write_frame = Frame.layout("kind", "sender", "address", "value", "data", "data_size", "gas", "code").pack_into


def encode_block(state: ShardState) -> bytes:
    """Return the `Block` record for a state's block."""
    context = state.context
    words = {
        "coinbase": int.from_bytes(context.coinbase),
        "timestamp": context.timestamp,
        "number": context.number,
        "prevrandao": int.from_bytes(context.reference.mix),
        "gas_limit": context.gas_limit,
        "chain_id": state.execution_context.chain_id,
        "base_fee": context.base_fee,
        "blob_base_fee": state.blob_base_fee,
        "slot_number": state.slot_number,
    }
    return b"".join([words[name].to_bytes(WORD_BYTES) for name in Block.FIELDS])


def write_inputs(execution: Execution) -> None:
    """Prepare the arena for `Step.START`. Raise `RegionFull` if the message is too large."""
    state, message, context, block, _, tracer, recorder, on_block_read = execution.inputs
    memory = execution.memory
    arena = execution.arena
    data = message.data
    address = message.storage_address
    warm = execution.accounts.warm_addresses
    transient = execution.accounts.transient_words
    # The coinbase is warm from the start (EIP-3651).
    known = b"".join(warm) + state.context.coinbase
    for (owner, slot), word in transient.items():
        known += owner + slot.to_bytes(WORD_BYTES) + word.rjust(WORD_BYTES, b"\0")
    if message.gas > GAS_MAX or len(data) + len(known) > layout.FRAME_MEMORY_BYTES_MAX:
        raise RegionFull
    memory[_BLOCK] = block
    memory[layout.RETURNED : layout.RETURNED + len(known)] = known
    memory[layout.MEMORY : layout.MEMORY + len(data)] = data
    price = context.gas_price.to_bytes(WORD_BYTES)
    depth = state.out_of_gas_depth or 0
    is_traced = tracer is not None
    is_paid = message.should_transfer_value
    reports = (recorder is not None, on_block_read is not None)
    _write_start(
        memory, layout.START.at, context.origin, price, is_traced, depth, len(warm) + 1, len(transient), state.reservoir, is_paid, *reports
    )
    code = arena.codes.get(message.code) or arena.add_code(message.code)
    value = message.value.to_bytes(WORD_BYTES)
    _write_frame(memory, layout.FRAMES, _CALL, message.sender, address, value, layout.MEMORY, len(data), message.gas, code)
    if message.is_create:
        execution.created.add(address)
