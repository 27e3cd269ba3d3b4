"""A cheap replacement for libp2p's locks. Each `trio.Lock` costs a turn of the event loop, even if it is free."""

from __future__ import annotations

import trio


class QuickLock:
    """A fair lock that is no checkpoint while it is free. So a loop around it needs another checkpoint."""

    def __init__(self) -> None:
        self._is_held = False
        self._waiting = trio.lowlevel.ParkingLot()

    async def __aenter__(self) -> None:
        if self._is_held:
            await self._waiting.park()
        self._is_held = True

    async def __aexit__(self, *_: object) -> None:
        if self._waiting:
            self._waiting.unpark()  # The lock stays held, for the task that has waited longest.
        else:
            self._is_held = False
