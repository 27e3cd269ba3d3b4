"""A Python version of `Outbox.transfer`, which sends coins to another shard. It has the same effects and gas as the contract's bytecode.

It handles only calls that succeed, and leaves all others to the EVM. It is used only if the contract has a known code hash, so a changed
contract also runs in the EVM. tests/shard/engine/fast/test_outbox.py compares this version with the bytecode.
"""

from __future__ import annotations

from struct import Struct

from primitives.hashing import keccak256
from primitives.prices import Prices
from primitives.receipts import RECEIPT_FIXED_BYTES
from shard.contracts import CLOSED, OUTBOX, OUTBOX_CONTRACT
from shard.engine.state.storage import Storage
from shard.transactions import Transaction
from shard.views import Log

DELIVERY_TYPES = {
    bytes.fromhex("3d599efb501c8b8176ad242a353c37fb1306d45e5cab806f491312dca86ced9b"): 0x7D,
    bytes.fromhex("174528fe6adf6fff3c5045e4be189e971ecf9a8d54682079dee19df4dac49abe"): 0x5A,
}
"""The supported versions of the Outbox contract, by code hash. Each value is the type byte that the version hashes into receipt ids."""
EXECUTION_GAS = 19_597
"""Gas that a successful `Outbox.transfer` uses, excluding its three SSTOREs. It assumes that all storage slots start cold."""

_CALL = Struct(">32sI12s20s")
"""Layout of the call data of `Outbox.transfer`: selector plus 28 zero bytes, shard number, 12 zero bytes, receiver's address."""
_CALL_START = OUTBOX_CONTRACT.methods["transfer"][0] + bytes(28)
_ADDRESS_PADDING = bytes(12)
_pack_route = Struct(">B32s28xI24xQ").pack
"""Encodes the first fields of a cross-shard receipt: transaction type, destination chain id, source shard and nonce."""
_pack_credit = Struct(">32x12x20s12x20s32s96x").pack
"""ABI-encodes a cross-shard transfer's sender, receiver and amount, with zeros for the receipt's other fixed-size fields."""
_DELIVERY_END, _LOG_END = ((32 * words).to_bytes(32, "big") + bytes(32) for words in (11, 8))
"""ABI encoding (offset and length) of a transfer's empty `data` field: one for the encoded receipt, one for the `Sent` log."""
_SENT = OUTBOX_CONTRACT.topics["Sent"]
_NETWORK, _LIMITS, _THIS_BLOCK, _TOTALS, _ACCUMULATORS, _TERMS = (
    OUTBOX_CONTRACT.slots[name] for name in ("network", "limits", "this_block", "totals", "accumulators", "terms")
)
_CHANNELS = _ACCUMULATORS - _TOTALS
_MASK32 = 2**32 - 1
_MASK64 = 2**64 - 1
_ONE_RECEIPT = 1 << 64 | RECEIPT_FIXED_BYTES << 128
"""Increment of Outbox's packed counter `this_block` for one transfer: one more receipt, and that receipt's size in bytes."""


def plan_transfer(
    storage: Storage, code_hash: bytes, transaction: Transaction, sender: bytes, block_number: int, prices: Prices
) -> tuple[int, int, dict[int, int], Log] | None:
    """Compute the code's gas, the state gas, the storage writes and the log of an `Outbox.transfer` transaction, without the EVM.

    Return None if the transaction would fail or is not such a transfer. Do not pass a transaction that has an access list.
    """
    delivery_type = DELIVERY_TYPES.get(code_hash)
    data = transaction.data
    read = storage.get
    if delivery_type is None or len(data) != _CALL.size:
        return None
    start, shard, padding, receiver = _CALL.unpack(data)
    if start != _CALL_START or padding != _ADDRESS_PADDING:
        return None
    network = read(_NETWORK)
    source = network >> 32 & _MASK32
    if shard >= network & _MASK32 or shard >= _CHANNELS or shard == source or read(_TERMS + shard) & CLOSED:
        return None
    old_used = read(_THIS_BLOCK)
    limits = read(_LIMITS)
    used = (old_used if old_used & _MASK64 == block_number else block_number) + _ONE_RECEIPT
    if used >> 64 & _MASK64 > limits & _MASK64 or used >> 128 > limits >> 64 & _MASK64:
        return None
    old_totals = read(_TOTALS + shard)
    old_accumulator = read(_ACCUMULATORS + shard)
    totals = old_totals + 1 + (transaction.value << 64)
    nonce = old_totals & _MASK64
    new_slots = (not old_used) + (not old_totals) + (not old_accumulator)
    gas = EXECUTION_GAS + new_slots * prices.store_new + (3 - new_slots) * prices.store_again
    state_gas = new_slots * prices.slot_state
    if totals >> 256 or transaction.intrinsic_gas_at(prices, sender)[0] + gas + state_gas > transaction.gas_limit:
        return None
    route = _pack_route(delivery_type, ((network >> 64) + shard).to_bytes(32, "big"), source, nonce)
    credit = _pack_credit(sender, receiver, transaction.value.to_bytes(32, "big"))
    identity = keccak256(route + credit + _DELIVERY_END)
    accumulator = int.from_bytes(keccak256(old_accumulator.to_bytes(32, "big") + identity), "big")
    log = Log(OUTBOX, (_SENT, identity, shard.to_bytes(32, "big"), nonce.to_bytes(32, "big")), credit + _LOG_END)
    return gas, state_gas, {_THIS_BLOCK: used, _TOTALS + shard: totals, _ACCUMULATORS + shard: accumulator}, log
