"""Real executors that hang are reported and replaced. The clock stands still, and a test moves it from one check to the next."""

import os
import signal
import sys
import threading
import time
from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

from node.executors import link as link_module
from node.executors import process, watchdog
from node.executors.gate import EXECUTION_WITHDRAWN
from node.executors.inline import InlineExecutor
from node.executors.requests import calls, reads, work
from node.executors.service import Service
from node.executors.threads import State, read_threads
from primitives.errors import ExecutorLost, Interrupted
from shard.database import MemoryDatabase
from shardnet.cluster.quorum import find_impaired
from tests.node.executors.support import GENESIS, add_block, build, execute, make, request, started
from tests.node.executors.test_crashes import CANDIDATES, SABOTAGE, assert_only_the_culprit_is_rejected
from tests.shard.executor.support import address, context

MAIN = "\nfrom node.executors.child import main; sys.exit(main([]))"
TRAPS = """
import ctypes, os, sys, threading, time
from node.executors.handlers import Handlers
answer = Handlers.answer
def trapped(self, request):
    trap = getattr(request, "block_hash", None) or getattr(request, "selector", None)
    if trap == b"lock":
        threading.Event().wait()
    if trap == b"gil":
        ctypes.PyDLL(None).pause()
    while trap == b"work" and not os.path.exists(%r):
        sum(range(100_000))
    return None if trap == b"work" else answer(self, request)
Handlers.answer = trapped
"""


async def check():
    """Move the clock by one interval, and give the threads and processes a moment to act."""
    trio.lowlevel.current_clock().jump(watchdog.CHECK_SECONDS)
    await trio.to_thread.run_sync(time.sleep, 0.01)
    await trio.testing.wait_all_tasks_blocked()


async def check_until(condition):
    while not condition():
        await check()


async def await_replacement(link, restarts=1):
    await check_until(lambda: link.restarts == restarts)
    assert link.problem is None


@asynccontextmanager
async def failing(executor, message, error=ExecutorLost):
    """Send a request that must have failed by the end of the block."""

    async def send():
        with pytest.raises(error):
            await executor.request(message)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(send)
        yield


@pytest.fixture(autouse=True)
def _no_endless_loops(monkeypatch):
    monkeypatch.setattr(watchdog, "EXECUTOR_CPU_SECONDS_MAX", float("inf"))


@pytest.fixture
def traps(monkeypatch, tmp_path):
    """Let certain requests hang or compute. Return the file that ends the computation."""
    monkeypatch.setattr(process, "COMMAND", (sys.executable, "-c", TRAPS % str(tmp_path / "done") + MAIN))
    return tmp_path / "done"


async def test_suspended_executor_with_a_full_pipe_is_reported_and_replaced_and_no_block_suffers(tmp_path, caplog):
    limits = []
    async with started(make("link", tmp_path)) as link:
        link.on_limit = limits.append
        _, final = await add_block(link)
        os.kill(link.process_id, signal.SIGSTOP)
        async with failing(link, execute(bytes(2**22), 1), Interrupted), failing(link, work.Settle()):
            await check_until(lambda: "suspended" in (link.problem or ""))
            assert find_impaired([({"problems": [link.problem]}, [1])]) == {0: {frozenset([1])}}
            assert link.restarts == 0
            await await_replacement(link)
        assert (await link.request(work.Head())).result.hash == final.hash
    assert limits == ["executor_idle_seconds_max"]
    assert "executor_hung: the executor of shard 0 (process" in caplog.text


@pytest.mark.long
@pytest.mark.parametrize(
    ("message", "pause_seconds"),
    [
        pytest.param(work.Finalize(b"lock"), 0.01, id="block"),
        pytest.param(calls.Call(b"lock", request(address(1))), 0.01, id="call", marks=pytest.mark.release),
        pytest.param(work.Body(b"gil"), 0.5, id="gil", marks=pytest.mark.real_time),
    ],
)
async def test_deadlock_of_one_lane_is_found_while_the_others_serve_clients(tmp_path, traps, message, pause_seconds):
    async def read(link):
        while link.restarts == 0:
            try:
                await link.request(reads.Account("latest", address(1)))
            except ExecutorLost:
                return

    async with started(make("link", tmp_path)) as link, failing(link, message), trio.open_nursery() as nursery:
        nursery.start_soon(read, link)
        while link.restarts == 0:
            trio.lowlevel.current_clock().jump(watchdog.CHECK_SECONDS)
            await trio.to_thread.run_sync(time.sleep, pause_seconds)


@pytest.mark.long
async def test_executor_that_works_is_left_alone_also_after_a_sleep_of_the_machine(tmp_path, traps):
    async with started(make("link", tmp_path)) as link:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(link.request, work.Finalize(b"work"))
            await check_until(lambda: "is working" in (link.problem or ""))
            os.kill(link.process_id, signal.SIGSTOP)
            trio.lowlevel.current_clock().jump(86_400)
            await check()
            os.kill(link.process_id, signal.SIGCONT)
            traps.touch()
            nursery.cancel_scope.cancel()
        await check_until(lambda: link.problem is None)
        assert link.restarts == 0


@pytest.mark.release
async def test_transaction_that_hangs_the_executor_is_dropped_in_the_end(tmp_path, monkeypatch):
    monkeypatch.setattr(process, "COMMAND", (sys.executable, "-c", SABOTAGE % "__import__('threading').Event().wait()" + MAIN))
    async with started(make("link", tmp_path)) as link:
        message = build((await link.request(work.Head())).result.hash, context(), CANDIDATES)
        for restarts in (1, 2, 3):  # The first hang turns the reports on.
            async with failing(link, message):
                await await_replacement(link, restarts)
        assert_only_the_culprit_is_rejected(await link.request(message))


@pytest.mark.release
async def test_process_that_hangs_at_its_start_is_replaced(tmp_path):
    link = make("link", tmp_path)
    link.forked = process.spawn()
    os.kill(link.forked.process.pid, signal.SIGSTOP)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(link.start, nursery)
        await check_until(lambda: link.problem is None)
        await link.stop()


async def test_start_fails_if_the_replacement_hangs_too(tmp_path, monkeypatch):
    monkeypatch.setattr(process, "COMMAND", (sys.executable, "-c", "import signal; signal.pause()"))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(check_until, bool)
        with pytest.raises(ExecutorLost, match="hung while it started"):
            await make("link", tmp_path).start(nursery)
        nursery.cancel_scope.cancel()


async def test_execution_that_finds_no_executor_does_not_count_against_its_block(tmp_path, monkeypatch):
    monkeypatch.setattr(link_module, "RESTART_TIMEOUT_SECONDS", 0)
    with pytest.raises(Interrupted) as raised:
        await make("link", tmp_path).request(execute(b"", 1))
    assert raised.value.limit == EXECUTION_WITHDRAWN


async def test_hung_inline_executor_is_reported_and_does_not_hold_up_its_caller(monkeypatch):
    released = threading.Event()
    async with started(InlineExecutor(GENESIS, 0, MemoryDatabase(), is_watched=True)) as inline:
        monkeypatch.setattr(Service, "perform", lambda *_: released.wait())
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(inline.request, work.Settle())
                await check_until(lambda: "is hung" in (inline.problem or ""))
                assert "restart the node" in inline.problem
                nursery.cancel_scope.cancel()
        finally:
            released.set()
        await check_until(lambda: inline.problem is None)


def test_threads_are_read_from_the_operating_system():
    own = read_threads(os.getpid())[threading.get_native_id()]
    assert (own.state, own.cpu_seconds > 0) == (State.RUNNABLE, True)
