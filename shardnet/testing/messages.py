"""Follows a transaction's cross-shard messages, and any further messages that they cause, through the Outbox contract's logs."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from primitives.callbacks import CALLBACK_GAS_BYTES, Outcome
from primitives.receipts import ReceiptKind
from shard.callbacks import callback_data
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.format import with_checksum
from shardnet.client.sender import NotCompleted, poll
from shardnet.testing.shards import Shard
from shardnet.testing.values import ContractError, Event

MESSAGES_MAX = 10_000
"""Maximum number of messages that one wait follows. Contracts can send each other messages without end."""
POLL_SECONDS = 0.02
_OUTBOX = "0x" + OUTBOX.hex()
_SENT = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()
_KINDS: dict[int, str] = {ReceiptKind.CREDIT: "transfer", ReceiptKind.RESULT: "result", ReceiptKind.MOVE: "move"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """A cross-shard message that has been delivered."""

    kind: str
    """`transfer`, `call`, `refund`, `result` (which runs the callback), `move` (part of a contract's move), or `beacon` (from Staking)."""
    source: int
    destination: int
    """For a message to the beacon chain, this is the number of shards."""
    success: bool
    """Whether the delivery succeeded. For a result, that is the success of the callback and not of the call."""
    reason: str | None
    """The cause of a failure in one line, such as `SoldOut(2, 1)` or `out of gas`."""
    id: str
    """The message's id, which is also the transaction hash of its delivery."""
    sender: str = field(repr=False)
    to: str = field(repr=False)
    amount: int = field(repr=False)
    error: ContractError | None = field(repr=False)
    events: list[Event] = field(repr=False)
    receipt: dict[str, Any] = field(repr=False)
    """The JSON-RPC receipt of the delivery. It is empty for a message to the beacon chain, which has no receipts."""
    no_code: bool = field(repr=False)
    """Whether the call or callback found no code at `to`. That counts as success."""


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


def held_messages(shards: Sequence[Shard]) -> list[HeldMessage]:
    """Return the cross-shard messages that are being held back, sorted by source, then destination, then age (oldest first)."""
    return [
        HeldMessage(
            kind=_kind(each),
            source=int(each["source"], 16),
            destination=int(each["destination"], 16),
            id=each["id"],
            sender=with_checksum(each["sender"]),
            to=with_checksum(each["to"]),
            amount=int(each["amount"], 16),
            data=_call_data(each),
        )
        for each in shards[0].rpc("dev_heldMessages")
    ]


def _call_data(message: dict[str, Any]) -> bytes:
    """Return the call data of a message's delivery. JSON-RPC gives the protocol's encoding, which has a prefix for callbacks."""
    kind = int(message["kind"], 16)
    data = bytes.fromhex(message["data"][2:])
    if kind == ReceiptKind.RESULT and (outcome := Outcome.decode(data, len(data))):
        return callback_data(outcome)
    return data[CALLBACK_GAS_BYTES:] if kind == ReceiptKind.CALL_WITH_CALLBACK else data


def deliver_message(shards: Sequence[Shard], source: int, destination: int) -> Message:
    """Deliver the oldest held message from one shard to another, and return it."""
    id = shards[0].rpc("dev_deliverMessage", source, destination)["id"]
    return _message(id, shards[source], shards[destination], shards[destination].rpc("eth_getTransactionReceipt", id))


def wait_for_messages(shards: Sequence[Shard], hash: str, timeout: float) -> list[Message]:
    """Wait for all cross-shard messages that the transaction `hash` causes, and return them. Each is listed after its cause."""
    __tracebackhide__ = True
    deadline = time.monotonic() + timeout

    def timed_out(problem: str) -> NotCompleted:
        return NotCompleted(f"{problem} after {timeout:g} s: check that automine is on, or raise the timeout")

    if not any(shard.rpc("eth_getTransactionByHash", hash) for shard in shards):
        raise NotCompleted(f"no shard knows the transaction {hash}: it was never sent, or a snapshot revert has undone it")
    origin, receipt = poll(partial(_find_receipt, shards, hash), deadline, partial(timed_out, f"{hash} is not mined"), POLL_SECONDS)
    if receipt["status"] != "0x1":
        raise origin.failure(hash)
    messages: list[Message] = []
    receipts = deque([(origin, receipt)])
    while receipts:
        source, receipt = receipts.popleft()
        for log in receipt["logs"]:
            if log["address"] != _OUTBOX or log["topics"][:1] != [_SENT]:
                continue
            if len(messages) == MESSAGES_MAX or time.monotonic() > deadline:
                raise NotCompleted(f"transaction {hash} keeps causing messages ({len(messages):,} so far): check the contracts for a loop")
            if int(log["topics"][2], 16) == len(shards):
                late = partial(NotCompleted, f"{log['topics'][1]} is not on the beacon chain after {timeout:g} s: raise the timeout")
                messages.append(poll(partial(_beacon_message, source, log["topics"][1]), deadline, late, POLL_SECONDS))
                continue
            id = log["topics"][1]
            destination = shards[int(log["topics"][2], 16)]
            late = partial(timed_out, f"message {id} is not delivered on shard {destination.number}")
            receipts.append(poll(partial(_find_delivery, source, destination, id), deadline, late, POLL_SECONDS))
            messages.append(_message(id, source, *receipts[-1]))
    return messages


def _find_receipt(shards: Sequence[Shard], hash: str) -> tuple[Shard, dict[str, Any]] | None:
    return next(((shard, receipt) for shard in shards if (receipt := shard.rpc("eth_getTransactionReceipt", hash))), None)


def _find_delivery(source: Shard, destination: Shard, id: str) -> tuple[Shard, dict[str, Any]] | None:
    """Return the shard and receipt of a message's delivery, or None if it is in flight. Raise NotCompleted if the message is held."""
    __tracebackhide__ = True
    found = _find_receipt([destination], id)
    if found is None and any(each.get("held") for each in (source.rpc("shard_getCrossShardTransaction", id) or {}).get("receipts", ())):
        raise NotCompleted(f"message {id} is held: call deliver_message or release_messages before you wait for it")
    return found


def _beacon_message(source: Shard, id: str) -> Message | None:
    """Look up a shard's message to the beacon chain by id. Return None if the beacon chain has not processed it yet."""
    found = source.rpc("shard_getCrossShardTransaction", id)
    if found is None or (status := found["receipts"][0])["state"] != "delivered":
        return None
    success = status["outcome"] != "failed"
    return Message(
        kind="beacon",
        source=source.number,
        destination=int(status["destination"], 16),
        success=success,
        id=id,
        no_code=False,
        reason=None if success else status["beacon"]["result"],
        error=None,
        sender=with_checksum(status["sender"]),
        to=with_checksum(status["to"]),
        amount=int(status["amount"], 16),
        events=[],
        receipt={},
    )


def _kind(message: dict[str, Any]) -> str:
    kind = int(message["kind"], 16)
    return "refund" if kind == ReceiptKind.CREDIT and message["sender"].lower() == _OUTBOX else _KINDS.get(kind, "call")


def _message(id: str, source: Shard, destination: Shard, receipt: dict[str, Any]) -> Message:
    (status,) = destination.rpc("shard_getCrossShardTransaction", id)["receipts"]
    delivery = status["delivery"]
    failure = None
    if receipt["status"] != "0x1":
        destination.explain(delivery)
        output = bytes.fromhex((delivery.get("revertData") or "0x")[2:])
        failure = destination.reverted(output, delivery.get("error") or "failed", status["to"])
    return Message(
        kind=_kind(status),
        source=source.number,
        destination=destination.number,
        success=failure is None,
        id=id,
        no_code=bool(delivery.get("noCode")),
        reason=None if failure is None else failure.reason,
        error=None if failure is None else failure.error,
        sender=with_checksum(status["sender"]),
        to=with_checksum(status["to"]),
        amount=int(status["amount"], 16),
        events=destination.events(receipt),
        receipt=receipt,
    )
