"""Finds the messages and jobs that can run next in an order (docs/contributing/decisions/adapters.md).

An adapter's own messages run no application, because its jobs are held. So they are delivered at once, and only the jobs are moves.
If arrivals are delayed, those that bring a part of the standard's message are moves too.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count
from typing import Any, NamedTuple

from primitives.errors import UserError
from shardnet.client.abis import Abis
from shardnet.client.adapters.carriers import carried_id, is_part
from shardnet.client.adapters.directory import NotAnAdapter, find_adapters, registered, set_hold, standard_of
from shardnet.client.adapters.jobs import RUNNER, RUNNER_WEI, JobRecord, default_gas, execute_data, failure_in, pending_jobs
from shardnet.client.adapters.pending import list_jobs, run_gas
from shardnet.client.adapters.scheduling import immediate_messages, sufficient_gas
from shardnet.client.api.held import HeldMessage, held_messages
from shardnet.client.calls import call_object
from shardnet.client.deliveries import read_delivered
from shardnet.client.gas import latest_rules
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.dev.exploring.chains.ordered import lacks_next_nonce, ordered_jobs

_HELD_LISTED_MAX = 256
"""`dev_heldMessages` lists at most this many messages of a channel."""
_UNENFORCED = "has no nextNonce above 0, so LayerZero may reorder what this search kept in order: implement it, or drop the ordered option"


class Origin(NamedTuple):
    """The move that caused a message or job."""

    name: str
    """`USER>STEP`, then `.N` for the Nth message or job of each move on the way. It is the same in all equivalent orders."""
    line: int
    """The number of the move's report line, or 0 for something that was sent before the order began."""


class ArrivedJob(NamedTuple):
    """A job that has arrived."""

    shard: int
    record: JobRecord
    origin: Origin


@dataclass(frozen=True, slots=True)
class Backlog:
    """The messages and jobs that wait at one point of an order."""

    held: tuple[HeldMessage, ...] = ()
    jobs: Mapping[str, ArrivedJob] = field(default_factory=dict)
    """The jobs that may run, by the name of their origin."""
    origins: Mapping[object, Origin] = field(default_factory=dict)
    """The origin of each message by its id, and of each job by its adapter and id."""
    adapters: frozenset[str] = frozenset()
    """The adapters whose jobs are held, in lower case."""
    reached: frozenset[int] = frozenset()
    """The shards to which the latest move has sent an adapter's message."""
    pending: Mapping[tuple[int, str], Sequence[JobRecord]] = field(default_factory=dict)
    """All jobs that have not succeeded, by shard and adapter."""
    blocked: Mapping[str, ArrivedJob] = field(default_factory=dict)
    """The jobs that wait for an earlier message, by the name of their origin."""
    delays_arrivals: bool = False
    """Whether the arrival of an adapter's message is a move."""
    has_met_arrival: bool = False
    """Whether such a move has ever been ready in this order."""

    def is_arrival(self, message: HeldMessage) -> bool:
        """Return whether a held message is an adapter's own call."""
        return _is_arrival(message, self.adapters)

    def jobs_from(self, line: int) -> list[str]:
        """Return the names of all jobs that the move in a line has caused."""
        return [origin.name for key, origin in self.origins.items() if isinstance(key, tuple) and origin.line == line]


class Scheduler:
    """Updates the backlog after each move. The network must hold its messages."""

    def __init__(self, shards: Sequence[ShardClient], note_mistake: Callable[[str, str], None], *, retries: bool) -> None:
        """`note_mistake` takes the subject and the rest of a sentence."""
        self._note_mistake = note_mistake
        self._ordered_paths: set[tuple[int, int, str]] = set()
        self._shards = shards
        self._retries = retries

    def hold_adapters(self) -> frozenset[str]:
        """Hold the jobs of all adapters, and return the adapters' addresses."""
        adapters = frozenset(adapter.address for shard in self._shards for adapter in find_adapters(shard))
        if adapters:
            self._require_no_loss()
            self._hold()
        return adapters

    def start(self, adapters: frozenset[str], *, delays_arrivals: bool) -> Backlog:
        """Return the backlog at the start of an order."""
        return self.collect(Backlog(adapters=adapters, delays_arrivals=delays_arrivals), Origin(">0", 0), None)

    def collect(self, before: Backlog, move: Origin, shard: int | None) -> Backlog:
        """Deliver the adapters' messages, and return the backlog. Everything new in it stems from `move`, on `shard` if given."""
        origins = dict(before.origins)
        numbers = count(1)

        def note(key: object) -> Origin:
            if key not in origins:
                origins[key] = Origin(f"{move.name}.{next(numbers)}", move.line)
            return origins[key]

        held = held_messages(self._shards[0])
        adapters = before.adapters | self._new_adapters(held, before.adapters)
        reached = set()
        calls = []
        while True:
            internal = immediate_messages(held, adapters, delays_arrivals=before.delays_arrivals)
            for message in held:
                if message.id not in internal:
                    note(message.id)
                # A delayed arrival causes its job itself.
                elif (id := internal[message.id]) and not before.delays_arrivals:
                    if note((message.to.lower(), id)).line == move.line:
                        reached.add(message.destination)
            delivered = self._deliver_leading(held, internal)
            calls += [message for message in delivered if internal[message.id]]
            # Coins run no code, so their delivery sends nothing.
            if not delivered or (len(held) < _HELD_LISTED_MAX and not any(internal[message.id] for message in delivered)):
                held = [message for message in held if message not in delivered]
                break
            held = held_messages(self._shards[0])
        pending = self._read_pending(before, adapters, shard, calls)
        arrived = [ArrivedJob(at, job, note((adapter, job.id))) for (at, adapter), jobs in pending.items() for job in jobs]
        return Backlog(
            held=tuple(held),
            jobs={job.origin.name: job for job in arrived if self._may_run(job)},
            origins=origins,
            adapters=adapters,
            reached=frozenset(reached),
            pending=pending,
            blocked={job.origin.name: job for job in arrived if job.record.is_blocked},
            delays_arrivals=before.delays_arrivals,
            has_met_arrival=before.has_met_arrival or (before.delays_arrivals and any(_is_arrival(each, adapters) for each in held)),
        )

    def run(self, job: ArrivedJob) -> bytes | None:
        """Run a job. Return its revert data, or None if it succeeds."""
        shard = self._shards[job.shard]
        rules = latest_rules(shard)
        gas = default_gas(job.record, is_amsterdam=rules.prices.has_state_gas)
        call = _execute_call(job.record, gas)
        receipt = None
        if (limit := sufficient_gas(gas, rules.block_gas)) is not None:
            with suppress(CallRefused):  # A step may have lowered the gas limit of the next block.
                receipt = _send(shard, call, hex(limit))
        if receipt is None or receipt["status"] != "0x1":
            receipt = _send(shard, call, shard.call("eth_estimateGas", call))
        logs = receipt["logs"]
        # The adapter logs the outcome last.
        return failure_in(logs[-1]) if logs else b""

    def _may_run(self, job: ArrivedJob) -> bool:
        """Return whether a job is a move. A retry that fails changes nothing, so it is none."""
        if job.record.is_blocked or not job.record.failures:
            return not job.record.is_blocked
        if not self._retries:
            return False
        shard = self._shards[job.shard]
        return int(shard.call("eth_call", _execute_call(job.record, run_gas(shard, job.record)), "pending"), 16) == 1

    def _read_pending(
        self, before: Backlog, adapters: frozenset[str], moved: int | None, calls: Sequence[HeldMessage]
    ) -> dict[tuple[int, str], Sequence[JobRecord]]:
        """Return the pending jobs. Read only those that a move on the shard `moved`, or the delivered `calls`, may have changed."""
        called = {(call.destination, call.to.lower()) for call in calls}
        pending = {}
        for shard in range(len(self._shards)):
            for adapter in sorted(adapters):
                key = (shard, adapter)
                is_current = key in before.pending and key not in called and moved not in (None, shard)
                pending[key] = before.pending[key] if is_current else self._read_jobs(shard, adapter)
        for call in calls:
            id = carried_id(call.sender, call.to, call.data)
            if is_part(call.data) and all(job.id != id for job in pending[call.destination, call.to.lower()]):
                self._require_arrival(call)
        return pending

    def _read_jobs(self, shard: int, adapter: str) -> list[JobRecord]:
        try:
            jobs = pending_jobs(self._shards[shard], adapter)
        except NotAnAdapter:  # An adapter may be deployed on only some shards.
            return []
        for job in ordered_jobs(jobs):
            if (path := (job.source, shard, job.app)) not in self._ordered_paths:
                self._ordered_paths.add(path)
                if lacks_next_nonce(self._shards[shard], job):
                    self._note_mistake(f"The receiver {job.app} on shard {shard}", _UNENFORCED)
        return jobs

    def _new_adapters(self, held: Sequence[HeldMessage], known: frozenset[str]) -> set[str]:
        """Return the adapters that a step has deployed and used, after holding their jobs."""
        senders = {(each.source, each.to.lower()) for each in held if carried_id(each.sender, each.to, each.data)}
        found = {address for source, address in senders if address not in known and standard_of(self._shards[source], address)}
        if found:
            self._hold()
        return found

    def _require_no_loss(self) -> None:
        """Raise UserError if an earlier message is undelivered. The search would miss its job, and those that it blocks."""
        for job in list_jobs(self._shards, Abis()):
            if job.state == "undelivered":
                raise UserError(f"explore() cannot start while the message {job.id} is undelivered: send it again with run_job")

    def _hold(self) -> None:
        for shard in self._shards:
            if registered(shard):
                set_hold(shard, True)
            shard.call("anvil_setBalance", RUNNER, hex(RUNNER_WEI))

    def _deliver_leading(self, held: Sequence[HeldMessage], internal: Mapping[str, str | None]) -> list[HeldMessage]:
        """Deliver the adapters' messages that no other message of their channel precedes, and return them."""
        stopped = set()
        delivered = []
        for message in held:
            if message.id not in internal:
                stopped.add((message.source, message.destination))
            if (message.source, message.destination) in stopped:
                continue
            self._shards[0].call("dev_deliverMessage", message.source, message.destination)
            delivered.append(message)
        return delivered

    def _require_arrival(self, part: HeldMessage) -> None:
        """Raise UserError if a part was delivered without effect. The search would miss its job."""
        delivery = read_delivered(self._shards[part.destination], part.id).delivery
        if cause := "no adapter is there" if delivery.found_no_code else delivery.error:
            remedy = "deploy the adapter on all shards, and do not raise the base fee in a step"
            raise UserError(f"explore() cannot deliver an adapter's message to shard {part.destination} ({cause}): {remedy}")


def _is_arrival(message: HeldMessage, adapters: frozenset[str]) -> bool:
    return message.to.lower() in adapters and carried_id(message.sender, message.to, message.data) is not None


def _execute_call(job: JobRecord, gas: int) -> dict[str, str]:
    return call_object(RUNNER, job.adapter, 0, execute_data(job.id, gas))


def _send(shard: ShardClient, call: dict[str, str], gas: str) -> Any:
    return shard.call("eth_getTransactionReceipt", shard.call("eth_sendUnsignedTransaction", call | {"gas": gas}))
