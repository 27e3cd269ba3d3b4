"""Finds the messages and jobs that can run next in an order (docs/decisions/0044-adapters.md). Mirrors shardnet-kit's order-jobs.js.

An adapter's own messages run no application, because its jobs are held. So they are delivered at once, and only the jobs are moves.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count
from typing import NamedTuple

from primitives.errors import UserError
from shardnet.client.abis import Abis
from shardnet.client.adapters.carriers import carried_id, escrow_of, is_part
from shardnet.client.adapters.directory import NotAnAdapter, find_adapters, standard_of
from shardnet.client.adapters.jobs import RUNNER, RUNNER_WEI, JobRecord, execute_data, failure_in, pending_jobs
from shardnet.client.adapters.pending import NO_REASON, list_jobs, run_gas
from shardnet.client.calls import call_object
from shardnet.testing.jobs import hold_jobs
from shardnet.testing.messages import HeldMessage, held_messages
from shardnet.testing.shards import Shard, client_of


class Origin(NamedTuple):
    """The move that caused a message or job."""

    name: str
    """`USER>STEP`, then `.N` for the Nth message or job of each move on the way. It is the same in all equivalent orders."""
    line: int
    """The number of the move's report line, or 0 for something that was sent before the order began."""


class ReadyJob(NamedTuple):
    """A job that may run."""

    shard: int
    record: JobRecord
    origin: Origin


@dataclass(frozen=True, slots=True)
class Backlog:
    """The messages and jobs that wait at one point of an order."""

    held: tuple[HeldMessage, ...] = ()
    jobs: Mapping[str, ReadyJob] = field(default_factory=dict)
    """The jobs that may run, by the name of their origin."""
    origins: Mapping[object, Origin] = field(default_factory=dict)
    """The origin of each message by its id, and of each job by its adapter and id."""
    adapters: frozenset[str] = frozenset()
    """The adapters whose jobs are held, in lower case."""
    reached: frozenset[int] = frozenset()
    """The shards to which the latest move has sent an adapter's message."""


class Scheduler:
    """Updates the backlog after each move. The network must hold its messages."""

    def __init__(self, shards: Sequence[Shard], *, retries: bool) -> None:
        self._shards = shards
        self._retries = retries

    def start(self) -> Backlog:
        """Hold the jobs of all adapters, and return what already waits."""
        adapters = frozenset(adapter.address for shard in self._shards for adapter in find_adapters(client_of(shard)))
        if adapters:
            self._require_no_loss()
            self._hold()
        return self.collect(Backlog(adapters=adapters), Origin(">0", 0))

    def collect(self, before: Backlog, move: Origin) -> Backlog:
        """Deliver the adapters' messages, and return the backlog. Everything new in it stems from `move`."""
        origins = dict(before.origins)
        numbers = count(1)

        def note(key: object) -> Origin:
            if key not in origins:
                origins[key] = Origin(f"{move.name}.{next(numbers)}", move.line)
            return origins[key]

        held = held_messages(self._shards)
        adapters = before.adapters | self._new_adapters(held, before.adapters)
        reached = set()
        while True:
            internal = _internal(held, adapters)
            for message in held:
                if message.id not in internal:
                    note(message.id)
                elif id := internal[message.id]:
                    if note((message.to.lower(), id)).line == move.line:
                        reached.add(message.destination)
            if not self._deliver_leading(held, internal):
                break
            held = held_messages(self._shards)
        pending = [ReadyJob(shard.number, job, note((job.adapter, job.id))) for shard in self._shards for job in _jobs_on(shard, adapters)]
        return Backlog(tuple(held), {job.origin.name: job for job in pending if self._may_run(job)}, origins, adapters, frozenset(reached))

    def run(self, job: ReadyJob) -> str | None:
        """Run a job. Return the reason of its failure, or None if it succeeds."""
        shard = self._shards[job.shard]
        call = self._call(job)
        hash = shard.rpc("eth_sendUnsignedTransaction", call | {"gas": shard.rpc("eth_estimateGas", call)})
        logs = shard.rpc("eth_getTransactionReceipt", hash)["logs"]
        # The adapter logs the outcome last.
        output = failure_in(logs[-1]) if logs else b""
        return None if output is None else shard.reverted(output, NO_REASON, job.record.app).reason

    def _may_run(self, job: ReadyJob) -> bool:
        """Return whether a job is a move. A retry that fails changes nothing, so it is none."""
        if job.record.is_blocked or not job.record.failures:
            return not job.record.is_blocked
        return self._retries and int(self._shards[job.shard].rpc("eth_call", self._call(job), "pending"), 16) == 1

    def _call(self, job: ReadyJob) -> dict[str, str]:
        gas = run_gas(client_of(self._shards[job.shard]), job.record)
        return call_object(RUNNER, job.record.adapter, 0, execute_data(job.record.id, gas))

    def _new_adapters(self, held: Sequence[HeldMessage], known: frozenset[str]) -> set[str]:
        """Return the adapters that a step has deployed and used, after holding their jobs."""
        senders = {(each.source, each.to.lower()) for each in held if carried_id(each.sender, each.to, each.data)}
        found = {address for source, address in senders if address not in known and standard_of(client_of(self._shards[source]), address)}
        if found:
            self._hold()
        return found

    def _require_no_loss(self) -> None:
        """Raise UserError if an earlier message is undelivered. The search would miss its job, and those that it blocks."""
        for job in list_jobs([client_of(shard) for shard in self._shards], Abis()):
            if job.state == "undelivered":
                raise UserError(f"explore() cannot start while the message {job.id} is undelivered: send it again with run_job")

    def _hold(self) -> None:
        hold_jobs(self._shards, is_on=True)
        for shard in self._shards:
            shard.rpc("anvil_setBalance", RUNNER, hex(RUNNER_WEI))

    def _deliver_leading(self, held: Sequence[HeldMessage], internal: Mapping[str, str | None]) -> bool:
        """Deliver the adapters' messages that no other message of their channel precedes. Return whether there were any."""
        stopped = set()
        has_delivered = False
        for message in held:
            if message.id not in internal:
                stopped.add((message.source, message.destination))
            if (message.source, message.destination) in stopped:
                continue
            self._shards[0].rpc("dev_deliverMessage", message.source, message.destination)
            has_delivered = True
            if internal[message.id] and is_part(message.data):
                self._require_arrival(message)
        return has_delivered

    def _require_arrival(self, part: HeldMessage) -> None:
        """Raise UserError if a part was delivered without effect. The search would miss its job."""
        (status,) = self._shards[part.destination].rpc("shard_getCrossShardTransaction", part.id)["receipts"]
        delivery = status["delivery"]
        if cause := "no adapter is there" if delivery.get("noCode") else delivery.get("error"):
            remedy = "deploy the adapter on all shards, and do not raise the base fee in a step"
            raise UserError(f"explore() cannot deliver an adapter's message to shard {part.destination} ({cause}): {remedy}")


def _internal(held: Sequence[HeldMessage], adapters: frozenset[str]) -> dict[str, str | None]:
    """Return the adapters' own messages. Map the id of each call to that of the standard's message, and those of coins to None."""
    calls = {each: id for each in held if each.to.lower() in adapters and (id := carried_id(each.sender, each.to, each.data))}
    escrows = {escrow_of(each.to, id) for each, id in calls.items()}
    coins = [
        each
        for each in held
        if (each.kind == "refund" and each.to.lower() in adapters) or (each.kind == "transfer" and each.to.lower() in escrows)
    ]
    return {each.id: None for each in coins} | {each.id: id for each, id in calls.items()}


def _jobs_on(shard: Shard, adapters: frozenset[str]) -> list[JobRecord]:
    jobs = []
    for adapter in sorted(adapters):
        with suppress(NotAnAdapter):  # An adapter may be deployed on only some shards.
            jobs += pending_jobs(client_of(shard), adapter)
    return jobs
