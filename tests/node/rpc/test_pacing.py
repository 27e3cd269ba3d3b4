"""A client's slow calls start a few at a time."""

import pytest
import trio

from node.rpc.limits import CLIENT_NEW_CALLS_MAX, NEW_CALL_SECONDS
from node.rpc.pacing import CallPacer


@pytest.mark.parametrize("seconds", [0.25, 60])
async def test_queued_call_starts_when_a_running_call_finishes_or_has_run_too_long(autojump_clock, seconds):
    pacer, starts = CallPacer(), []

    async def call():
        starts.append(trio.current_time())
        await trio.sleep(seconds)

    async with trio.open_nursery() as nursery:
        for _ in range(3 * CLIENT_NEW_CALLS_MAX):
            nursery.start_soon(pacer.run, call, lambda: None)
    assert starts == [turn * min(seconds, NEW_CALL_SECONDS) for turn in range(3) for _ in range(CLIENT_NEW_CALLS_MAX)]
