"""Describes the delivery of a cross-shard message as an Ethereum transaction (docs/reference/json-rpc.md#delivered-messages)."""

from __future__ import annotations

from typing import NamedTuple

from primitives.callbacks import Outcome, call_data_of
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.callbacks import callback_data
from shard.inbound import CREDIT_GAS
from shard.transactions.model import intrinsic_gas_of

NONCE_BASE = 2**52
"""Lowest `nonce` of a delivery that must not be mistaken for a signed transaction. No account reaches this nonce by sending."""
_POSITION_BITS = 46
"""Bits of a delivery's `nonce` that hold its position in the channel. With 64 source chains, the nonce is exact as a JavaScript number."""


class DeliveredCall(NamedTuple):
    """The value in wei, call data and gas limit of the transaction that represents a delivery."""

    value: int
    data: bytes
    gas: int


def delivered_call(receipt: CrossShardReceipt, parameters: Parameters) -> DeliveredCall:
    """Return the call that delivering `receipt` makes, in the form in which another EVM can replay it.

    A result is described by its callback only if the rules have `shows_executed_calls`. Otherwise the receipt's own fields are returned.
    """
    if receipt.kind == ReceiptKind.CREDIT:
        return DeliveredCall(receipt.amount + receipt.fee, receipt.data, CREDIT_GAS)
    if receipt.kind != ReceiptKind.RESULT or not parameters.rules.shows_executed_calls:
        return DeliveredCall(receipt.amount, call_data_of(receipt), receipt.gas_limit)
    outcome = Outcome.decode(receipt.data, parameters.callback_data_max)
    data = b"" if outcome is None else callback_data(outcome)
    # A callback pays nothing for its call data, but a transaction does. Adding that cost leaves the code the same gas in a replay.
    intrinsic, floor = intrinsic_gas_of(data, False, (), 0)
    return DeliveredCall(0, data, max(receipt.gas_limit - CREDIT_GAS + intrinsic, intrinsic, floor))


def unique_nonce(receipt: CrossShardReceipt) -> int:
    """Return a `nonce` for a delivery that no signed transaction and no other delivery on the same shard has."""
    return NONCE_BASE + (receipt.source << _POSITION_BITS) + receipt.nonce
