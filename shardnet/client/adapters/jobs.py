"""Reads the jobs of one adapter on one shard, and the logs of their attempts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from eth_abi.exceptions import DecodingError

from primitives.dev_accounts import JOB_RUNNER
from shardnet.client.adapters.directory import NotAnAdapter, adapter_interface, read
from shardnet.client.logs import read_logs
from shardnet.client.rpc import ShardClient

JOBS_LISTED_MAX = 1_024
"""Maximum number of pending jobs that are read from one adapter on one shard. Later ones appear as these succeed."""
PAGE_JOBS = 64
RUNNER = "0x" + JOB_RUNNER.hex()
RUNNER_WEI = 10**24
_DONE = 2
AMSTERDAM_GAS_FACTOR = 8
"""Gas options assume Osaka's prices, as deliveries do. Under Amsterdam, a transaction can need this many times as much."""
RAISED_GAS_MAX = 12_000_000
"""Limit of the raised gas, which leaves room in a transaction under the gas cap."""


@dataclass(frozen=True, slots=True)
class JobRecord:
    """A job as its adapter stores it. Addresses are in lower case."""

    adapter: str
    id: str
    is_done: bool
    number: int
    """Position in the order of arrival, from 1."""
    source: int
    app: str
    selector: bytes
    gas: int
    value: int
    failures: int
    queued_in: int
    tried_in: int
    """The block of the latest attempt, or 0."""
    is_blocked: bool

    @property
    def state(self) -> str:
        """`done`, `failed`, `blocked` by an earlier message, or `waiting` for its first attempt."""
        return "done" if self.is_done else "failed" if self.failures else "blocked" if self.is_blocked else "waiting"


@dataclass(frozen=True, slots=True)
class JobAttempt:
    """One run of a job."""

    transaction: str
    """The hash of the transaction or delivery that ran it."""
    failure: bytes | None
    """The revert data, or None if the job succeeded."""


def decode_job(adapter: str, fields: tuple[Any, ...]) -> JobRecord:
    """Convert the fields of IAdapter's struct `Job`."""
    id, state, *rest = fields
    return JobRecord(adapter.lower(), "0x" + id.hex(), state == _DONE, *rest)


def read_job(rpc: ShardClient, adapter: str, id: str) -> JobRecord | None:
    """Return a job, or None if it has not arrived."""
    fields = read(rpc, adapter, "getJob", bytes.fromhex(id[2:]))
    return decode_job(adapter, fields) if fields[1] else None


def jobs_of(rpc: ShardClient, adapter: str, id: str) -> list[JobRecord]:
    """Return the job of a message, and then its compose jobs. Return none if the message has not arrived."""
    return [decode_job(adapter, fields) for fields in read(rpc, adapter, "jobsOf", bytes.fromhex(id[2:]))]


def pending_jobs(rpc: ShardClient, adapter: str) -> list[JobRecord]:
    """Return up to `JOBS_LISTED_MAX` jobs that have not succeeded, oldest first."""
    rows = list(read(rpc, adapter, "pendingJobs", 0))
    if len(rows) >= PAGE_JOBS:
        # A job that succeeds changes its place with another, so all pages come from one block.
        block = rpc.call("eth_blockNumber")
        rows = []
        for start in range(0, JOBS_LISTED_MAX, PAGE_JOBS):
            page = read(rpc, adapter, "pendingJobs", start, block=block)
            rows += page[:PAGE_JOBS]
            if len(page) < PAGE_JOBS:
                break
    return sorted((decode_job(adapter, fields) for fields in rows), key=lambda job: job.number)


def attempts_of(rpc: ShardClient, job: JobRecord, *, is_latest_only: bool = False) -> list[JobAttempt]:
    """Return a job's attempts, oldest first, as far as the node still has their blocks."""
    if not job.tried_in:
        return []
    topics = ["0x" + adapter_interface().topics[name].hex() for name in ("JobDone", "JobFailed")]
    last = min(job.tried_in, int(rpc.call("eth_blockNumber"), 16))
    logs = read_logs(rpc, job.adapter, [topics, job.id], job.tried_in if is_latest_only else job.queued_in, last, skips_missing=True)
    attempts = [JobAttempt(log["transactionHash"], failure_in(log)) for log in logs]
    return attempts[-1:] if is_latest_only else attempts


def job_ids_in(logs: Sequence[dict[str, Any]]) -> list[tuple[str, str]]:
    """Return the emitter and id of each job that `logs` mention. The emitter may only imitate an adapter."""
    topics = ["0x" + adapter_interface().topics[name].hex() for name in ("JobQueued", "JobDone", "JobFailed")]
    return list(dict.fromkeys((log["address"], log["topics"][1]) for log in logs if len(log["topics"]) == 2 and log["topics"][0] in topics))


def failure_in(log: dict[str, Any]) -> bytes | None:
    """Return the revert data in a `JobFailed` log, or None for another log. Raise NotAnAdapter if it is malformed."""
    if log["topics"][:1] != ["0x" + adapter_interface().topics["JobFailed"].hex()]:
        return None
    try:
        return bytes(adapter_interface().decode_event("JobFailed", bytes.fromhex(log["data"][2:]))[0])
    except (DecodingError, OverflowError):
        raise NotAnAdapter(f"{log['address']} logs failed jobs in another format than an adapter: check the address") from None


def default_gas(job: JobRecord, is_amsterdam: bool) -> int:
    """Return the gas that makes a transaction run a job as a delivery would."""
    return max(job.gas, min(AMSTERDAM_GAS_FACTOR * job.gas, RAISED_GAS_MAX)) if is_amsterdam else job.gas


def execute_data(id: str, gas: int) -> bytes:
    """Return the call data that runs a job with `gas`."""
    return adapter_interface().encode_call("execute", bytes.fromhex(id[2:]), gas)
