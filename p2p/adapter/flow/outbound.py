"""The bounded queue of gossip frames for one peer. Small frames go before bulk, and consensus before transactions and receipts."""

from __future__ import annotations

from collections import OrderedDict
from itertools import count
from typing import Final

import trio

from p2p.adapter.frames import EMPTY_FRAME
from p2p.network import OUTBOUND_BYTES_MAX, OUTBOUND_FRAMES_MAX
from p2p.transfers import BULK_BYTES_MIN, SLOW_TRANSFER_SECONDS

RELAY_DELAY_SECONDS: Final = 0.02
"""Longest time that control frames and relayed messages are held back, so that several share one write and cost less CPU time."""


class _Fifo:
    """The frames of one priority, by message id or by a sequence number. Each priority has its own limits, so none crowds out another."""

    def __init__(self) -> None:
        self.frames: OrderedDict[bytes | int, bytes] = OrderedDict()
        self._bytes = 0

    def add(self, key: bytes | int, frame: bytes) -> bool:
        if key in self.frames:
            return True
        if len(self.frames) >= OUTBOUND_FRAMES_MAX or self._bytes + len(frame) > OUTBOUND_BYTES_MAX:
            return False
        self.frames[key] = frame
        self._bytes += len(frame)
        return True

    def remove(self, key: bytes | int) -> bytes:
        frame = self.frames.pop(key, b"")
        self._bytes -= len(frame)
        return frame


class _Signal:
    """Wakes the task that writes a stream, at once or after `RELAY_DELAY_SECONDS`."""

    def __init__(self) -> None:
        self._wake = trio.Event()
        self._hurry = trio.Event()

    def set(self, *, may_wait: bool = False) -> None:
        self._wake.set()
        if not may_wait:
            self._hurry.set()

    async def wait(self) -> None:
        self._wake = trio.Event()
        self._hurry = trio.Event()
        await self._wake.wait()
        if not self._hurry.is_set():
            with trio.move_on_after(RELAY_DELAY_SECONDS):
                await self._hurry.wait()


class OutboundQueue:
    """Queue of frames to write to one peer. One task calls `take`. Once a second task calls `take_bulk`, it gets all bulk messages."""

    def __init__(self) -> None:
        self._control = _Fifo()
        self._small = (_Fifo(), _Fifo())
        """The urgent and the deferrable messages, as in `_bulk`."""
        self._bulk = (_Fifo(), _Fifo())
        self._all = (self._control, self._small[0], self._bulk[0], self._small[1], self._bulk[1])
        self._main: tuple[_Fifo, ...] = self._all
        self._main_signal = _Signal()
        self._bulk_signal = self._main_signal
        self._numbers = count()
        self._sending: dict[bytes | int, tuple[float, trio.CancelScope]] = {}
        """The bulk message that is being written, if any, with the start time and the scope of that write."""
        self.is_slow = False
        """Whether the last write of a bulk message was slow."""
        self._closed = False
        self._is_quiet = False

    def push_control(self, frame: bytes) -> bool:
        """Queue a control frame. Return False if it was dropped because the queue is full or closed."""
        self._main_signal.set(may_wait=True)
        return not self._closed and self._control.add(next(self._numbers), frame)

    def push(self, message_id: bytes, frame: bytes, *, is_relayed: bool = False, is_deferrable: bool = False) -> bool:
        """Queue a message, unless it is on its way already. Return False if it was dropped because the queue is full or closed."""
        fifos, signal = (self._bulk, self._bulk_signal) if len(frame) >= BULK_BYTES_MIN else (self._small, self._main_signal)
        signal.set(may_wait=is_relayed)
        return not self._closed and (message_id in self._sending or fifos[is_deferrable].add(message_id, frame))

    def forget(self, message_id: bytes) -> None:
        """Drop a message, because the peer already has it. If its write has begun and is slow, cancel that."""
        for fifo in self._all:
            if message_id in fifo.frames:
                fifo.remove(message_id)
        if message_id in self._sending:
            began_seconds, scope = self._sending[message_id]
            scope.deadline = began_seconds + SLOW_TRANSFER_SECONDS

    def keep_alive(self) -> None:
        """Queue an empty frame if the main stream was idle since the last call, so that the peer knows we are alive."""
        if self._is_quiet and not any(fifo.frames for fifo in self._main):
            self.push_control(EMPTY_FRAME)
            self._main_signal.set()  # On an idle connection, a delay would only cost another wake-up.
        self._is_quiet = True

    async def take(self) -> bytes | None:
        """Wait for frames, and return one bulk frame or a batch that is smaller than bulk. Return None once the queue is closed."""
        while not (taken := self._take_batch()):
            if self._closed:
                return None
            await self._main_signal.wait()
        self._is_quiet = taken == EMPTY_FRAME
        return taken

    def _take_batch(self) -> bytes:
        taken = b""
        for fifo in self._main:
            while fifo.frames:
                key = next(iter(fifo.frames))
                if taken and len(taken) + len(fifo.frames[key]) >= BULK_BYTES_MIN:
                    return taken
                taken += fifo.remove(key)
        return taken

    async def take_bulk(self, scope: trio.CancelScope) -> bytes:
        """Wait for a bulk message and return its frame. Write it within `scope`, which `forget` may cancel until the next call."""
        self.is_slow = any(trio.current_time() >= began + SLOW_TRANSFER_SECONDS for began, _ in self._sending.values())
        self._sending = {}
        if self._bulk_signal is self._main_signal:
            self._bulk_signal = _Signal()
            self._main = (self._control, *self._small)
        while True:
            for fifo in self._bulk:
                if fifo.frames:
                    key = next(iter(fifo.frames))
                    self._sending = {key: (trio.current_time(), scope)}
                    return fifo.remove(key)
            await self._bulk_signal.wait()

    def close(self) -> None:
        """Discard the queued frames and make `take` return."""
        self._closed = True
        for fifo in self._all:
            fifo.frames.clear()
        self._main_signal.set()

    def __len__(self) -> int:
        return sum(len(fifo.frames) for fifo in self._all)
