"""Decides which frame a connection sends next.

Encrypted bytes cannot be reordered. So bulk data waits here until the socket has almost nothing left to send, and then adds one frame.
Small messages overtake it. Control frames never wait: if both ends' readers waited to reply, neither would read.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import trio
from libp2p.io.exceptions import IOException
from libp2p.security.noise.io import MAX_PLAINTEXT_LENGTH
from libp2p.stream_muxer.yamux.yamux import HEADER_SIZE

from p2p.adapter.channel import Channel
from p2p.adapter.flow.meter import COUNTED_WAIT_SECONDS_MAX
from p2p.adapter.locks import QuickLock
from p2p.network import Observe
from p2p.refusals import Refusal
from p2p.transfers import BULK_BYTES_MIN

FRAME_BYTES_MIN: Final = 4 * 1024
FRAME_BYTES_MAX: Final[int] = MAX_PLAINTEXT_LENGTH - HEADER_SIZE
CONGESTED_SECONDS: Final = 0.02
"""Bulk frames halve each time that the socket stays full for this long."""
GROWTH_DIVISOR: Final = 16
"""Bulk frames grow by the bytes sent, divided by this. They grow slowly, because even a slow link's buffers take a burst at once."""
UNSENT_BYTES_MAX: Final = 256 * 1024
"""Limit of the queue in front of the socket. Only control frames can fill it, over 6,000 of them. The peer is then disconnected."""
STALL_TIMEOUT_SECONDS: Final = 20.0
"""A peer is disconnected if its socket takes no byte for this long."""


class Writer:
    """The sending side of a connection. Frames are queued whole, so a cancelled task cannot corrupt the connection."""

    def __init__(self, channel: Channel, observe: Observe) -> None:
        self._channel = channel
        self._observe = observe
        self._has_unsent = trio.Event()
        self._socket_turn = QuickLock()
        self._bulk_turn = QuickLock()
        """Lets only one bulk stream wait for `_socket_turn`, so that a small message waits for at most one bulk frame."""
        self._overtaking_bytes = 0
        self._unyielded_bytes = 0
        self._full_since_seconds: float | None = None
        self._frame_bytes = FRAME_BYTES_MIN
        self.waited_seconds = 0.0
        """Total time spent waiting for the socket, as `p2p.adapter.flow.meter` counts it."""

    def send(self, frame: bytes) -> None:
        """Send or queue a frame without waiting. A frame with data must follow `try_overtake` or `wait_turn` directly."""
        self._channel.write(frame)
        if self._channel.unsent_bytes > UNSENT_BYTES_MAX:
            self._observe("p2p_limit_hits", {"limit": "unsent_replies"}, 1)
            self._channel.abort(Refusal.NOT_READING)
        elif self._channel.unsent_bytes:
            self._has_unsent.set()

    async def run(self) -> None:
        """Pass queued bytes to the socket, until it fails. The connection's reader notices that by itself."""
        with suppress(IOException):
            while True:
                await self._has_unsent.wait()
                self._has_unsent = trio.Event()
                await self._wait_for_room()

    def try_overtake(self, size_bytes: int) -> bool:
        """Return whether a message may be sent at once. The allowance per turn is small, so that a flood cannot starve downloads."""
        if self._overtaking_bytes + size_bytes >= BULK_BYTES_MIN:
            return False
        self._overtaking_bytes += size_bytes
        return True

    async def wait_turn(self, size_bytes: int, *, is_bulk: bool) -> int:
        """Wait until a stream may send its next frame. Return how many of its `size_bytes` that frame may hold.

        Raises:
            IOException: the connection is lost.
        """
        if is_bulk:
            async with self._bulk_turn:
                await self._yield_if_due()
                await self._wait_for_room()
            size_bytes = min(size_bytes, self._frame_bytes)
            self._frame_bytes = min(FRAME_BYTES_MAX, self._frame_bytes + size_bytes // GROWTH_DIVISOR)
        else:
            await self._yield_if_due()
            await self._wait_for_room()
        self._unyielded_bytes += size_bytes
        return size_bytes

    async def _yield_if_due(self) -> None:
        if self._unyielded_bytes >= FRAME_BYTES_MAX:
            self._unyielded_bytes = 0
            await trio.lowlevel.checkpoint()

    async def _wait_for_room(self) -> None:
        async with self._socket_turn:
            waited_seconds = 0.0
            while not self._flush():
                if waited_seconds >= CONGESTED_SECONDS:
                    self._frame_bytes = max(FRAME_BYTES_MIN, self._frame_bytes // 2)
                waited_seconds += await self._wait_for_socket()
            self.waited_seconds += min(waited_seconds, COUNTED_WAIT_SECONDS_MAX)
            self._overtaking_bytes = 0

    def _flush(self) -> bool:
        """Pass queued bytes to the socket. Return whether it took them all, and has room for more."""
        sent_bytes = self._channel.flush()
        has_room = self._channel.has_room()
        if sent_bytes or has_room:
            self._full_since_seconds = None
        return has_room

    async def _wait_for_socket(self) -> float:
        """Wait until the full socket has room, or frames are due to shrink. Return the seconds waited."""
        now = trio.current_time()
        if self._full_since_seconds is None:
            self._full_since_seconds = now
        stalled_at = self._full_since_seconds + STALL_TIMEOUT_SECONDS
        if now >= stalled_at:
            self._observe("p2p_limit_hits", {"limit": "write_stall"}, 1)
            self._channel.abort(Refusal.NOT_READING)
        with trio.move_on_at(now + CONGESTED_SECONDS if self._frame_bytes > FRAME_BYTES_MIN else stalled_at):
            await self._channel.wait_writable()
        return trio.current_time() - now
