"""Holds and runs the jobs of adapters, and describes their outcomes as messages."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from primitives.errors import UserError
from shardnet.client.adapters.directory import holds_jobs, registered, set_hold
from shardnet.client.adapters.jobs import JobRecord, attempts_of, pending_jobs, read_job
from shardnet.client.adapters.pending import BLOCKED_REASON, NO_REASON, UNKNOWN_REASON, WAITING_REASON, Job, retry_calls
from shardnet.client.api.outcomes import KnownMessages
from shardnet.client.format import with_checksum
from shardnet.client.idle_chains import is_idle
from shardnet.client.sender import NotCompleted, poll
from shardnet.testing.adapters import require_controls
from shardnet.testing.messages import POLL_SECONDS, Message, find_delivery, sent_in
from shardnet.testing.shards import TIMEOUT_SECONDS, Shard, client_of


def hold_jobs(shards: Sequence[Shard], *, is_on: bool) -> None:
    """Hold or release the jobs of all shards that have an adapter. Raise UserError if there is none to hold."""
    __tracebackhide__ = True
    used = [rpc for rpc in map(client_of, shards) if registered(rpc)]
    if is_on and not used:
        raise UserError("the network has no adapter whose jobs could be held: call adapter() first")
    require_controls(shards[0], "hold jobs")
    for rpc in used:
        set_hold(rpc, is_on)


def run_job(shards: Sequence[Shard], job: Job, gas: int | None, sender: str | None) -> Message:
    """Implement `Network.run_job`."""
    __tracebackhide__ = True
    if not isinstance(job, Job):
        raise TypeError(f"job must be a Job, not {type(job).__name__}: pass one of those that jobs() returns")
    destination = shards[job.destination]
    deadline = time.monotonic() + TIMEOUT_SECONDS
    late = partial(NotCompleted, f"the message {job.id} is not delivered after {TIMEOUT_SECONDS:g} s: check that automine is on")
    for shard, data in retry_calls([client_of(each) for each in shards], job, gas):
        transaction = shards[shard].send(job.adapter, data, sender=sender)
        for sent in sent_in(transaction.receipt) if job.state == "undelivered" else ():
            carrier = poll(partial(find_delivery, shards, KnownMessages(client_of(destination)), sent.id), deadline, late, POLL_SECONDS)
            if is_lost(carrier):
                return undelivered_job(job.id, carrier)
    record = read_job(client_of(destination), job.adapter, job.id)
    if record is None:
        raise NotCompleted(f"other parts of the message {job.id} have not arrived: call jobs() again, and run what it returns")
    return job_message(destination, record)


def settled_job(shard: Shard, job: JobRecord) -> JobRecord | None:
    """Return a job, or None while `shardnet dev` is about to run it. Raise NotCompleted if it is held."""
    __tracebackhide__ = True
    rpc = client_of(shard)
    if job.state in ("done", "failed"):
        return job
    pending = pending_jobs(rpc, job.adapter)
    now = next((each for each in pending if each.id == job.id), None) or read_job(rpc, job.adapter, job.id) or job
    if now.state in ("done", "failed"):
        return now
    if holds_jobs(rpc):
        raise NotCompleted(f"job {job.id} is held: call run_job or release_jobs first, or in a step of explore, do not wait")
    # A waiting job may be the one that blocks it.
    is_due = any(each.state == "waiting" for each in pending) and is_idle(rpc.call)
    return None if is_due else now


def job_message(shard: Shard, job: JobRecord) -> Message:
    """Describe a job by its latest attempt."""
    attempt = next(iter(attempts_of(client_of(shard), job, is_latest_only=True)), None)
    receipt = (attempt and shard.rpc("eth_getTransactionReceipt", attempt.transaction)) or {}
    failure = None if job.is_done or attempt is None else shard.reverted(attempt.failure or b"", NO_REASON, job.app)
    reasons = {"done": None, "failed": UNKNOWN_REASON, "blocked": BLOCKED_REASON, "waiting": WAITING_REASON}
    return Message(
        kind="job",
        source=job.source,
        destination=shard.number,
        success=job.is_done,
        id=job.id,
        no_code=False,
        reason=reasons[job.state] if failure is None else failure.reason,
        error=None if failure is None else failure.error,
        sender=with_checksum(job.adapter),
        to=with_checksum(job.app),
        amount=job.value,
        events=shard.events(receipt) if receipt else [],
        receipt=receipt,
    )


def is_lost(carrier: Message) -> bool:
    """Return whether a message between two adapters was delivered without effect."""
    return carrier.no_code or carrier.receipt["status"] != "0x1"


def undelivered_job(id: str, carrier: Message) -> Message:
    """Describe the job of the message `id`, of which `carrier` has lost a part."""
    cause = f"shard {carrier.destination} lacks the adapter" if carrier.no_code else carrier.reason
    return replace(carrier, kind="job", id=id, success=False, no_code=False, reason=f"its message is undelivered: {cause}")
