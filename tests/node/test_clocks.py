"""The stopped clock of the tests ignores real time, and still ends a test that hangs."""

import time

import pytest
import trio

from tests.node import clocks
from tests.node.clocks import clock_running, run_on_stopped_clock


def test_clock_moves_only_while_it_is_running():
    async def read_clock():
        with clock_running():
            await trio.sleep(0.001)
        stopped_at = trio.current_time()
        await trio.to_thread.run_sync(time.sleep, 0.001)
        return stopped_at, trio.current_time()

    stopped_at, later = run_on_stopped_clock(read_clock)
    assert later == stopped_at > 0


def test_hang_raises_an_error_after_cleanup_that_takes_time(monkeypatch):
    monkeypatch.setattr(clocks, "HANG_TIMEOUT_SECONDS", 0.01)
    steps = []

    async def hang():
        try:
            await trio.sleep_forever()
        finally:
            with trio.CancelScope(shield=True):
                await trio.sleep(0.001)
            steps.append("cleanup")

    with pytest.raises(trio.TooSlowError):
        run_on_stopped_clock(hang)
    assert steps == ["cleanup"]
