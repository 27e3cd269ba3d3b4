"""Tells a silent peer from a busy one (docs/contributing/decisions/forwarding.md#silent-peers).

A slow call and a power cut look alike to the caller. So while a peer owes a response and sends none, it gets a probe, which costs it no
work. A busy peer responds to the probe, if only to refuse it.
"""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable

import trio

from node.peers.forwarding.exchange import RESPONSE_TIMEOUT_SECONDS, Miss, Response

QUIET_SECONDS = 1.0
"""Time without any response from a peer, after which a running request causes a probe."""
PROBE_TIMEOUT_SECONDS = 1.25
"""A peer counts as silent if it has responded neither to a probe nor to any other request within this time."""
_STEP_SECONDS = 0.25
"""The probe's timeout is counted in sleeps of this length, so that a stall of this node does not count against the peer."""


class Liveness:
    """Watches the forwarded requests to one peer. At most one probe is in flight."""

    def __init__(self, probe: Callable[[], Awaitable[bool]], on_silence: Callable[[], None]) -> None:
        """`probe` sends a probe, and returns whether the peer has responded. `on_silence` is called when the peer becomes silent."""
        self._probe = probe
        self._on_silence = on_silence
        self._probing = trio.Lock()
        self._heard_at = -math.inf
        self._silent_until = -math.inf

    @property
    def is_silent(self) -> bool:
        """True if the peer has missed a probe. This expires, because a peer that is avoided cannot show that it has recovered."""
        return trio.current_time() < self._silent_until

    async def watch(self, request: Callable[[], Awaitable[Response | Miss]]) -> Response | Miss:
        """Run a request to the peer and return its outcome. Probe the peer while it is quiet."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._probe_while_quiet)
            outcome = await request()
            nursery.cancel_scope.cancel()
        if outcome is not Miss.SILENT:
            self._hear()
        return outcome

    def _hear(self) -> None:
        self._heard_at = trio.current_time()
        self._silent_until = -math.inf

    async def _probe_while_quiet(self) -> None:
        await trio.sleep(QUIET_SECONDS)
        async with self._probing:
            while True:
                if trio.current_time() >= self._heard_at + QUIET_SECONDS:
                    await self._probe_once()
                await trio.sleep(_STEP_SECONDS)

    async def _probe_once(self) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._notice_silence)
            if await self._probe():
                self._hear()
            nursery.cancel_scope.cancel()

    async def _notice_silence(self) -> None:
        """Mark the peer as silent whenever it has responded to nothing for the probe's timeout. Run until cancelled."""
        quiet_seconds = 0.0
        while True:
            heard_at = self._heard_at
            await trio.sleep(_STEP_SECONDS)
            quiet_seconds = quiet_seconds + _STEP_SECONDS if self._heard_at == heard_at else 0.0
            if quiet_seconds >= PROBE_TIMEOUT_SECONDS:
                if not self.is_silent:
                    self._on_silence()
                self._silent_until = trio.current_time() + RESPONSE_TIMEOUT_SECONDS
