"""Follows the jobs that a transaction causes, for the commands that wait for its messages."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from primitives.api.outcomes import CausedMessage
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_DONE
from shardnet.client.adapters.directory import holds_jobs
from shardnet.client.adapters.jobs import attempts_of, pending_jobs, read_job
from shardnet.client.adapters.pending import latest_reason
from shardnet.client.idle_chains import is_idle
from shardnet.client.rpc import Client
from shardnet.client.sender import NotCompleted
from shardnet.client.traces.job_nodes import retry_advice
from shardnet.client.traces.job_reader import Carrier, JobKey, JobReader, is_lost
from shardnet.client.traces.tree import Json

JOBS_MAX = 1_024
"""Maximum number of unfinished jobs and lost parts that are followed at a time. More raise NotCompleted."""
FAILED = ("failed", "undelivered")


class JobState(NamedTuple):
    """The state of a job that has not succeeded."""

    state: str
    """One of `FAILED`, `waiting`, `blocked`, `held` by a developer, or `due` if `dev` is about to run it."""
    reason: str | None = None


class JobWatch:
    """Collects jobs from receipts and messages, and checks them until they succeed."""

    def __init__(self, client: Client, abis: Abis) -> None:
        self._client = client
        self._reader = JobReader(client, abis)
        self._open: dict[JobKey, None] = {}
        self._lost: dict[Carrier, None] = {}
        self._seen: set[str] = set()
        """The hashes of the noted receipts and the ids of the noted messages."""
        self.states: dict[JobKey, JobState] = {}
        """The jobs that had not succeeded at the latest `check`."""

    def note_receipt(self, shard: int, receipt: Json) -> bool:
        """Note the jobs of a transaction or delivery. Return False if it was noted before."""
        if receipt["transactionHash"] in self._seen:
            return False
        self._seen.add(receipt["transactionHash"])
        done = self._reader.jobs_in(shard, [log for log in receipt["logs"] if log["topics"][:1] == [JOB_DONE]])
        self._open |= dict.fromkeys(self._reader.jobs_in(shard, receipt["logs"]))
        for key in done:
            self._open.pop(key, None)
        self._require_room(len(self._open))
        return True

    def note_message(self, message: CausedMessage) -> bool:
        """Note a held or delivered message. Return whether it is an adapter's, whose failure counts only as that of its job."""
        carrier = self._reader.carrier(message)
        if message.is_held:
            self._seen.add(message.id)
        if carrier is not None and carrier.part is not None and is_lost(message):
            self._lost[carrier] = None
            self._require_room(len(self._lost))
        return carrier is not None

    def check(self) -> tuple[list[tuple[int, Json]], list[str]]:
        """Update `states`. Return the new attempts, each as its shard and receipt, and the ids of the messages that were sent again."""
        self.states = {}
        attempts = [attempt for key in list(self._open) for attempt in self._check_job(key)]
        copies = []
        for carrier in self._lost:
            if (copy := self._reader.latest_copy(carrier)) not in self._seen:
                copies.append(copy)
            elif part := self._reader.lost_part(carrier):
                self.states[carrier.job] = JobState("undelivered", part.reason)
        return attempts, copies

    def count(self, *states: str) -> int:
        """Return the number of jobs in any of these states."""
        return sum(each.state in states for each in self.states.values())

    def problems(self) -> Iterator[str]:
        """Yield a sentence for each job that is failed or undelivered."""
        for key, (state, reason) in self.states.items():
            if state in FAILED:
                what = "failed" if state == "failed" else "is undelivered"
                advice = retry_advice(self._reader, self._client.place, key, state, reason)
                yield f"job {key.id} {what} on shard {key.shard} ({reason}): {advice}"

    def _require_room(self, count: int) -> None:
        if count > JOBS_MAX:
            raise NotCompleted(f"over {JOBS_MAX:,} jobs of the transaction are unfinished: see {self._client.place.command('jobs')}")

    def _check_job(self, key: JobKey) -> Iterator[tuple[int, Json]]:
        """Record a job's state, and yield the shard and receipt of its latest attempt if that is new. Earlier ones had no effect."""
        rpc = self._reader.rpc(key.shard)
        job = read_job(rpc, key.adapter, key.id)
        has_waiting = False
        if job is not None and job.state == "blocked":
            has_waiting = any(each.state == "waiting" for each in pending_jobs(rpc, key.adapter))
            job = read_job(rpc, key.adapter, key.id)  # It may have run meanwhile.
        if job is None or job.is_done:
            del self._open[key]
        elif job.failures:
            self.states[key] = JobState("failed", latest_reason(rpc, self._reader.abis, job))
        elif holds_jobs(rpc):
            self.states[key] = JobState("held")
        else:
            # A waiting job may be the one that blocks this one.
            is_due = (has_waiting or job.state == "waiting") and is_idle(self._client.call)
            self.states[key] = JobState("due" if is_due else job.state)
        for attempt in attempts_of(rpc, job, is_latest_only=True) if job else ():
            if attempt.transaction not in self._seen and (receipt := rpc.call("eth_getTransactionReceipt", attempt.transaction)):
                yield key.shard, receipt
