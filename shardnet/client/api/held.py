"""Reads the cross-shard messages that `shardnet dev` is holding back."""

from __future__ import annotations

from dataclasses import dataclass, field

from primitives.callbacks import CALLBACK_GAS_BYTES, Outcome
from primitives.receipts import ReceiptKind
from shard.callbacks import callback_data
from shard.contracts import OUTBOX
from shardnet.client.format import with_checksum
from shardnet.client.rpc import ShardClient

_OUTBOX = "0x" + OUTBOX.hex()
_KINDS: dict[int, str] = {ReceiptKind.CREDIT: "transfer", ReceiptKind.RESULT: "result", ReceiptKind.MOVE: "move"}


@dataclass(frozen=True, slots=True, kw_only=True)
class HeldMessage:
    """A cross-shard message that `shardnet dev` is holding back. All fields but `data` are as in `Message`."""

    kind: str
    source: int
    destination: int
    id: str
    sender: str = field(repr=False)
    to: str = field(repr=False)
    amount: int = field(repr=False)
    data: bytes = field(repr=False)
    """The call data that `to` will receive. For a result, that is the call of `onCrossShardResult`."""


def held_messages(rpc: ShardClient) -> list[HeldMessage]:
    """Return the cross-shard messages that are being held back, sorted by source, then destination, then age (oldest first)."""
    return [
        HeldMessage(
            kind=kind_name(int(each["kind"], 16), each["sender"]),
            source=int(each["source"], 16),
            destination=int(each["destination"], 16),
            id=each["id"],
            sender=with_checksum(each["sender"]),
            to=with_checksum(each["to"]),
            amount=int(each["amount"], 16),
            data=call_data_of(int(each["kind"], 16), each["data"]),
        )
        for each in rpc.call("dev_heldMessages")
    ]


def call_data_of(kind: int, encoded: str) -> bytes:
    """Return the call data of a message's delivery. JSON-RPC gives the protocol's encoding, which has a prefix for callbacks."""
    data = bytes.fromhex(encoded[2:])
    if kind == ReceiptKind.RESULT and (outcome := Outcome.decode(data, len(data))):
        return callback_data(outcome)
    return data[CALLBACK_GAS_BYTES:] if kind == ReceiptKind.CALL_WITH_CALLBACK else data


def kind_name(kind: int, sender: str) -> str:
    """Return the name of a message's numeric kind."""
    return "refund" if kind == ReceiptKind.CREDIT and sender.lower() == _OUTBOX else _KINDS.get(kind, "call")
