"""The subscriptions and the send queue of one WebSocket connection."""

from __future__ import annotations

import secrets
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

import trio

from node.backend.interface import RpcObserver
from node.rpc.errors import BUSY, RpcError
from node.rpc.limits import (
    CLIENT_SUBSCRIPTIONS_MAX,
    LOG_CHOICES_MAX,
    NOTIFICATIONS_ALL_BYTES_MAX,
    NOTIFICATIONS_QUEUED_BYTES_MAX,
    NOTIFICATIONS_QUEUED_MAX,
    SUBSCRIPTIONS_ALL_MAX,
    SUBSCRIPTIONS_MAX,
    WRITE_CHUNK_BYTES,
)
from node.rpc.rate_limits import ClientUsage
from node.rpc.subscriptions.frames import HEAD_BYTES_MAX, TEXT, frame_head

_TAIL = b"}}"
"""The bytes that close a notification's JSON after its result."""
CLOSE_TOO_SLOW = 1008
"""WebSocket close code (policy violation) for a client that reads its notifications too slowly."""
CLOSE_MISSED_EVENTS = 1013
"""WebSocket close code (try again later) for a connection with a subscription that would otherwise have a gap."""
Criteria = TypeVar("Criteria")


def new_id() -> str:
    """Return a random, unguessable id as a hex quantity."""
    return hex(secrets.randbits(128) | 1)


Notification = tuple[bytes, bytes]
"""A queued notification, as (start of the JSON with the subscription id, encoded result). All subscribers share the result's bytes.

It is a plain tuple because the garbage collector ignores tuples of bytes. Scanning many queued objects would stall the event loop.
"""


@dataclass(frozen=True, slots=True)
class Message:
    """A queued JSON-RPC response or WebSocket control frame."""

    head: bytes
    payload: bytes = b""
    written: trio.Event | None = None
    """Event that is set once the message has been written to the socket or dropped."""


Outgoing = Notification | Message


def frame_of(outgoing: Outgoing) -> bytes:
    """Return a queue entry as the bytes of a WebSocket frame."""
    if isinstance(outgoing, tuple):
        prefix, result = outgoing
        return b"".join((frame_head(TEXT, len(prefix) + len(result) + len(_TAIL)), prefix, result, _TAIL))
    return outgoing.head + outgoing.payload


def _size_of(outgoing: Outgoing) -> int:
    if isinstance(outgoing, tuple):
        return HEAD_BYTES_MAX + len(outgoing[0]) + len(outgoing[1]) + len(_TAIL)
    return len(outgoing.head) + len(outgoing.payload)


class Subscription(Generic[Criteria]):
    """A WebSocket client's subscription. Its first notifications are buffered, so that the client receives the subscription id first."""

    def __init__(self, session: Session, topic: Topic[Criteria], method: str, criteria: Criteria, choices: int) -> None:
        self.id = new_id()
        self.criteria = criteria
        self.choices = choices
        self._session = session
        self._topic = topic
        self._prefix = b'{"jsonrpc":"2.0","method":"%b","params":{"subscription":"%b","result":' % (method.encode(), self.id.encode())
        self._buffered: list[Notification] | None = []
        self._has_ended = False
        topic.add(self)

    def notify(self, result: bytes) -> None:
        """Queue a notification with an already encoded result."""
        if self._has_ended:
            return
        notification = (self._prefix, result)
        if not self._session.reserve(notification):
            return
        if self._buffered is None:
            self._session.put(notification)
        else:
            self._buffered.append(notification)

    @property
    def behind(self) -> Session | None:
        """The subscriber's session if its send queue is over half full. None otherwise, or while notifications are still buffered."""
        return self._session if self._buffered is None and self._session.is_behind else None

    def release(self) -> None:
        """Start sending notifications, including buffered ones. The response with the subscription id must be queued first."""
        buffered = self._buffered or []
        self._buffered = None
        for notification in buffered:
            self._session.put(notification)

    def close_for_gap(self) -> None:
        """Close the subscriber's connection, because JSON-RPC has no other way to tell it that notifications are missing."""
        if not self._has_ended:
            self._session.close(CLOSE_MISSED_EVENTS, "a subscription has missed events: subscribe again, and catch up by block number")

    def end(self) -> None:
        """Stop the subscription and drop its buffered notifications."""
        self._has_ended = True
        self._topic.discard(self)
        buffered = self._buffered or []
        self._buffered = None
        self._session.done(buffered)


class Topic(Generic[Criteria]):
    """The set of subscriptions to one kind of event."""

    def __init__(self) -> None:
        self._all: dict[str, Subscription[Criteria]] = {}

    def __len__(self) -> int:
        return len(self._all)

    def __iter__(self) -> Iterator[Subscription[Criteria]]:
        """Iterate over a copy of the subscriptions, so that they can be added and removed during the loop."""
        return iter(tuple(self._all.values()))

    def add(self, subscription: Subscription[Criteria]) -> None:
        self._all[subscription.id] = subscription

    def discard(self, subscription: Subscription[Criteria]) -> None:
        self._all.pop(subscription.id, None)


@dataclass(slots=True)
class Totals:
    """Server-wide counts of subscriptions and queued notifications over all WebSocket connections, for enforcing limits."""

    subscriptions: int = 0
    notification_bytes: int = 0
    """Total size of the unsent notifications of all connections, whether queued or still buffered by a new subscription."""
    sessions: set[Session] = field(default_factory=set)
    """The sessions of all connections that are not closing."""


class Session:
    """One WebSocket connection's subscriptions and send queue. Calls and notifications fill the queue, and the writer task drains it."""

    def __init__(self, observe: RpcObserver, totals: Totals, usage: ClientUsage | None = None) -> None:
        """Create a session. `usage` tracks one client's resource use across all its connections. Pass None for a local client."""
        self._observe = observe
        self._totals = totals
        self._usage = usage
        self._outbox: deque[Outgoing] = deque()
        self._notifications = 0
        self._notification_bytes = 0
        self._control: dict[int, bytes] = {}
        self._changed = trio.Event()
        self._sent = trio.Event()
        self.closed = trio.Event()
        """Set when the connection starts closing."""
        self._subscriptions: dict[str, Subscription[Any]] = {}
        self.closing: tuple[int, str] | None = None
        """Code and reason of the close frame to send. None while the connection is open."""
        totals.sessions.add(self)

    def add(self, topic: Topic[Criteria], method: str, criteria: Criteria, choices: int) -> Subscription[Criteria]:
        """Create a subscription whose filter has `choices` addresses and topics. Raise `RpcError` if that would exceed a limit."""
        if len(self._subscriptions) >= SUBSCRIPTIONS_MAX:
            raise self._refused(
                "subscriptions_max",
                f"this connection has reached its limit of {SUBSCRIPTIONS_MAX} subscriptions, unsubscribe from one first",
            )
        # `choices` is the number of addresses and topics in a subscription's filter.
        if choices + sum(s.choices for s in self._subscriptions.values()) > LOG_CHOICES_MAX:
            raise self._refused(
                "log_choices_max", f"this connection's log subscriptions would exceed {LOG_CHOICES_MAX} addresses and topics in total"
            )
        if self._usage is not None and self._usage.subscriptions >= CLIENT_SUBSCRIPTIONS_MAX:
            message = f"your IP address has reached its limit of {CLIENT_SUBSCRIPTIONS_MAX} subscriptions, unsubscribe from one first"
            raise self._refused("client_subscriptions_max", message)
        if self._totals.subscriptions >= SUBSCRIPTIONS_ALL_MAX:
            raise self._refused("subscriptions_all_max", "this node has too many subscriptions, try again")
        if self.closing is not None:
            raise RpcError(BUSY, "busy: this WebSocket connection is closing, reconnect to subscribe")
        subscription = Subscription(self, topic, method, criteria, choices)
        self._subscriptions[subscription.id] = subscription
        self._count_subscriptions(1)
        return subscription

    def _count_subscriptions(self, change: int) -> None:
        self._totals.subscriptions += change
        if self._usage is not None:
            self._usage.subscriptions += change

    def _refused(self, limit: str, message: str) -> RpcError:
        self._observe.limit_hit(limit)
        return RpcError(BUSY, f"busy: {message}")

    def remove(self, id: str) -> bool:
        """End a subscription. Return False if the id is unknown."""
        subscription = self._subscriptions.pop(id, None)
        if subscription is not None:
            subscription.end()
            self._count_subscriptions(-1)
        return subscription is not None

    def reserve(self, notification: Notification) -> bool:
        """Reserve send queue space for a notification, and return whether that succeeded. Call `done` to free the space.

        If this connection's queue is full, close the connection. If the server-wide limit is reached, close the one that has queued most.
        """
        if self.closing is not None:
            return False
        size = _size_of(notification)
        if self._notifications >= NOTIFICATIONS_QUEUED_MAX or self._notification_bytes + size > NOTIFICATIONS_QUEUED_BYTES_MAX:
            self.too_slow("notifications_queued_max")
            return False
        while self._totals.notification_bytes + size > NOTIFICATIONS_ALL_BYTES_MAX:
            fullest = max(self._totals.sessions, key=lambda session: session._notification_bytes)
            fullest.too_slow("notifications_all_bytes_max")
            if fullest is self:
                return False
        self._notifications += 1
        self._count(size)
        return True

    @property
    def is_behind(self) -> bool:
        """True if the notification queue is more than half full."""
        return 2 * self._notifications > NOTIFICATIONS_QUEUED_MAX or 2 * self._notification_bytes > NOTIFICATIONS_QUEUED_BYTES_MAX

    async def wait_until_drained(self) -> None:
        """Wait until the notification queue is at most half full, or the connection is closing."""
        while self.is_behind and self.closing is None:
            if self._sent.is_set():
                self._sent = trio.Event()
            await self._sent.wait()

    def report_drain_timeout(self) -> None:
        """After a timeout in waiting for the send queue to drain, count it in the metrics if the queue is still over half full."""
        if self.is_behind:
            self._observe.limit_hit("behind_seconds_max")

    def _count(self, size: int) -> None:
        self._notification_bytes += size
        self._totals.notification_bytes += size

    def control(self, frame: bytes) -> None:
        """Queue a ping or pong ahead of all other frames. It replaces an unsent frame of the same kind."""
        if self.closing is None:
            self._control[frame[0]] = frame
            self._changed.set()

    def too_slow(self, limit: str) -> None:
        """Close the connection because the client reads its notifications too slowly. `limit` names the exceeded limit for metrics."""
        self._observe.limit_hit(limit)
        self.close(CLOSE_TOO_SLOW, "notifications are not read as fast as they come")

    async def send_response(self, payload: bytes, notifier: Notifier) -> None:
        """Send a response and wait until it is written. A new subscription's notifications always follow the response."""
        if self.closing is not None:
            return
        written = trio.Event()
        if payload:
            self.put(Message(frame_head(TEXT, len(payload)), payload, written))
        notifier.release()
        if payload:
            await written.wait()

    def close(self, code: int, reason: str) -> None:
        """Start closing: drop the queue and end all subscriptions. Later calls have no effect."""
        if self.closing is not None:
            return
        self.closing = (code, reason)
        self._totals.sessions.discard(self)
        for id in list(self._subscriptions):
            self.remove(id)
        dropped = list(self._outbox)
        self._outbox.clear()
        self.done(dropped)
        self._control.clear()
        self._changed.set()
        self.closed.set()

    async def take(self) -> list[Outgoing]:
        """Wait for queued messages and return the next batch, or [] if the connection is closing. Call `done` after sending it."""
        while not (self._outbox or self._control or self.closing is not None):
            self._changed = trio.Event()
            await self._changed.wait()
        taken: list[Outgoing] = [Message(frame) for frame in self._control.values()]
        self._control.clear()
        size = 0
        while self._outbox and size < WRITE_CHUNK_BYTES:
            taken.append(self._outbox.popleft())
            size += _size_of(taken[-1])
        return taken

    def done(self, taken: Iterable[Outgoing]) -> None:
        """Mark queue entries as written or dropped. This frees their space and wakes any tasks that wait for them."""
        for outgoing in taken:
            if isinstance(outgoing, tuple):
                self._notifications -= 1
                self._count(-_size_of(outgoing))
            elif outgoing.written is not None:
                outgoing.written.set()
        self._sent.set()

    def put(self, outgoing: Outgoing) -> None:
        """Append an entry to the send queue. For a notification, call `reserve` first."""
        self._outbox.append(outgoing)
        self._changed.set()


class Notifier:
    """Creates the subscriptions of one WebSocket request, and holds back their notifications until the response has been queued."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self._fresh: list[Subscription[Any]] = []

    def subscribe(self, topic: Topic[Criteria], method: str, criteria: Criteria, choices: int = 0) -> str:
        """Create a subscription and return its id. `choices` counts its filter's addresses and topics. Raise `RpcError` if over a limit."""
        subscription = self.session.add(topic, method, criteria, choices)
        self._fresh.append(subscription)
        return subscription.id

    def release(self) -> None:
        """Let the newly created subscriptions send notifications. Call this after queuing the response with their ids."""
        for subscription in self._fresh:
            subscription.release()
        self._fresh.clear()
