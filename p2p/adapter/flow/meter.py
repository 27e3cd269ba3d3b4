"""Measures how long a link holds up bulk messages. Only waits for the socket count, so a server's think time does not."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import trio
from libp2p.peer.id import ID

from p2p.network import Observe, SlowTransfer
from p2p.refusals import Refusal
from p2p.transfers import BULK_BYTES_MIN, SLOW_TRANSFER_SECONDS

COUNTED_WAIT_SECONDS_MAX: Final = SLOW_TRANSFER_SECONDS / 2
"""One wait counts for at most this long. A stalled process causes one long wait, and a slow link causes many."""
BURST_BYTES_MIN: Final = 32 * 1024
"""A read of this size shows that the data waited for a busy process at either end. A slow link delivers a few packets at a time."""
EVENT_INTERVAL_SECONDS: Final = 1.0


class SlowTransfers:
    """Turns the reports of all connections into at most one `SlowTransfer` event per interval."""

    def __init__(self, emit: Callable[[SlowTransfer], None]) -> None:
        self._emit = emit
        self._emitted_seconds = -math.inf

    def report(self) -> None:
        if trio.current_time() - self._emitted_seconds >= EVENT_INTERVAL_SECONDS:
            self._emitted_seconds = trio.current_time()
            self._emit(SlowTransfer())

    def are_ongoing(self) -> bool:
        """Return whether any link has held up a transfer in the last two intervals."""
        return trio.current_time() - self._emitted_seconds < 2 * EVENT_INTERVAL_SECONDS


@dataclass(frozen=True, slots=True)
class LinkPorts:
    """The callbacks through which connections report on their links."""

    observe: Observe
    on_slow: Callable[[], None]
    on_activity: Callable[[ID], None]
    """Called while a peer's bulk message arrives slowly. The response to a ping may be queued behind it."""
    on_progress: Callable[[ID, int], None]
    """Called with the size of each piece of a large packet that arrives slowly. Its stream is unknown until it can be decrypted."""
    on_drop: Callable[[ID, Refusal], None]
    """Called when this node gives up a connection."""


class ArrivalMeter:
    """The time for which one connection has been waiting for the rest of bulk messages, since it last had none in transit."""

    def __init__(self, peer: ID, ports: LinkPorts) -> None:
        self._peer = peer
        self._ports = ports
        self._waited_seconds = 0.0
        self._last_read_bytes = 0
        self.incomplete_messages = 0
        """The number of streams whose readers have the start of a bulk message."""

    @property
    def is_slow(self) -> bool:
        return self._waited_seconds >= SLOW_TRANSFER_SECONDS

    def on_read(self, size_bytes: int, waited_seconds: float, packet_bytes: int) -> None:
        """Count a read from the socket. `packet_bytes` is the full size of the packet that was incomplete before it, or 0."""
        is_large_packet = packet_bytes >= BULK_BYTES_MIN
        if not (self.incomplete_messages or is_large_packet):
            self._waited_seconds = 0.0
        elif max(size_bytes, self._last_read_bytes) < BURST_BYTES_MIN:
            self._waited_seconds += min(waited_seconds, COUNTED_WAIT_SECONDS_MAX)
        self._last_read_bytes = size_bytes
        if self.is_slow:
            self._ports.on_slow()
            self._ports.on_activity(self._peer)
            if is_large_packet:
                self._ports.on_progress(self._peer, size_bytes)
