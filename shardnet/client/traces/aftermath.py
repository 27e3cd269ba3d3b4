"""Waits for everything that a mined transaction causes, and decides whether all of it has succeeded."""

from __future__ import annotations

from collections.abc import Iterator

from shardnet.client.abis import Abis
from shardnet.client.rpc import Client
from shardnet.client.sender import NotCompleted
from shardnet.client.traces.job_watch import FAILED, JobWatch
from shardnet.client.traces.tree import Json
from shardnet.client.traces.waiting import MessageWaiter


class Aftermath:
    """The messages and jobs of one transaction, including refunds, callbacks and whatever these cause in turn."""

    def __init__(self, client: Client, abis: Abis, shard: int, receipt: Json, *, needs_finality: bool) -> None:
        self._place = client.place
        self._needs_finality = needs_finality
        self.jobs = JobWatch(client, abis)
        self.jobs.note_receipt(shard, receipt)
        self.messages = MessageWaiter(client, receipt, needs_finality=needs_finality, jobs=self.jobs)
        self.trace_command = client.place.command(f"trace {receipt['transactionHash']}")

    @property
    def failed(self) -> list[str]:
        """The ids of the messages and jobs that have failed."""
        return [*self.messages.failed, *self._failed_jobs()]

    def held_notices(self) -> Iterator[str]:
        """Yield a sentence about the messages, and one about the jobs, that a development chain holds back."""
        again = self.trace_command
        if held := self.messages.held:
            yield f"{_are(held, 'message')} held: release with dev_holdMessages(false), then run {again}"
        if held := self.jobs.count("held"):
            yield f"{_are(held, 'job')} held: use {self._place.command('jobs --retry')}, then run {again}"

    def require_finished(self, timeout: float) -> None:
        """Raise NotCompleted if something was still on its way when the wait of `timeout` seconds ended."""
        again = self.trace_command
        if pending := len(self.messages.pending):
            state = "final" if self._needs_finality else "delivered"
            raise NotCompleted(f"{_are(pending, 'message')} not {state} after {timeout:g} s: delivery continues, so run {again} later")
        if late := self.jobs.count("due") + len(self.messages.unfinal):
            state = "run" if self.jobs.count("due") else "final"
            raise NotCompleted(f"{_are(late, 'job')} not {state} after {timeout:g} s: run {again} later")

    def failure(self, source: str) -> NotCompleted | None:
        """Return the error for what has failed or cannot run, or None. The error sends the user to `source`, such as "the tree"."""
        failed = {"message": self.messages.failed, "job": self._failed_jobs()}
        if counts := [_count(len(ids), noun) for noun, ids in failed.items() if ids]:
            return NotCompleted(f"the transaction succeeded, but {' and '.join(counts)} failed: {source} shows why")
        # A held message may be the one that a job waits for.
        if (stuck := self.jobs.count("waiting", "blocked")) and not self.messages.held:
            return NotCompleted(f"the transaction succeeded, but {_count(stuck, 'job')} did not run: {source} shows the remedy")
        if self._needs_finality and (self.messages.held or self.jobs.count("held")):
            return NotCompleted("the transaction succeeded, but what is held cannot become final: release it, and do not send again")
        return None

    def _failed_jobs(self) -> list[str]:
        return [key.id for key, job in self.jobs.states.items() if job.state in FAILED]


def _count(count: int, noun: str) -> str:
    return f"a {noun}" if count == 1 else f"{count} {noun}s"


def _are(count: int, noun: str) -> str:
    return f"{_count(count, noun)} {'is' if count == 1 else 'are'}"
