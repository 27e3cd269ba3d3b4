"""The queue and the folder of records are bounded."""

from unittest.mock import Mock

import msgspec
import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from node.rpc.errors import RateLimitError
from node.rpc.limits import CLIENT_CALLS_RATE
from node.rpc.transport.exchange import Request
from node.verification import jobs, records
from node.verification.api import ContractApi
from node.verification.limits import CLIENT_JOBS_QUEUED_MAX, JOBS_QUEUED_MAX, JobLimits
from node.verification.messages import Record, VerificationError
from tests.node.verification.support import VERSION, submission


def encoded(name="Lamp", match="exact"):
    return msgspec.json.encode(Record(name, "A.sol", match, VERSION, False, 200, "osaka", msgspec.Raw(b'"[]"'), msgspec.Raw(b'"{{}}"')))


@pytest.fixture
def store(tmp_path):
    return records.Records(tmp_path / "verified")


@pytest.mark.parametrize(("client", "room"), [("remote", CLIENT_JOBS_QUEUED_MAX), (None, JOBS_QUEUED_MAX)])
def test_queue_is_bounded(store, client, room):
    queue = jobs.Jobs(store, Mock(), JobLimits())
    assert {queue.status(queue.submit(submission(), client)).result for _ in range(room)} == {"pending"}
    with pytest.raises(VerificationError, match=f"busy: {room} "):
        queue.submit(submission(), client)


async def test_clients_take_turns_a_fault_fails_only_its_job_and_old_results_are_evicted(store, monkeypatch):
    started = []

    async def run_worker(job, _):
        started.append(job.name)
        raise OSError("no space") if job.name == "b1" else VerificationError("too large", "some_max")

    monkeypatch.setattr(jobs, "run_worker", run_worker)
    monkeypatch.setattr(jobs, "RESULTS_MAX", 2)
    queue = jobs.Jobs(store, metrics := Mock(), JobLimits())
    first, second, other = [queue.submit(submission(name=name), name[0]) for name in ("a1", "a2", "b1")]
    async with trio.open_nursery() as nursery:
        nursery.start_soon(queue.run)
        await wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
    assert started == ["a1", "b1", "a2"]
    assert "no such job" in queue.status(first).error
    assert queue.status(second) == ("failed", "too large")
    assert "verification_fault" in queue.status(other).error
    metrics.limit_hit.assert_any_call("some_max")


@pytest.mark.parametrize("old", ["exact", "partial"])
@pytest.mark.parametrize("new", ["exact", "partial"])
def test_only_an_exact_match_replaces_a_partial_one(store, old, new):
    store.add(b"a", encoded("Old", old))
    store.add(b"a", encoded("New", new))
    assert store.read(b"a").name == ("New" if (old, new) == ("partial", "exact") else "Old")


@pytest.mark.parametrize(("limit", "value"), [("RECORDS_MAX", 1), ("RECORDS_BYTES_MAX", 2 * len(encoded()) - 1)])
def test_full_folder_takes_no_new_record_until_one_is_removed(store, monkeypatch, limit, value):
    monkeypatch.setattr(records, limit, value)
    store.add(b"a", encoded(match="partial"))
    assert store.add(b"a", encoded())
    with pytest.raises(VerificationError, match="is full"):
        store.add(b"b", encoded())
    store.path(b"a").unlink()
    assert store.add(b"b", encoded())


@pytest.mark.parametrize("match", ["exact", "partial"])
def test_repeated_submission_passes_but_a_rival_partial_match_does_not(store, match):
    assert store.add(b"a", encoded(match=match))
    assert store.add(b"a", encoded(match=match))
    assert store.add(b"a", encoded("Rival", "partial")) is None


def test_damaged_record_can_be_verified_again(store):
    store.add(b"a", encoded())
    store.path(b"a").write_bytes(encoded()[:-3])
    assert store.read(b"a") is None
    assert store.add(b"a", encoded())


async def test_record_is_not_read_for_a_client_over_its_rate_limit(store):
    store.add(bytes(32), encoded())
    watched = Mock(wraps=store)
    request = Request("GET", "/api", {}, b"module=contract&action=getabi&codehash=0x" + b"0" * 64)
    charge = Mock(side_effect=RateLimitError(Mock(seconds=1, rate=CLIENT_CALLS_RATE)))
    with pytest.raises(RateLimitError):
        await ContractApi({}, watched, None, Mock()).respond(request, b"", Mock(), charge)
    watched.read.assert_not_called()
