"""Jobs that first run on the event loop, and start again in a thread if they are slow."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from node.executors.requests import calls, work
from shard import time_limits
from shard.views import CallRequest, big
from shardnet.dev import attempts
from shardnet.dev.attempts import Attempts, GivenUp
from shardnet.dev.database import UndoDatabase
from shardnet.dev.executor import DevExecutor
from tests.shard.executor.support import LOOP, ROOM_MS, address, context, make_genesis, transfer, without_time
from tests.waiting import HANG_TIMEOUT_SECONDS

GENESIS = make_genesis()


def test_deadline_of_an_inline_call_does_not_interrupt_other_threads(monkeypatch):
    monkeypatch.setattr(attempts, "ATTEMPT_SECONDS", 0)
    limit = Attempts()
    with pytest.raises(GivenUp):
        limit.run(limit.clock)
    with ThreadPoolExecutor() as threads:
        assert limit.run(lambda: threads.submit(limit.clock).result()) <= limit.clock()


async def test_timed_out_block_build_can_be_retried_without_side_effects(monkeypatch):
    monkeypatch.setattr(time_limits, "TRANSACTION_TIMEOUT_MS", ROOM_MS)  # or a busy machine leaves the transaction out of the block
    database = UndoDatabase()
    executor, undisturbed = DevExecutor(GENESIS, 0, database), DevExecutor(GENESIS, 0, UndoDatabase())
    request = work.Build(executor.head().result.hash, context(), (transfer(GENESIS, 0, 0, LOOP, gas=40_000),), ROOM_MS)
    monkeypatch.setattr(attempts, "ATTEMPT_SECONDS", HANG_TIMEOUT_SECONDS)
    expected = undisturbed.attempt_block(lambda: undisturbed.perform(request))
    monkeypatch.setattr(attempts, "ATTEMPT_SECONDS", 0)
    before = dict(database.values)
    with pytest.raises(GivenUp):
        executor.attempt_block(lambda: executor.perform(request))
    assert database.values == before
    built = executor.perform(request)
    assert (built.block, without_time(built.result), built.rejected) == (expected.block, without_time(expected.result), ())
    assert len(built.result.transaction_hashes) == 1


@pytest.mark.parametrize(("seconds", "is_on_loop"), [(HANG_TIMEOUT_SECONDS, [True]), (0, [True, False])])
async def test_call_is_retried_in_a_worker_thread_only_if_it_times_out_on_the_event_loop(seconds, is_on_loop, monkeypatch):
    monkeypatch.setattr(attempts, "ATTEMPT_SECONDS", seconds)
    executor, threads = DevExecutor(GENESIS, 0, UndoDatabase()), []
    perform = executor.perform
    monkeypatch.setattr(executor, "perform", lambda request: threads.append(threading.get_ident()) or perform(request))
    outcome = await executor.request(calls.Call("latest", CallRequest(address(0), LOOP, 40_000, big(0), big(0), b"")))
    assert (outcome.error, [thread == threading.get_ident() for thread in threads]) == ("out of gas", is_on_loop)
