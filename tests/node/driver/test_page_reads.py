"""The pages of a wide block are read in batches, and those of a default block separately."""

import pytest
import trio
import trio.testing

from node.core.effects import OutgoingRead, ReadOutgoing
from node.driver.block_work import SEPARATE_READS_MAX
from node.executors.requests import work
from primitives.errors import ExecutorLost
from primitives.limits import MESSAGES_PER_BLOCK, WIDE_LIMITS
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, CrossShardReceipt
from tests.node.driver.test_loop import Network, Store, make_loop
from tests.node.driver.test_loop_events import Core


def page(first, count):
    receipts = (CrossShardReceipt(0, 1, nonce, 0, bytes(20), bytes(20), 1, 0, 0, bytes(20), b"") for nonce in range(first, first + count))
    return Bundle(0, 1, first, bytes(32), tuple(receipts))


class Executor:
    """Serves every page, except in the request with the number `failing`."""

    def __init__(self, failing=None):
        self.failing, self.requests, self.running, self.most_running = failing, [], 0, 0

    async def request(self, request):
        self.requests.append(request)
        if len(self.requests) == self.failing:
            raise ExecutorLost("it restarts")
        self.running += 1
        self.most_running = max(self.most_running, self.running)
        await trio.sleep(1)
        self.running -= 1
        if isinstance(request, work.OutgoingBundle):
            return page(request.first_nonce, request.count).encode()
        return tuple(page(each.first_nonce, each.count).encode() for each in request.pages)


async def read_block(executor, messages):
    """Perform the reads of a block that has sent this many messages. Return the pages that the core gets."""
    core = Core()
    loop = make_loop(core, Store(), Network(), {0: executor})
    firsts = range(0, messages, BUNDLE_RECEIPTS_MAX)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(loop.run, lambda: None)
        await trio.testing.wait_all_tasks_blocked()
        loop._inbox.perform_soon([ReadOutgoing(0, 1, first, min(messages, first + BUNDLE_RECEIPTS_MAX)) for first in firsts])
        await trio.sleep(len(firsts) + 1)
        nursery.cancel_scope.cancel()
    return [event.bundle for event in core.heard if isinstance(event, OutgoingRead)]


async def test_pages_of_a_default_block_are_read_at_once(autojump_clock):
    executor = Executor()
    assert sum(len(each.receipts) for each in await read_block(executor, MESSAGES_PER_BLOCK)) == MESSAGES_PER_BLOCK
    assert executor.most_running == SEPARATE_READS_MAX


@pytest.mark.parametrize("failing", [None, 1])
async def test_pages_of_a_wide_block_are_read_one_batch_at_a_time(autojump_clock, failing):
    executor, messages = Executor(failing), WIDE_LIMITS.receipts_per_block_max
    expected = [page(first, BUNDLE_RECEIPTS_MAX) for first in range(0, messages, BUNDLE_RECEIPTS_MAX)]
    lost = work.BUNDLES_PER_READ if failing else 0
    assert await read_block(executor, messages) == [None] * lost + expected[lost:]
    assert (executor.most_running, len(executor.requests)) == (1, len(expected) // work.BUNDLES_PER_READ)
