"""Stopping an executor process that does not respond."""

import os
import signal

import trio
import trio.testing

from tests.node.executors.support import make


async def test_frozen_executor_is_killed_even_if_the_wait_for_its_exit_is_cancelled(tmp_path):
    async with trio.open_nursery() as nursery:
        executor = make("link", tmp_path)
        await executor.start(nursery)
        os.kill(executor.process_id, signal.SIGSTOP)
        async with trio.open_nursery() as stopping:
            stopping.start_soon(executor.stop)
            await trio.testing.wait_all_tasks_blocked()
            stopping.cancel_scope.cancel()
        await trio.testing.wait_all_tasks_blocked()
        assert executor.process_id is None
