"""Stopped clocks, so that a slow machine cannot trigger a timeout of the node.

tests/node/conftest.py says which tests run on a stopped trio clock.
"""

import math
import threading
from contextlib import contextmanager
from types import SimpleNamespace
from unittest import mock

import trio
import trio.testing

from node.executors.inline import InlineExecutor
from tests.waiting import HANG_TIMEOUT_SECONDS


def run_on_stopped_clock(function, *, clock=None, instruments=()):
    """Run an async function like `trio.run` and return its result. The default clock moves only when the test moves it."""
    return trio.run(_with_hang_limit, function, clock=clock or trio.testing.MockClock(), instruments=instruments)


async def _with_hang_limit(function):
    """Return the result of an async function. Cancel it and raise `trio.TooSlowError` after `HANG_TIMEOUT_SECONDS` of real time."""
    with trio.fail_at(math.inf) as scope:

        def give_up():
            scope.cancel()
            start_clock()  # Cleanup may wait for a timeout.

        timer = threading.Timer(HANG_TIMEOUT_SECONDS, trio.lowlevel.current_trio_token().run_sync_soon, [give_up])
        timer.daemon = True
        timer.start()
        try:
            return await function()
        finally:
            timer.cancel()
            timer.join()


def start_clock():
    """Let the stopped trio clock follow real time from now on."""
    trio.lowlevel.current_clock().rate = 1


@contextmanager
def clock_running():
    """Let the stopped trio clock follow real time inside the block. The block must only wait for a timeout to take effect."""
    start_clock()
    try:
        yield
    finally:
        trio.lowlevel.current_clock().rate = 0


class UntimedExecutor(InlineExecutor):
    """An executor whose wall and CPU clocks stand still, so that no call reaches a deadline or a time budget."""

    def _open(self):
        stopped = SimpleNamespace(monotonic=lambda: 0.0, thread_time=lambda: 0.0)
        with mock.patch("node.executors.service.time", stopped):
            return super()._open()
