"""The queue and the reading of records are bounded."""

from unittest.mock import Mock

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from node.rpc.errors import RateLimitError
from node.rpc.limits import CLIENT_CALLS_RATE
from node.rpc.transport.exchange import Request
from node.verification import jobs, records
from node.verification.api import ContractApi
from node.verification.limits import CLIENT_JOBS_QUEUED_MAX, JOBS_QUEUED_MAX, JobLimits
from node.verification.messages import VerificationError
from tests.node.verification.support import submission
from tests.node.verification.test_records import add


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


async def test_record_is_not_read_for_a_client_over_its_rate_limit(store):
    add(store)
    watched = Mock(wraps=store)
    request = Request("GET", "/api", {}, b"module=contract&action=getabi&codehash=0x" + b"0" * 64)
    charge = Mock(side_effect=RateLimitError(Mock(seconds=1, rate=CLIENT_CALLS_RATE)))
    with pytest.raises(RateLimitError):
        await ContractApi({}, watched, None, Mock()).respond(request, b"", Mock(), charge)
    watched.read.assert_not_called()
