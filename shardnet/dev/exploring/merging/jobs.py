"""Describes pending jobs by what they will do, so that jobs with different ids and numbers can count as equal."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from hashlib import blake2b
from typing import NamedTuple

from shard.engine.state.accounts import Accounts
from shardnet.dev.exploring.merging.adapters import KnownAdapter

_TERMS = ("source", "app", "selector", "gas", "value")


class JobLabel(NamedTuple):
    """Equal for the jobs of one shard that behave the same."""

    adapter: bytes
    digest: bytes
    failures: int


class PendingJob(NamedTuple):
    """A job that has not succeeded."""

    number: int
    """The position in the adapter's order of arrival."""
    label: JobLabel


class JobChange(NamedTuple):
    """A job's arrival, failure or success. A label is None while the job is not pending."""

    shard: int
    number: int
    before: JobLabel | None
    after: JobLabel | None


class NewJob(NamedTuple):
    """A job that has just been queued, with the places of its content."""

    job: PendingJob
    source: int
    nonce: bytes | None
    """The message's nonce, if its standard numbers all destinations together."""
    slots: list[int]
    """The adapter's slots that follow from the label."""
    blobs: list[bytes]
    """The accounts whose code is the content."""


Jobs = Mapping[tuple[bytes, int], PendingJob]
"""The pending jobs of one shard, by adapter and id."""


def read_new_job(adapter: KnownAdapter, id: int, accounts: Accounts, causes: list[JobLabel], *, keeps_id: bool) -> NewJob:
    """Read a job from the state. `causes` are the jobs that ended in its block, whose options a compose job may still use."""
    read = accounts.peek_storage(adapter.address).get
    fields = adapter.job_fields(id, read)
    slots = adapter.content_slots(fields["source"], id, read)
    blobs = [read(slot).to_bytes(20) for slot in slots[1:]]
    # Each blob starts with STOP.
    content = bytearray(b"".join(accounts.get_code(blob)[1:] for blob in blobs))
    nonce = None if adapter.nonce_bytes is None else bytes(content[adapter.nonce_bytes])
    slots += adapter.attestation_slots(id, bytes(content), read)
    # Only Hyperlane's `handle` gets neither the nonce nor the id.
    hides_id = adapter.build.standard == "hyperlane" and not keeps_id
    if hides_id and adapter.nonce_bytes is not None:
        del content[adapter.nonce_bytes]
    facts = (None if hides_id else id, [fields[name] for name in _TERMS], [read(slot) for slot in adapter.delivery_slots(id)], causes)
    label = JobLabel(adapter.address, blake2b(repr(facts).encode() + content, digest_size=32).digest(), fields["failures"])
    return NewJob(PendingJob(fields["number"], label), fields["source"], nonce, slots, blobs)


def changes_between(shard: int, before: Jobs, after: Jobs) -> Iterator[JobChange]:
    """Yield the changes of the jobs that were pending, and then the new jobs."""
    for key, job in before.items():
        if after.get(key) != job:
            yield JobChange(shard, job.number, job.label, after[key].label if key in after else None)
    for key, job in after.items():
        if key not in before:
            yield JobChange(shard, job.number, None, job.label)


class JobNumbers:
    """Follows the jobs of one ordering. A state may stand for another one, whose equal jobs have other numbers."""

    def __init__(self) -> None:
        self._pending: dict[tuple[int, JobLabel], list[int]] = {}

    def apply(self, change: JobChange) -> int:
        """Return the number that the changed job has in this ordering. That of a new job is the same in all merged states."""
        number = change.number if change.before is None else self._pending[change.shard, change.before].pop(0)
        if change.after is not None:
            self._pending.setdefault((change.shard, change.after), []).append(number)
        return number
