"""One direction of a connection between two simulated nodes. It orders messages as `p2p.adapter` does."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from p2p.network import OUTBOUND_BYTES_MAX
from p2p.transfers import BULK_BYTES_MIN

FRAME_BYTES = 4096
"""The part of a message that nothing can overtake once it has started."""


class Kind(Enum):
    """The kinds of messages that a connection tells apart."""

    CONSENSUS = auto()
    GOSSIP = auto()
    """Gossip of the other topics, such as transactions."""
    EXCHANGE = auto()
    """A request or a response."""


@dataclass(slots=True, eq=False)
class Message:
    """A message on its way over a connection."""

    kind: Kind
    size_bytes: int
    queued_ms: int
    on_sent: Callable[[], None]
    sent_bytes: int = 0

    @property
    def is_bulk(self) -> bool:
        return self.size_bytes >= BULK_BYTES_MIN


class Connection:
    """Sends one frame at a time. Small messages go first. Bulk responses and one bulk gossip message take turns."""

    def __init__(self, on_frame: Callable[[Message, int], None]) -> None:
        self._on_frame = on_frame
        self._small: deque[Message] = deque()
        self._turns: deque[Message] = deque()
        self._bulk_gossip: list[Message] = []
        """The first is being sent. Of the others, consensus messages come first."""
        self._current: Message | None = None
        self._frame_sent_bytes = 0.0

    @property
    def is_idle(self) -> bool:
        return self._current is None and not self._small and not self._turns

    def add(self, message: Message) -> None:
        """Queue a message. Drop bulk gossip of other topics than consensus if the queue is full."""
        gossip = self._bulk_gossip
        if not message.is_bulk:
            self._small.append(message)
        elif message.kind is Kind.EXCHANGE:
            self._turns.append(message)
        elif not gossip:
            gossip.append(message)
            self._turns.append(message)
        elif message.kind is Kind.CONSENSUS:
            gossip.insert(1 + sum([each.kind is Kind.CONSENSUS for each in gossip[1:]]), message)
        elif sum([each.size_bytes for each in gossip]) < OUTBOUND_BYTES_MAX:
            gossip.append(message)

    def cancel(self, response: Message) -> None:
        """Send no more of a bulk response."""
        if response is self._current:
            self._current = None
        elif response in self._turns:
            self._turns.remove(response)

    def send(self, allowed_bytes: float) -> float:
        """Send up to `allowed_bytes`, and return how many were sent."""
        left_bytes = allowed_bytes
        while not self.is_idle:
            if self._current is None:
                self._current = (self._small or self._turns).popleft()
                self._frame_sent_bytes = 0.0
            message = self._current
            frame_bytes = min(FRAME_BYTES, message.size_bytes - message.sent_bytes) if message.is_bulk else message.size_bytes
            if self._frame_sent_bytes + left_bytes < frame_bytes:
                self._frame_sent_bytes += left_bytes
                return allowed_bytes
            left_bytes -= frame_bytes - self._frame_sent_bytes
            self._current = None
            self._end_frame(message, frame_bytes)
        return allowed_bytes - left_bytes

    def _end_frame(self, message: Message, frame_bytes: int) -> None:
        message.sent_bytes += frame_bytes
        self._on_frame(message, frame_bytes)
        if message.sent_bytes < message.size_bytes:
            self._turns.append(message)
            return
        if self._bulk_gossip and message is self._bulk_gossip[0]:
            del self._bulk_gossip[0]
            self._turns.extend(self._bulk_gossip[:1])
        message.on_sent()
