"""Waits for the messages that shard_getOutcome lists for a transaction, and adds the jobs of adapters and the messages of those jobs."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

from primitives.api.outcomes import CausedMessage
from shardnet.client.adapters.carriers import carried_id, escrow_of, is_part, part_number
from shardnet.client.adapters.directory import read, standard_of
from shardnet.client.adapters.jobs import job_ids_in, read_job
from shardnet.client.adapters.lost import is_missing
from shardnet.client.api.held import kind_name
from shardnet.client.api.outcomes import KnownMessages
from shardnet.client.sender import NotCompleted, poll
from shardnet.client.traces.waiting import sent_ids
from shardnet.testing.jobs import is_lost, job_message, settled_job, undelivered_job
from shardnet.testing.messages import POLL_SECONDS, Message, find_delivery
from shardnet.testing.shards import Shard, client_of

MESSAGES_MAX = 10_000
"""Maximum number of messages that one wait follows. Contracts can send each other messages without end."""
Receipt = dict[str, Any]
Found = TypeVar("Found")


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The state of one message during `Network.wait_for_messages`. All fields but `message` are as in `Message`."""

    kind: str
    source: int
    destination: int
    id: str
    message: Message | None
    """The outcome, or None when the wait for this message starts."""


def wait_for_messages(
    shards: Sequence[Shard], hash: str, timeout: float, on_progress: Callable[[Progress], object] | None = None
) -> list[Message]:
    """Wait for all cross-shard messages that the transaction `hash` causes, and return them. Each is listed after its cause."""
    __tracebackhide__ = True
    if not any(shard.rpc("eth_getTransactionByHash", hash) for shard in shards):
        raise NotCompleted(f"no shard knows the transaction {hash}: it was never sent, or a snapshot revert has undone it")
    return _Follower(shards, hash, timeout, on_progress or (lambda _: None)).follow()


class _Follower:
    """One wait. It lists an adapter's jobs in place of the calls, transfers and refunds that carry them."""

    def __init__(self, shards: Sequence[Shard], hash: str, timeout: float, on_progress: Callable[[Progress], object]) -> None:
        self._on_progress = on_progress
        self._shards = shards
        self._known = KnownMessages(client_of(shards[0]))
        self._hash = hash
        self._timeout = timeout
        self._deadline = time.monotonic() + timeout
        self._messages: list[Message] = []
        self._receipts: deque[tuple[Shard, Receipt]] = deque()
        self._seen: set[tuple[object, ...]] = set()
        """The receipts and jobs that have been found, each with its shard."""
        self._adapters: dict[str, bool] = {}

    def follow(self) -> list[Message]:
        __tracebackhide__ = True
        origin, receipt = self._poll(self._find_origin, f"{self._hash} is not mined")
        if receipt["status"] != "0x1":
            raise origin.failure(self._hash)
        self._add_receipt(origin, receipt)
        while self._receipts:
            self._follow_receipt(*self._receipts.popleft())
        return self._messages

    def _follow_receipt(self, shard: Shard, receipt: Receipt) -> None:
        __tracebackhide__ = True
        for adapter, id in job_ids_in(receipt["logs"]):
            if self._is_adapter(shard, adapter):
                self._follow_job(shard, adapter, id)
        if not sent_ids(receipt):
            return
        hash = receipt["transactionHash"]
        sent = self._poll(partial(self._known.sent_by, hash), f"the node does not report the messages of {hash}")
        ids = [(each, carried_id(each.sender, each.to, bytes.fromhex(each.data[2:]))) for each in sent]
        carriers = [(each, id) for each, id in ids if id and self._is_adapter(shard, each.to)]
        carried = {each.id: id for each, id in carriers}
        escrows = {(each.to, escrow_of(each.to, id)) for each, id in carriers}
        for each in sent:
            if len(self._messages) >= MESSAGES_MAX or time.monotonic() > self._deadline:
                count = f"{len(self._messages):,} so far"
                raise NotCompleted(f"transaction {self._hash} keeps causing messages ({count}): check the contracts for a loop")
            destination = int(each.destination)
            kind = "beacon" if destination == len(self._shards) else kind_name(each.kind, each.sender)
            if each.id in carried:
                self._announce("job", shard.number, destination, carried[each.id])
                self._follow_carrier(shard, each, carried[each.id])
            elif (each.sender, each.to) not in escrows and not (kind == "refund" and self._adapters.get(each.to)):
                self._announce(kind, shard.number, destination, each.id)
                self._add(self._delivery(destination, each.id))
        for each, id in carriers:
            self._follow_job(self._shards[each.destination], each.to, id)

    def _follow_carrier(self, source: Shard, sent: CausedMessage, id: str) -> None:
        """Wait for a part of the message `id`. If it is lost and no later copy has arrived, list the message's job as failed."""
        __tracebackhide__ = True
        destination = int(sent.destination)
        data = bytes.fromhex(sent.data[2:])
        carrier = self._delivery(destination, sent.id)
        if not is_part(data) or not is_lost(carrier):
            return
        number = part_number(data)
        latest = "0x" + read(client_of(source), sent.to, "carrierOf", destination, number).hex()
        carrier = self._delivery(destination, latest)
        if is_missing(client_of(self._shards[destination]), source.number, sent.to, number) and self._is_new(destination, sent.to, id):
            self._add(undelivered_job(id, carrier))

    def _follow_job(self, shard: Shard, adapter: str, id: str) -> None:
        __tracebackhide__ = True
        if self._is_new(shard.number, adapter, id) and (job := read_job(client_of(shard), adapter, id)):
            self._announce("job", job.source, shard.number, id)
            message = job_message(shard, self._poll(partial(settled_job, shard, job), f"job {id} has not run on shard {shard.number}"))
            self._add(message)
            if message.receipt:
                self._add_receipt(shard, message.receipt)

    def _delivery(self, destination: int, id: str) -> Message:
        __tracebackhide__ = True
        find = partial(find_delivery, self._shards, self._known, id)
        if destination == len(self._shards):
            late = partial(NotCompleted, f"{id} is not on the beacon chain after {self._timeout:g} s: raise the timeout")
            return poll(find, self._deadline, late, POLL_SECONDS)
        message = self._poll(find, f"message {id} is not known to be delivered on shard {destination}")
        self._add_receipt(self._shards[destination], message.receipt)
        return message

    def _announce(self, kind: str, source: int, destination: int, id: str) -> None:
        """Report that the wait for a message starts. A job is reported once, although several messages may carry it."""
        if self._is_new("announced", destination, id):
            self._on_progress(Progress(kind=kind, source=source, destination=destination, id=id, message=None))

    def _add(self, message: Message) -> None:
        self._messages.append(message)
        self._on_progress(
            Progress(kind=message.kind, source=message.source, destination=message.destination, id=message.id, message=message)
        )

    def _add_receipt(self, shard: Shard, receipt: Receipt) -> None:
        if self._is_new(shard.number, receipt["transactionHash"]):
            self._receipts.append((shard, receipt))

    def _is_new(self, *key: object) -> bool:
        """Return whether `key` is seen for the first time."""
        is_new = key not in self._seen
        self._seen.add(key)
        return is_new

    def _is_adapter(self, shard: Shard, address: str) -> bool:
        if address not in self._adapters:
            self._adapters[address] = standard_of(client_of(shard), address) is not None
        return self._adapters[address]

    def _find_origin(self) -> tuple[Shard, Receipt] | None:
        return next(((shard, receipt) for shard in self._shards if (receipt := shard.rpc("eth_getTransactionReceipt", self._hash))), None)

    def _poll(self, find: Callable[[], Found | None], problem: str) -> Found:
        __tracebackhide__ = True
        late = partial(NotCompleted, f"{problem} after {self._timeout:g} s: check that automine is on, or raise the timeout")
        return poll(find, self._deadline, late, POLL_SECONDS)
