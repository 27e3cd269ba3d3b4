"""Waits for all messages that a transaction causes, including refunds, callbacks, jobs and the messages that these send."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from primitives.api.message_status import MessageStatus
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_FAILED, JOB_QUEUED
from shardnet.client.api.messages import get_each_message, get_message, get_messages
from shardnet.client.api.network import get_shard_count
from shardnet.client.rpc import CallRefused, Client, ShardClient, protocol_tags
from shardnet.client.sender import POLL_SECONDS
from shardnet.client.sent.guard import handling
from shardnet.client.traces.mined import sent_id
from shardnet.client.traces.tree import Json

if TYPE_CHECKING:
    from shardnet.client.traces.job_watch import JobWatch

CHECKS_PER_POLL_MAX = 64
_ARRIVE = "0x6729264d"
"""The selector of the call that carries a part of a message between adapters."""


class MessageWaiter:
    """Follows the messages of one mined transaction until each is delivered or held."""

    def __init__(self, client: Client, receipt: Json, *, needs_finality: bool, jobs: JobWatch | None = None) -> None:
        """`jobs` gets each delivery, and must have noted `receipt`. Without it, adapters count as ordinary contracts."""
        self._jobs = jobs
        self._client = client
        self._needs_finality = needs_finality
        self._shard_count = get_shard_count(client)
        self.pending = deque(sent_ids(receipt))
        """The ids of the messages that are neither delivered nor held."""
        self.held = 0
        """Number of messages that a development chain holds back. Only the user can release them."""
        self.failed: list[str] = []
        """The ids of the messages whose delivery failed."""
        self.unfinal: list[tuple[int, int]] = []
        """The shard and block of each later attempt of a job that must still become final."""

    def wait(self, deadline: float) -> None:
        """Poll until no message is pending and no job is due. The last poll starts after `time.monotonic()` has passed `deadline`."""
        while True:
            is_last = time.monotonic() > deadline
            self.poll(CHECKS_PER_POLL_MAX)
            # A later message may still run a job, so jobs are checked last.
            is_complete = not self.pending and self._poll_jobs()
            if is_last or is_complete:
                return
            time.sleep(POLL_SECONDS)

    def poll(self, checks_max: int) -> None:
        """Check up to `checks_max` pending messages, each once. Those that are still pending go to the end of the queue."""
        unfinished = []
        for _ in range(checks_max):
            if self.pending and not self._finish(name := self.pending.popleft()):
                unfinished.append(name)
        self.pending.extend(unfinished)

    def _poll_jobs(self) -> bool:
        """Check the jobs, and queue the messages of their new attempts. Return whether nothing is left to wait for."""
        if self._jobs is None:
            return True
        attempts, copies = self._jobs.check()
        self.pending.extend(copies)
        for shard, receipt in attempts:
            if self._jobs.note_receipt(shard, receipt):
                self.pending.extend(sent_ids(receipt))
                self.unfinal += [(shard, int(receipt["blockNumber"], 16))] if self._needs_finality else []
        self.unfinal = [(shard, number) for shard, number in self.unfinal if self._final_block(shard) < number]
        return not (attempts or copies or self.unfinal or self._jobs.count("due"))

    def _final_block(self, shard: int) -> int:
        with protocol_tags():
            return int(ShardClient(self._client, shard).call("eth_getBlockByNumber", "finalized", False)["number"], 16)

    def _finish(self, name: str) -> bool:
        """Return whether a message needs no more waiting. If so, count its outcome and queue the messages that it sent."""
        message = get_message(self._client, name)
        if message is None:
            return False
        if message.is_held:
            self.held += 1
            if self._jobs is not None:
                self._jobs.note_message(message)
            return True
        shard = int(message.destination)
        if shard == self._shard_count:
            result = None if message.beacon is None else message.beacon.result
            if result not in (None, "done"):
                self.failed.append(name)
            return result is not None or message.state == "delivered"
        delivery = message.delivery
        if delivery is None or (self._needs_finality and not delivery.finalized):
            return False
        receipt = ShardClient(self._client, shard).call("eth_getTransactionReceipt", delivery.transaction_hash)
        if receipt is None:
            return False
        is_carrier = self._jobs is not None and self._jobs.note_message(message)
        if not delivery.has_succeeded and not is_carrier:
            self.failed.append(name)
        # A job's attempt may have been seen before its message.
        if self._jobs is None or self._jobs.note_receipt(shard, receipt):
            self.pending.extend(sent_ids(receipt))
        return True


def mentions_jobs(receipt: Json) -> bool:
    """Return whether a transaction may have queued a job, or failed to run one."""
    return any(log["topics"][:1] in ([JOB_QUEUED], [JOB_FAILED]) for log in receipt.get("logs", ()))


def job_problems(client: Client, abis: Callable[[], Abis], shard: int, receipt: Json, messages: Sequence[MessageStatus] = ()) -> list[str]:
    """Return a sentence for each job that has failed so far, of a transaction and of its `messages`. This does not wait."""
    # These checks keep other transactions from loading the adapters' code and the project's ABIs.
    may_be_carried = any(each.sender == each.to and each.data.startswith(_ARRIVE) for each in messages)
    if not may_be_carried and not any(log["topics"][:1] == [JOB_FAILED] for log in receipt.get("logs", ())):
        return []
    from shardnet.client.traces.job_watch import JobWatch

    jobs = JobWatch(client, abis())
    with suppress(CallRefused), handling(CallRefused):
        jobs.note_receipt(shard, receipt)
        waiter = MessageWaiter(client, receipt, needs_finality=False, jobs=jobs)
        waiter.poll(len(waiter.pending))
        waiter.wait(0)
        jobs.check()
    return list(jobs.problems())


def sent_ids(receipt: Json) -> list[str]:
    """Return the ids of the messages that a transaction or delivery has sent."""
    return list(filter(None, map(sent_id, receipt.get("logs", ()))))


def own_messages(client: Client, receipt: Json) -> list[MessageStatus]:
    """Return the messages that a transaction itself has sent, as far as the node reports them."""
    messages: list[MessageStatus] = []
    with suppress(CallRefused), handling(CallRefused):
        messages += get_messages(client, receipt["transactionHash"])
        messages += get_each_message(client, sent_ids(receipt)[len(messages) :])
    return messages
