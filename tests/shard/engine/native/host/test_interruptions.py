"""A message may be abandoned at any request to the host, and messages may run in several threads."""

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from primitives.errors import Interrupted
from shard.contracts import MOVER
from shard.engine.fast import FastEngine
from shard.engine.native.host import pool, runner
from shard.engine.native.machine.steps import Step
from tests.shard.engine.fast.both import request
from tests.shard.engine.native.host.support import CLOSE, LAST, changing
from tests.shard.engine.support import Shard, address
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.mark.parametrize("error", [Interrupted("enough"), MemoryError(), KeyboardInterrupt()], ids=lambda error: type(error).__name__)
@pytest.mark.parametrize("is_served", [False, True], ids=["before", "after"])
def test_exception_at_any_request_leaves_the_block_unchanged_and_the_arena_usable(monkeypatch, error, is_served):
    """One block sees the transaction fail at each of its requests in turn, until it succeeds."""
    both, served, last = changing(), [], 0
    transaction = both.reference.transaction(0, MOVER, 9, CLOSE, 3_000_000)

    def failing(step, handler):
        def serve(execution):
            served.append(step)
            following = handler(execution) if is_served or len(served) != last else None
            if len(served) == last:
                raise error
            return following

        return serve

    expected, actual = (shard.begin() for shard in both.shards)
    arena = pool.take_arena()
    monkeypatch.setattr(pool, "IDLE_ARENAS", type(pool.IDLE_ARENAS)([arena]))
    for step, handler in runner._HANDLERS.items():
        monkeypatch.setitem(runner._HANDLERS, step, failing(step, handler))
    for last in itertools.count(1):
        served.clear()
        try:
            outcome = actual.apply(transaction, address(0))
        except type(error):
            assert len(served) == last
        else:
            break
    # Only an observer gets reads of the block and of balances, which test_block_reads.py interrupts.
    assert set(served) == set(runner._HANDLERS) - {Step.LIMIT, Step.NOTE_BLOCK_READ, Step.NOTE_BALANCE_READ}
    assert list(pool.IDLE_ARENAS) == [arena]
    last = 0
    assert outcome == expected.apply(transaction, address(0))
    assert actual.finish() == expected.finish()


def test_other_threads_run_during_an_endless_loop():
    """Only the main thread can end the loop, and it starts to do so while the loop runs."""
    shard = Shard({LAST: bytes.fromhex("5b5f56")}, engine=FastEngine)
    started, must_stop, checks = threading.Event(), threading.Event(), itertools.count()

    def meter():
        if next(checks) == 10:
            started.set()
        if must_stop.is_set():
            raise Interrupted("enough")

    with ThreadPoolExecutor() as threads:
        running = threads.submit(shard.engine.call, shard.root, shard.context(), request(LAST, 2**62), meter)
        is_started = started.wait(HANG_TIMEOUT_SECONDS)
        must_stop.set()
    assert is_started
    assert isinstance(running.exception(), Interrupted)


def test_messages_in_concurrent_threads_do_not_mix():
    """Each message keeps its input in memory, storage and transient storage over a long loop. All are in their loops at the same time."""
    code = bytes.fromhex("5f355f52 5f355f55 5f355f5d 619000 5b60019003 80600f57 5f54602052 5f5c604052 60605ff3")
    count = pool.IDLE_ARENAS_MAX + 2
    shards, barrier = [Shard({LAST: code}, engine=FastEngine) for _ in range(count)], threading.Barrier(count)

    def run(number):
        def meter():
            barrier.wait(HANG_TIMEOUT_SECONDS)

        shard = shards[number]
        return shard.engine.call(shard.root, shard.context(), request(LAST, 2_000_000, bytes([number + 1]) * 32), meter).output

    with ThreadPoolExecutor(count) as threads:
        assert list(threads.map(run, range(count))) == [bytes([number + 1]) * 96 for number in range(count)]
    assert len(pool.IDLE_ARENAS) == pool.IDLE_ARENAS_MAX
