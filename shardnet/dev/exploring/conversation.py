"""Passes tasks from a search over states to the kit, and verdicts back. The kit fetches each task with the verdict of the one before."""

from __future__ import annotations

from typing import Any

import trio

from shardnet.dev.exploring.states.records import Closure, Verdict

REPLY_SECONDS_MAX = 0.5
"""Longest time for which a kit's request waits for a task. The kit then shows the progress, and asks again."""


class Conversation:
    """Tasks are numbered, so a request that a client repeats does no harm."""

    def __init__(self) -> None:
        self._number = 0
        self._reply: dict[str, Any] | None = None
        self._has_reply = trio.Event()
        self._send_verdict, self._verdicts = trio.open_memory_channel[Verdict](1)

    @property
    def is_finished(self) -> bool:
        return self._number < 0

    async def ask_kit(self, closure: Closure) -> Verdict:
        """Let the kit run a closure, and return its verdict."""
        self._number += 1
        self._offer({"task": {"number": self._number, **closure._asdict()}})
        return await self._verdicts.receive()

    def finish(self, reply: dict[str, Any]) -> None:
        """Give this reply to all further requests."""
        self._number = -1
        self._offer(reply)

    async def next_reply(self, number: int | None, verdict: Verdict) -> dict[str, Any]:
        """Take the verdict of the task `number`, if given. Return the next task or the last reply, or nothing if neither is ready."""
        if self._reply is not None and number == self._number:
            self._reply = None
            self._has_reply = trio.Event()
            self._send_verdict.send_nowait(verdict)
        with trio.move_on_after(REPLY_SECONDS_MAX):
            await self._has_reply.wait()
        return self._reply or {}

    def _offer(self, reply: dict[str, Any]) -> None:
        self._reply = reply
        self._has_reply.set()
