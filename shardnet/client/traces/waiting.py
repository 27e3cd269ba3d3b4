"""Waits for all messages that a transaction causes, including refunds, callbacks, jobs and the messages that these send."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from itertools import islice
from typing import TYPE_CHECKING

from primitives.api.outcomes import CausedMessage
from primitives.errors import UserError
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_FAILED, JOB_QUEUED
from shardnet.client.api.outcomes import OutdatedNode, get_caused
from shardnet.client.deliveries import problems_of
from shardnet.client.rpc import CallRefused, Client, ShardClient, protocol_tags
from shardnet.client.sender import POLL_SECONDS
from shardnet.client.sent.guard import handling
from shardnet.client.sent.notice import without_retry_advice
from shardnet.client.traces.mined import sent_id
from shardnet.client.traces.tree import Json

if TYPE_CHECKING:
    from shardnet.client.traces.job_watch import JobWatch

OUTCOMES_PER_POLL_MAX = 64
WARNINGS_MAX = 64
"""Maximum number of warnings about the messages of one transaction."""
_ARRIVE = "0x6729264d"
"""The selector of the call that carries a part of a message between adapters."""


class MessageWaiter:
    """Follows the messages of one mined transaction until each is delivered or held."""

    def __init__(self, client: Client, receipt: Json, *, needs_finality: bool, jobs: JobWatch | None = None) -> None:
        """`jobs` gets each delivery, and must have noted `receipt`. Without it, adapters count as ordinary contracts."""
        self._jobs = jobs
        self._client = client
        self._needs_finality = needs_finality
        self._open: dict[str, list[str]] = {}
        """The hashes whose outcomes must be requested again, each with the ids of its unfinished messages."""
        self._followed: set[str] = set()
        self._finished: set[str] = set()
        self._held: set[str] = set()
        self.failed: list[str] = []
        """The ids of the messages whose delivery failed."""
        self.unfinal: list[tuple[int, int]] = []
        """The shard and block of each later attempt of a job that must still become final."""
        self._follow(receipt["transactionHash"], sent_ids(receipt))

    @property
    def pending(self) -> set[str]:
        """The ids of the messages that are neither known to be delivered nor held."""
        return {id for ids in self._open.values() for id in ids}

    @property
    def held(self) -> int:
        """Number of messages that a development chain holds back. Only the user can release them."""
        return len(self._held)

    def wait(self, deadline: float) -> None:
        """Poll until no message is pending and no job is due. The last poll starts after `time.monotonic()` has passed `deadline`."""
        while True:
            is_last = time.monotonic() > deadline
            self._poll_messages()
            # A later message may still run a job, so jobs are checked last.
            is_complete = not self._open and self._poll_jobs()
            if is_last or is_complete:
                return
            time.sleep(POLL_SECONDS)

    def _follow(self, hash: str, unfinished: list[str]) -> None:
        if unfinished and hash not in self._followed:
            self._followed.add(hash)
            self._open[hash] = unfinished

    def _poll_messages(self) -> None:
        """Request some of the open outcomes, each once. Those that are still open go to the end of the queue."""
        polled: set[str] = set()
        while self._open and len(polled) < OUTCOMES_PER_POLL_MAX and (hash := next(iter(self._open))) not in polled:
            polled.add(hash)
            messages = get_caused(self._client, hash)
            unfinished = [each.id for each in messages if not self._finish(each)] if messages else self._open[hash]
            del self._open[hash]
            if unfinished:
                self._open[hash] = unfinished

    def _poll_jobs(self) -> bool:
        """Check the jobs, and queue the messages of their new attempts. Return whether nothing is left to wait for."""
        if self._jobs is None:
            return True
        attempts, copies = self._jobs.check()
        for id in copies:
            self._follow(id, [id])
        for shard, receipt in attempts:
            if self._jobs.note_receipt(shard, receipt):
                self._follow(receipt["transactionHash"], sent_ids(receipt))
                self.unfinal += [(shard, int(receipt["blockNumber"], 16))] if self._needs_finality else []
        self.unfinal = [(shard, number) for shard, number in self.unfinal if self._final_block(shard) < number]
        return not (attempts or copies or self.unfinal or self._jobs.count("due"))

    def _final_block(self, shard: int) -> int:
        with protocol_tags():
            return int(ShardClient(self._client, shard).call("eth_getBlockByNumber", "finalized", False)["number"], 16)

    def _finish(self, message: CausedMessage) -> bool:
        """Return whether a message gives no reason to request its outcome again. If it has run, note how, and note its jobs."""
        id = message.id
        if message.status == "unchecked":
            self._follow(id, [id])
            return True
        if message.is_held:
            self._held.add(id)
            if self._jobs is not None:
                self._jobs.note_message(message)
            return True
        self._held.discard(id)
        delivery = message.delivery
        if not message.has_run or (self._needs_finality and delivery is not None and not delivery.finalized):
            return False
        if id in self._finished:
            return True
        is_carrier = False
        if self._jobs is not None and message.beacon is None:
            receipt = ShardClient(self._client, message.destination).call("eth_getTransactionReceipt", id)
            if receipt is None:
                return False
            is_carrier = self._jobs.note_message(message)
            self._jobs.note_receipt(int(message.destination), receipt)
        self._finished.add(id)
        if message.status == "failed" and not is_carrier:
            self.failed.append(id)
        return True


def mentions_jobs(receipt: Json) -> bool:
    """Return whether a transaction may have queued a job, or failed to run one."""
    return any(log["topics"][:1] in ([JOB_QUEUED], [JOB_FAILED]) for log in receipt.get("logs", ()))


def job_problems(client: Client, abis: Callable[[], Abis], shard: int, receipt: Json, messages: Sequence[CausedMessage] = ()) -> list[str]:
    """Return a sentence for each job that has failed so far, of a transaction and of its `messages`. This does not wait."""
    # These checks keep other transactions from loading the adapters' code and the project's ABIs.
    may_be_carried = any(each.sender == each.to and each.data.startswith(_ARRIVE) for each in messages)
    if not may_be_carried and not any(log["topics"][:1] == [JOB_FAILED] for log in receipt.get("logs", ())):
        return []
    from shardnet.client.traces.job_watch import JobWatch

    jobs = JobWatch(client, abis())
    try:
        with handling(CallRefused):
            jobs.note_receipt(shard, receipt)
            waiter = MessageWaiter(client, receipt, needs_finality=False, jobs=jobs)
            waiter.wait(0)
            jobs.check()
    except (CallRefused, OutdatedNode) as error:
        return [*jobs.problems(), _unchecked_warning("jobs", error)]
    return list(jobs.problems())


def sent_ids(receipt: Json) -> list[str]:
    """Return the ids of the messages that a transaction or delivery has sent."""
    return list(filter(None, map(sent_id, receipt.get("logs", ()))))


def check_messages(client: Client, abis: Callable[[], Abis], hash: str) -> tuple[list[CausedMessage] | None, list[str]]:
    """Return the messages that a transaction has caused so far, and sentences about those that have failed or have run nothing.

    The messages are None if the node has refused to report them.
    """
    try:
        with handling(CallRefused):
            messages = get_caused(client, hash)
    except (CallRefused, OutdatedNode) as error:
        return None, [_unchecked_warning("messages", error)]
    problems = (problem for message in messages for problem in problems_of(client, message, abis))
    sentences = list(islice(problems, WARNINGS_MAX))
    if next(problems, None) is not None:
        sentences.append("further messages also failed or ran nothing")
    elif any(message.status in ("unchecked", "unknown") for message in messages):
        sentences.append("the node has not checked all messages, so more may have failed")
    return messages, sentences


def _unchecked_warning(subject: str, error: UserError) -> str:
    """Return the sentence for messages or jobs about which the node has refused to report."""
    return f"the transaction's {subject} were not checked, and may have failed: {without_retry_advice(str(error))}"
