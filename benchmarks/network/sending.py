"""Sends a load, with one thread and connection per lane. The threads wake only to send, which leaves the processor to the nodes."""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import closing

from benchmarks.connection import ConnectionFailed, RawConnection
from benchmarks.load.sending import Sent, submit
from benchmarks.network.transactions import Request, SignedStream

RECONNECT_SECONDS = 5.0
"""Pause after which a lane opens a new connection, because nodes close idle ones."""


class Sender:
    """Sends each request once it is due and its shard has few enough unmined transactions."""

    def __init__(self, streams: Sequence[SignedStream], url_of: Callable[[int, int], str], pending_max: int) -> None:
        """Prepare to send. `url_of` returns the URL for a node and a shard."""
        lanes = [(url_of(node, shard), shard, requests) for stream in streams for (shard, node), requests in stream.lanes.items()]
        self.results = [Sent() for _ in lanes]
        self.sent_at: dict[str, float] = {}
        """The time at which each transaction was first sent, on the monotonic clock."""
        self._pending_max = pending_max
        self._pending = Counter[int]()
        self._room = threading.Condition()
        self._stop = threading.Event()
        self._started = 0.0
        self._threads = [
            threading.Thread(target=self._run, args=(*lane, sent), daemon=True) for lane, sent in zip(lanes, self.results, strict=True)
        ]

    def start(self) -> None:
        self._started = time.monotonic()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Send no further request."""
        self._stop.set()
        with self._room:
            self._room.notify_all()

    def is_done(self) -> bool:
        return not any(thread.is_alive() for thread in self._threads)

    @property
    def accepted(self) -> int:
        return sum(sent.accepted for sent in self.results)

    def release(self, shard: int, count: int) -> None:
        """Record that `count` transactions of a shard were mined or rejected, which makes room for more."""
        with self._room:
            self._pending[shard] -= count
            self._room.notify_all()

    def _wait_for_turn(self, shard: int, request: Request) -> bool:
        """Wait until a request may be sent, and count it as pending. Return False if sending has stopped."""
        self._stop.wait(self._started + request.due_seconds - time.monotonic())
        with self._room:
            self._room.wait_for(lambda: self._stop.is_set() or self._pending[shard] + len(request.hashes) <= self._pending_max)
            self._pending[shard] += len(request.hashes)
        return not self._stop.is_set()

    def _run(self, url: str, shard: int, requests: Sequence[Request], sent: Sent) -> None:
        with closing(_Link(url)) as link:
            for request in requests:
                if not self._wait_for_turn(shard, request):
                    return
                expected = sent.accepted + len(request.hashes)
                self.sent_at.update(dict.fromkeys(request.hashes, time.monotonic()))
                try:
                    submit(link.connection(), request.body, sent)
                except (OSError, ConnectionFailed) as error:
                    sent.refuse(expected - sent.accepted, f"{url}: {error}")
                    return
                finally:
                    if sent.accepted < expected:
                        self.release(shard, expected - sent.accepted)


class _Link:
    """A connection that is replaced after a long pause."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._connection: RawConnection | None = None
        self._used_at = 0.0

    def connection(self) -> RawConnection:
        if self._connection is None or time.monotonic() - self._used_at > RECONNECT_SECONDS:
            self.close()
            self._connection = RawConnection(self._url)
        self._used_at = time.monotonic()
        return self._connection

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
