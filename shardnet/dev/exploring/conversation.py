"""Passes tasks from a search to the kit, and answers back. The kit fetches each task with the answer to the one before."""

from __future__ import annotations

import trio

from shardnet.client.api.explore import Answer, Reply, Result, Task

REPLY_SECONDS_MAX = 0.5
"""Longest time for which a kit's request waits for a task. The kit then shows the progress, and asks again."""


class Conversation:
    """Tasks are numbered, so a request that a client repeats does no harm."""

    def __init__(self) -> None:
        self.number = 0
        """The number of the latest task."""
        self._reply = Reply()
        self._has_reply = trio.Event()
        self._answer = Answer()
        self._has_answer = trio.Event()
        self._has_answer.set()

    async def ask(self, task: Task) -> Answer:
        """Let the kit run a task, and return its answer."""
        self.number += 1
        self._has_answer = trio.Event()
        self._offer(Reply(self.number, task))
        await self._has_answer.wait()
        return self._answer

    async def wait_for_kit(self) -> None:
        """Wait until the kit has finished its task, even if the search no longer needs the answer."""
        await self._has_answer.wait()

    def finish(self, result: Result) -> None:
        """Give this result to all further requests."""
        self._offer(Reply(result=result))

    async def next_reply(self, number: int | None, answer: Answer) -> Reply:
        """Take the answer to the task `number`, if given. Return the next task or the result, or an empty reply if neither is ready."""
        if self._reply.task is not None and number == self.number:
            self._reply = Reply()
            self._has_reply = trio.Event()
            self._answer = answer
            self._has_answer.set()
        with trio.move_on_after(REPLY_SECONDS_MAX):
            await self._has_reply.wait()
        return self._reply

    def _offer(self, reply: Reply) -> None:
        self._reply = reply
        self._has_reply.set()
