"""Builds two parts of a cross-shard message's status: its callback, and the outcome of its delivery."""

from __future__ import annotations

from msgspec.structs import replace

from node.rpc.params.forms import data
from primitives.api.forms import Quantity
from primitives.api.message_status import Callback, Delivery, Execution, MessageStatus
from primitives.callbacks import Outcome, callback_gas_in
from primitives.receipts import RECEIPT_DATA_BYTES_MAX, ReceiptKind
from shard.reverts import revert_reason
from shard.views import DeliveryNote, OutgoingReceipt


def execution_of(status: int, gas_used: int, note: DeliveryNote | None) -> Execution:
    """Return the outcome of a delivery. `note` says why it failed, or that its target had no code."""
    note = note or DeliveryNote("")
    return Execution(
        status=Quantity(status),
        gas_used=Quantity(gas_used),
        error=note.error or None,
        revert_data=data(note.revert_data) if note.error else None,
        revert_reason=revert_reason(note.revert_data),
        no_code=note.has_no_code,
    )


def callback_of(receipt: OutgoingReceipt, delivery: Delivery | None, returned: MessageStatus | None) -> Callback | None:
    """Return the `callback` field of a cross-shard message's status. `delivery` describes its delivery, and `returned` its reply.

    Only a call that requests a callback has this field, as does its reply. Return None for other messages and for malformed replies.
    """
    if receipt.kind == ReceiptKind.CALL_WITH_CALLBACK:
        return _awaited(callback_gas_in(receipt.data), None) if returned is None else returned.callback
    result = Outcome.decode(receipt.data, RECEIPT_DATA_BYTES_MAX) if receipt.kind == ReceiptKind.RESULT else None
    if result is None:
        return None
    callback = _awaited(receipt.gas_limit, result)
    if delivery is None:
        return callback
    return replace(
        callback,
        outcome="success" if delivery.has_succeeded else "failed",
        block=delivery.block,
        transaction_hash=delivery.transaction_hash,
        error=delivery.error,
        revert_data=delivery.revert_data,
        revert_reason=delivery.revert_reason,
        no_code=delivery.no_code,
    )


def _awaited(gas: int, result: Outcome | None) -> Callback:
    """Return a callback that has not run yet. `result` is the outcome of the call, if that has been delivered."""
    return Callback(
        gas=Quantity(gas),
        call_succeeded=None if result is None else result.success,
        return_data=None if result is None else data(result.returned),
        outcome=None,
        block=None,
        transaction_hash=None,
        no_code=False,
    )
