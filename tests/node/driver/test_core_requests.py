"""The driver reports an overdue request, and ends each request with exactly one response."""

from types import SimpleNamespace

import pytest
import trio
import trio.testing

from node.core.effects import RequestOverdue, ResponseReceived, SendRequest
from node.driver.core_requests import CoreRequests
from p2p.messages import Blocks, BlocksByRoot

BLOCKS = Blocks((b"block",), ())


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [
        (5, [ResponseReceived(1, BLOCKS)]),
        (20, [RequestOverdue(1), ResponseReceived(1, BLOCKS)]),
        (200, [RequestOverdue(1), ResponseReceived(1, None)]),
    ],
)
def test_events_of_a_request_that_is_cancelled_after_a_minute(seconds, expected):
    events = []

    async def request(*_):
        await trio.sleep(seconds)
        return BLOCKS.encode()

    async def tell(event):
        events.append(event)

    async def run():
        requests = CoreRequests(SimpleNamespace(request=request), SimpleNamespace(tell=tell), None, None)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(requests.send, SendRequest(1, "peer", BlocksByRoot(0, (bytes(32),))))
            await trio.sleep(60)
            requests.cancel(1)

    trio.run(run, clock=trio.testing.MockClock(autojump_threshold=0))
    assert events == expected
