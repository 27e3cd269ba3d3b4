"""Paces bursts of notifications, so that they neither block the event loop nor overflow subscribers' queues."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import trio

from node.rpc.limits import DRAIN_TIMEOUT_SECONDS, NOTIFIED_BYTES_PER_TURN, SUBSCRIBERS_PER_TURN
from node.rpc.subscriptions.session import Session, Subscription


class NotificationPacer:
    """Slows down a burst of notifications: it yields to the event loop regularly, and briefly waits for slow subscribers.

    Without these pauses, a large burst would overflow a connection's send queue before even a fast client could read it.
    """

    def __init__(self) -> None:
        self._count = 0
        self._bytes = 0
        self._behind: set[Session] = set()
        self._wait_left_seconds = DRAIN_TIMEOUT_SECONDS

    async def spend(self, size: int = 0, count: int = 1) -> None:
        """Record `count` sent notifications, totalling `size` bytes. At intervals, let other tasks run and wait for slow subscribers."""
        self._count += count
        self._bytes += size
        if self._count < SUBSCRIBERS_PER_TURN and self._bytes < NOTIFIED_BYTES_PER_TURN:
            return
        self._count = 0
        self._bytes = 0
        await trio.lowlevel.checkpoint()
        if self._behind and self._wait_left_seconds > 0:
            started = trio.current_time()
            with trio.move_on_after(self._wait_left_seconds) as scope:
                for session in self._behind:
                    await session.wait_until_drained()
            if scope.cancelled_caught:
                for session in self._behind:
                    session.report_drain_timeout()
            self._wait_left_seconds -= trio.current_time() - started
            self._behind.clear()

    async def notify(self, subscriptions: Iterable[Subscription[Any]], result: bytes) -> None:
        """Send one encoded result to each subscription."""
        for subscription in subscriptions:
            await self.notify_one(subscription, result)

    async def notify_one(self, subscription: Subscription[Any], result: bytes) -> None:
        """Send an encoded result to one subscriber. If its queue is over half full, delay later notifications until it drains."""
        subscription.notify(result)
        if (session := subscription.behind) is not None:
            self._behind.add(session)
        await self.spend(len(result))
