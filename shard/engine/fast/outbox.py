"""A Python version of `Outbox.transfer`, which sends coins to another shard. It has the same effects and gas as the contract's bytecode.

It covers only calls that succeed. The EVM runs all others, and so produces every revert. It is selected by the hash of the contract's code,
so a changed contract runs in the EVM. tests/shard/fast/test_outbox.py compares both.
"""

from __future__ import annotations

from struct import Struct

from primitives.hashing import keccak256
from primitives.receipts import RECEIPT_FIXED_BYTES
from shard.contracts import CLOSED, OUTBOX, OUTBOX_CONTRACT
from shard.engine.interface import Log
from shard.engine.reference.storage import Storage
from shard.transactions import Transaction

DELIVERY_TYPES = {
    bytes.fromhex("3d599efb501c8b8176ad242a353c37fb1306d45e5cab806f491312dca86ced9b"): 0x7D,
    bytes.fromhex("174528fe6adf6fff3c5045e4be189e971ecf9a8d54682079dee19df4dac49abe"): 0x5A,
}
"""Maps the code hash of each Outbox that this module imitates to the transaction type in that Outbox's receipt ids."""
EXECUTION_GAS = 19_597
"""Gas that a successful `Outbox.transfer` uses besides its three stores, if no storage slot is warm at its start."""
STORE_NEW_GAS, STORE_AGAIN_GAS = 20_000, 2_900
"""Gas for changing a warm storage slot that was zero, and one that was not (EIP-2200, EIP-2929)."""

_CALL = Struct(">32sI12s20s")
"""Layout of the call data: the selector with the padding of the shard, the shard, the padding of the receiver, and the receiver."""
_CALL_START, _ADDRESS_PADDING = OUTBOX_CONTRACT.methods["transfer"][0] + bytes(28), bytes(12)
_pack_route = Struct(">B32s28xI24xQ").pack
"""Encodes the start of a delivery: transaction type, destination chain id, source shard and nonce."""
_pack_credit = Struct(">32x12x20s12x20s32s96x").pack
"""Encodes a credit's fields from its kind to its refund address. Only the sender, the receiver and the amount are not zero."""
_DELIVERY_END, _LOG_END = ((32 * words).to_bytes(32, "big") + bytes(32) for words in (11, 8))
"""The offset and the length of the credit's empty data, in its delivery and in the Sent log."""
_SENT = OUTBOX_CONTRACT.topics["Sent"]
_NETWORK, _LIMITS, _THIS_BLOCK, _TOTALS, _ACCUMULATORS, _TERMS = (
    OUTBOX_CONTRACT.slots[name] for name in ("network", "limits", "this_block", "totals", "accumulators", "terms")
)
_CHANNELS = _ACCUMULATORS - _TOTALS
_MASK32, _MASK64 = 2**32 - 1, 2**64 - 1
_ONE_RECEIPT = 1 << 64 | RECEIPT_FIXED_BYTES << 128
"""The amount that a credit adds to Outbox's word `this_block`, which counts the block's receipts and their bytes."""


def plan_transfer(
    storage: Storage, code_hash: bytes, transaction: Transaction, sender: bytes, block_number: int
) -> tuple[int, dict[int, int], Log] | None:
    """Return the gas used, the storage writes and the log of a transaction that calls `Outbox.transfer`. This changes nothing.

    `storage` and `code_hash` are Outbox's. The transaction must have no access list. Return None if it calls anything else or would fail.
    """
    delivery_type, data, read = DELIVERY_TYPES.get(code_hash), transaction.data, storage.get
    if delivery_type is None or len(data) != _CALL.size:
        return None
    start, shard, padding, receiver = _CALL.unpack(data)
    if start != _CALL_START or padding != _ADDRESS_PADDING:
        return None
    network = read(_NETWORK)
    source = network >> 32 & _MASK32
    if shard >= network & _MASK32 or shard >= _CHANNELS or shard == source or read(_TERMS + shard) & CLOSED:
        return None
    old_used, limits = read(_THIS_BLOCK), read(_LIMITS)
    used = (old_used if old_used & _MASK64 == block_number else block_number) + _ONE_RECEIPT
    if used >> 64 & _MASK64 > limits & _MASK64 or used >> 128 > limits >> 64 & _MASK64:
        return None
    old_totals, old_accumulator = read(_TOTALS + shard), read(_ACCUMULATORS + shard)
    totals, nonce = old_totals + 1 + (transaction.value << 64), old_totals & _MASK64
    new_slots = (not old_used) + (not old_totals) + (not old_accumulator)
    gas = transaction.intrinsic_gas + EXECUTION_GAS + new_slots * STORE_NEW_GAS + (3 - new_slots) * STORE_AGAIN_GAS
    if totals >> 256 or gas > transaction.gas_limit:
        return None
    route = _pack_route(delivery_type, ((network >> 64) + shard).to_bytes(32, "big"), source, nonce)
    credit = _pack_credit(sender, receiver, transaction.value.to_bytes(32, "big"))
    identity = keccak256(route + credit + _DELIVERY_END)
    accumulator = int.from_bytes(keccak256(old_accumulator.to_bytes(32, "big") + identity), "big")
    log = Log(OUTBOX, (_SENT, identity, shard.to_bytes(32, "big"), nonce.to_bytes(32, "big")), credit + _LOG_END)
    return gas, {_THIS_BLOCK: used, _TOTALS + shard: totals, _ACCUMULATORS + shard: accumulator}, log
