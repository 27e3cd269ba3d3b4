"""The idle clock counts the waits of the event loop, but not its work."""

import time

import pytest
import trio

from tests.idle_clock import run_on_idle_clock, stall


def test_blocked_event_loop_expires_no_timeout():
    async def block():
        with trio.move_on_after(0.01) as scope:  # expires: only if the clock counts the blocked time
            time.sleep(0.05)  # noqa: ASYNC251
            await trio.lowlevel.checkpoint()
        return scope.cancelled_caught

    assert not run_on_idle_clock(block)


@pytest.mark.parametrize("wait", [trio.sleep_forever, trio.lowlevel.checkpoint])
def test_timeout_expires_while_tasks_wait_or_keep_yielding(wait):
    async def expire():
        with trio.move_on_after(0.01):  # expires: the loop never ends
            while True:
                await wait()
        return trio.current_time()

    assert run_on_idle_clock(expire) == pytest.approx(0.01, abs=0.005)


def test_stall_advances_the_clock_at_once():
    async def stalled():
        before = trio.current_time()
        stall(60)
        return trio.current_time() - before

    assert run_on_idle_clock(stalled) == pytest.approx(60)
