"""Retries jobs with transactions, and follows what they unblock or cause."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from functools import partial

from primitives.api.message_status import MessageStatus
from shardnet.client.abis import Abis
from shardnet.client.adapters.deploying import shards_of
from shardnet.client.adapters.directory import Listed, NotAnAdapter
from shardnet.client.adapters.jobs import failure_in, jobs_of
from shardnet.client.adapters.pending import Job, SourcePruned, list_jobs, retry_calls
from shardnet.client.api.messages import get_messages
from shardnet.client.calls import call_object, cause_of, submit
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sender import NotCompleted, TransactionSender, poll
from shardnet.client.tracker import Step

ROUNDS_MAX = 256
"""Maximum number of times that jobs are listed again. Each ordered or composed job of a chain takes one round."""
_OUTCOMES = {"failed": "failed", "resent": "was sent again", "succeeded": "succeeded"}


class Retrier:
    """Tries each chosen job once. A blocked job is tried when it becomes free, and so are the compose jobs that the others cause."""

    def __init__(self, client: Client, abis: Abis, sender: str, gas: int | None, timeout: float) -> None:
        """`gas` is the least gas for each application. `timeout` applies to each transaction and message."""
        self._client = client
        self._shards = shards_of(client)
        self._abis = abis
        self._sender = sender
        self._gas = gas
        self._timeout = timeout
        self.remaining: list[Job] = []
        """After `retry_all`, the chosen jobs and their compose jobs that have not succeeded."""

    def retry_all(self, jobs: Sequence[Job]) -> Iterator[Step]:
        """Retry `jobs`, and yield a step for each transaction."""
        adapters = list(dict.fromkeys(Listed(job.standard, job.adapter.lower()) for job in jobs))
        chosen = {(job.destination, job.adapter, job.id) for job in jobs}
        tried = set()
        self.remaining = list(jobs)
        for _ in range(ROUNDS_MAX):
            due = [job for job in self.remaining if job.state != "blocked" and _attempt_key(job) not in tried]
            if not due:
                return
            for job in due:
                tried.add(_attempt_key(job))
                try:
                    yield from self._retry(job)
                    followers = jobs_of(self._shards[job.destination], job.adapter, job.id)
                except (NotAnAdapter, SourcePruned) as error:
                    yield Step("refused", f"cannot retry {job.id}: {error}", {"id": job.id, "reason": str(error)})
                    continue
                chosen |= {(job.destination, job.adapter, each.id) for each in followers}
            self.remaining = [
                job for job in list_jobs(self._shards, self._abis, adapters) if (job.destination, job.adapter, job.id) in chosen
            ]

    def _retry(self, job: Job) -> Iterator[Step]:
        for shard, data in retry_calls(self._shards, job, self._gas and max(self._gas, job.gas)):
            rpc = self._shards[shard]
            call = call_object(self._sender, job.adapter, 0, data)
            details: dict[str, object] = {"id": job.id, "shard": shard}
            try:
                hash = submit(rpc, self._sender, call, int(rpc.call("eth_estimateGas", call), 16))
            except CallRefused as error:
                output = bytes.fromhex(error.data[2:]) if isinstance(error.data, str) else b""
                reason = self._abis.reason(output) or cause_of(error)
                yield Step("refused", f"shard {shard} refuses to retry {job.id}: {reason}", details | {"reason": reason})
                continue
            deadline = time.monotonic() + self._timeout
            late = partial(NotCompleted, f"{hash} is not complete after {self._timeout:g} s: {self._client.place.growth}")
            (receipt,) = TransactionSender(rpc).wait_for_receipts([hash], deadline, late)
            if job.state == "undelivered" and receipt["status"] == "0x1":
                poll(partial(_delivery_or_hold, rpc, hash), deadline, late)
            # The adapter logs a job's outcome last.
            has_failed = receipt["status"] != "0x1" or any(failure_in(log) is not None for log in receipt["logs"][-1:])
            name = "failed" if has_failed else "resent" if job.state == "undelivered" else "succeeded"
            yield Step(name, f"{job.id} {_OUTCOMES[name]} on shard {shard}: {hash}", details | {"hash": hash})


def _attempt_key(job: Job) -> tuple[object, ...]:
    """Return a key that is the same for two listings of a job, unless its message has arrived in between."""
    return job.destination, job.adapter, job.id, job.state == "undelivered"


def _delivery_or_hold(rpc: ShardClient, hash: str) -> MessageStatus | None:
    """Return the status of a transaction's message once it is delivered or held."""
    return next((each for each in get_messages(rpc, hash)[:1] if each.state == "delivered" or each.is_held), None)
