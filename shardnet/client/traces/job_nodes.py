"""Adds the jobs of adapters to a call tree, each with its state and its later attempts."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial

from primitives.api.outcomes import CausedMessage
from shardnet.client.abis.adapters import JOB_QUEUED
from shardnet.client.adapters.directory import NotAnAdapter
from shardnet.client.adapters.jobs import JobRecord, attempts_of, job_ids_in, read_job
from shardnet.client.adapters.pending import BLOCKED_REASON, UNKNOWN_REASON, describe_revert, function_of
from shardnet.client.adapters.relayer_gas import command_hint, needs_hint
from shardnet.client.format import counted
from shardnet.client.hints import CommandTarget
from shardnet.client.logs import read_logs
from shardnet.client.rpc import CallRefused
from shardnet.client.sent.guard import handling
from shardnet.client.traces.job_reader import Carrier, JobKey, JobReader, is_lost
from shardnet.client.traces.names import Names
from shardnet.client.traces.tree import Json, Node, abbreviated, remark

JOBS_MAX = 1_024
ATTEMPTS_MAX = 8
"""Maximum number of later attempts that are shown for one job. The newest are kept."""


def retry_advice(reader: JobReader, place: CommandTarget, key: JobKey, state: str, reason: str | None) -> str:
    """Return the command that retries a job which has not succeeded, in a sentence."""
    command = place.command(f"jobs --retry {key.id}")
    if state == "failed":
        hint = f"; {command_hint(place)}" if needs_hint(reader.rpc(key.shard), key.adapter, reason) else ""
        return f"retry it with {command}" + ", and add --gas" * (reason or "").startswith(("JobOutOfGas(", "ComposeGasMissing(")) + hint
    return {"undelivered": "send it again with", "blocked": "after that one, run it with"}.get(state, "run it with") + f" {command}"


class JobNodes:
    """Collects the jobs of one tree while it is built. `attach` then adds their nodes, so that all messages keep their places."""

    def __init__(self, reader: JobReader, place: CommandTarget, names: Names, later: Callable[[int, str, int], Node]) -> None:
        """`later(shard, hash, depth)` returns the node of a later attempt. It may note further jobs."""
        self._reader = reader
        self._place = place
        self._names = names
        self._later = later
        self._due: deque[tuple[Node, JobKey, Callable[[], Node | None]]] = deque()
        self._queued: set[JobKey] = set()
        self._seen: set[JobKey | Carrier] = set()

    def note_receipt(self, parent: Node, shard: int, receipt: Json, depth: int) -> None:
        """Note the jobs that a transaction or delivery has queued or attempted. `parent` is its node."""
        queued = job_ids_in([log for log in receipt["logs"] if log["topics"][:1] == [JOB_QUEUED]])
        for key in self._reader.jobs_in(shard, receipt["logs"]):
            is_queued = (key.adapter, key.id) in queued
            self._queued |= {key} if is_queued else set()
            self._due.append((parent, key, partial(self._arrived, key, receipt, is_queued, depth)))

    def note_message(self, node: Node, message: CausedMessage, depth: int) -> None:
        """Mark the node of a message between adapters, and note its job if it has lost a part."""
        if (carrier := self._reader.carrier(message)) is not None:
            node.fields["job"] = carrier.job.id
            if carrier.part is not None and is_lost(message):
                self._due.append((node, carrier.job, partial(self._lost, carrier, message, depth)))

    def attach(self) -> None:
        """Add a node for each noted job, and for the jobs that its later attempts cause."""
        while self._due:
            parent, key, build = self._due.popleft()
            if len(self._seen) >= JOBS_MAX:
                parent.children.append(remark(f"further jobs are not shown: {self._place.command('jobs')} lists the pending ones"))
                return
            try:
                with handling(CallRefused):
                    node = build()
            except (CallRefused, NotAnAdapter) as error:
                node = remark(f"job {key.id} cannot be read: {error}")
            parent.children += [node] if node else []

    def _arrived(self, key: JobKey, receipt: Json, is_queued: bool, depth: int) -> Node | None:
        if key in self._seen or (key in self._queued and not is_queued):
            return None
        self._seen.add(key)
        rpc = self._reader.rpc(key.shard)
        job = read_job(rpc, key.adapter, key.id)
        if job is None:
            return None
        attempts = attempts_of(rpc, job)
        failure = next((each.failure for each in reversed(attempts) if each.failure is not None), None)
        reason = None if not job.failures else UNKNOWN_REASON if failure is None else describe_revert(rpc, self._reader.abis, job, failure)
        app = self._reader.finder(key.shard).contract(job.app)
        details = {"app": job.app, "function": function_of(job), "gas_limit": job.gas, "failures": job.failures}

        def build() -> Node:
            name = self._names.label(app.name, job.app) if app else abbreviated(job.app)
            text = f"job {job.id} ({name}.{function_of(job)}) {_state_text(job, reason)}"
            return Node(text, job_fields(key, job.state, reason) | details)

        node = self._names.add(build)
        if not is_queued and (origin := self._origin(key, job)):
            node.children.append(remark(f"it was queued by {origin}: trace that hash for the earlier part"))
        hashes = list(dict.fromkeys(each.transaction for each in attempts))
        own = receipt["transactionHash"]
        return self._with_attempts(node, key.shard, hashes[hashes.index(own) + 1 :] if own in hashes else hashes, depth)

    def _lost(self, carrier: Carrier, message: CausedMessage, depth: int) -> Node | None:
        if carrier in self._seen:
            return None
        self._seen.add(carrier)
        part = self._reader.lost_part(carrier)
        reason = part.reason if part else None
        text = f"✗ is undelivered: {reason}" if part else "was undelivered, and has been sent again"
        node = Node(f"job {carrier.job.id} {text}", job_fields(carrier.job, "undelivered" if part else "resent", reason))
        return self._with_attempts(node, carrier.source, self._reader.resends(carrier, message), depth)

    def _with_attempts(self, node: Node, shard: int, hashes: list[str], depth: int) -> Node:
        """Return a job's node, after adding its later attempts and the command that retries it."""
        if len(hashes) > ATTEMPTS_MAX:
            node.children.append(remark(f"not shown: {counted(len(hashes) - ATTEMPTS_MAX, 'earlier attempts')}"))
        node.children += [self._later(shard, hash, depth + 1) for hash in hashes[-ATTEMPTS_MAX:]]
        if node.fields["state"] not in ("done", "resent"):
            key = JobKey(node.fields["shard"], node.fields["address"], node.fields["id"])
            node.children.append(remark(retry_advice(self._reader, self._place, key, node.fields["state"], node.fields["reason"])))
        return node

    def _origin(self, key: JobKey, job: JobRecord) -> str | None:
        """Return the hash of the delivery or transaction that queued a job, or None if the node lacks its block."""
        topics = [JOB_QUEUED, job.id]
        logs = read_logs(self._reader.rpc(key.shard), key.adapter, topics, job.queued_in, job.queued_in, skips_missing=True)
        return next((log["transactionHash"] for log in logs), None)


def job_fields(key: JobKey, state: str, reason: str | None) -> Json:
    """Return the fields that all nodes of jobs have."""
    return {"type": "job", "id": key.id, "shard": key.shard, "address": key.adapter, "state": state, "reason": reason}


def _state_text(job: JobRecord, reason: str | None) -> str:
    if job.is_done:
        return f"is done, after {counted(job.failures, 'failures')}" if job.failures else "is done"
    if job.failures:
        return f"✗ failed{f' {job.failures:,} times' if job.failures > 1 else ''}: {reason}"
    return f"is blocked: {BLOCKED_REASON}" if job.is_blocked else "is waiting to be run"
