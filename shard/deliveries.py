"""Describes the delivery of a cross-shard message as an Ethereum transaction (docs/reference/json-rpc.md#delivered-messages)."""

from __future__ import annotations

from typing import NamedTuple

from primitives.callbacks import Outcome, call_data_of
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.callbacks import callback_data
from shard.prices import CALLBACK_INTRINSIC_GAS
from shard.transactions.model import TRANSACTION_GAS, intrinsic_gas_of

NONCE_BASE = 2**52
"""Lowest synthetic `nonce` for showing a cross-shard delivery as a transaction. It is so high that no real account reaches it."""
_POSITION_BITS = 46
"""Low bits of a delivery's synthetic `nonce` that hold the message's sequence number. The whole nonce must fit a JavaScript number."""
SHORT_NONCE_BASE = 2**30
"""Lowest `nonce` of a delivery from rules 5 on, or with `delivery_nonces = "short"`. All such nonces fit a signed column of 32 bits."""
_SHORT_POSITION_BITS = 24


class DeliveredCall(NamedTuple):
    """A delivered cross-shard message as JSON-RPC shows it: a transaction with a value in wei, call data and a gas limit."""

    value: int
    data: bytes
    gas: int


def delivered_call(receipt: CrossShardReceipt, parameters: Parameters) -> DeliveredCall:
    """Describe the delivery of a cross-shard receipt as an ordinary call, so that another EVM can replay it.

    A `RESULT` receipt is shown as the `onCrossShardResult` callback that it triggers, if the rules have `shows_executed_calls`.
    """
    if receipt.kind == ReceiptKind.CREDIT:
        return DeliveredCall(receipt.amount + receipt.fee, receipt.data, TRANSACTION_GAS)
    if receipt.kind != ReceiptKind.RESULT or not parameters.rules.shows_executed_calls:
        return DeliveredCall(receipt.amount, call_data_of(receipt), receipt.gas_limit)
    outcome = Outcome.decode(receipt.data, parameters.callback_data_max)
    data = b"" if outcome is None else callback_data(outcome)
    # A callback pays nothing for its call data, but a transaction does. Adding that cost leaves the code the same gas in a replay.
    intrinsic, floor = intrinsic_gas_of(data, False, (), 0)
    return DeliveredCall(0, data, max(receipt.gas_limit - CALLBACK_INTRINSIC_GAS + intrinsic, intrinsic, floor))


def unique_nonce(receipt: CrossShardReceipt) -> int:
    """Return a synthetic `nonce` for showing a cross-shard delivery as a transaction. No other transaction on the shard has this nonce."""
    return NONCE_BASE + (receipt.source << _POSITION_BITS) + receipt.nonce


def short_nonce(source: int, position: int) -> int:
    """Return a synthetic `nonce` below 2^31 for a delivery. It repeats after 2^24 messages from the same source."""
    return SHORT_NONCE_BASE + (source << _SHORT_POSITION_BITS) + position % (1 << _SHORT_POSITION_BITS)
