"""Renders two parts of a cross-shard message's status: its callback, and the reason why its delivery failed."""

from __future__ import annotations

from node.rpc.params.forms import data
from node.rpc.render import Json
from primitives.callbacks import Outcome, callback_gas_in
from primitives.receipts import RECEIPT_DATA_BYTES_MAX, ReceiptKind
from shard.reverts import revert_reason
from shard.views import DeliveryNote, OutgoingReceipt


def render_note(note: DeliveryNote | None) -> Json:
    """Return the JSON fields that explain why a cross-shard delivery failed, or report that its target had no code."""
    note = note or DeliveryNote("")
    return {
        "error": note.error or None,
        "revertData": data(note.revert_data) if note.error else None,
        "revertReason": revert_reason(note.revert_data),
        "noCode": note.has_no_code,
    }


def callback_of(receipt: OutgoingReceipt, delivery: Json | None, returned: Json | None) -> object:
    """Return the `callback` field of a cross-shard message's status. `delivery` describes its delivery, and `returned` its reply.

    Only a call that requests a callback has this field, as does its reply. Return None for other messages and for malformed replies.
    """
    if receipt.kind == ReceiptKind.CALL_WITH_CALLBACK:
        awaited = {"gas": hex(callback_gas_in(receipt.data)), "callSucceeded": None, "returnData": None}
        return returned["callback"] if returned is not None else awaited | _ran(None)
    result = Outcome.decode(receipt.data, RECEIPT_DATA_BYTES_MAX) if receipt.kind == ReceiptKind.RESULT else None
    if result is None:
        return None
    return {"gas": hex(receipt.gas_limit), "callSucceeded": result.success, "returnData": data(result.returned)} | _ran(delivery)


def _ran(delivery: Json | None) -> Json:
    if delivery is None:
        return {"outcome": None, "block": None, "transactionHash": None} | render_note(None)
    outcome = "success" if delivery["status"] == "0x1" else "failed"
    return {"outcome": outcome} | {name: delivery[name] for name in ("block", "transactionHash", *render_note(None))}
