"""One request over links with a bandwidth. It has the daemon's deadline, which follows its progress."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from node.core import effects as fx
from node.driver.core_requests import OVERDUE_SECONDS
from p2p.messages import encode_request
from p2p.transfers import BYTES_PER_SECOND_MIN, REQUEST_TIMEOUT_SECONDS, Deadline, may_be_bulk
from shardnet.simulator.exchange import Exchange
from shardnet.simulator.links.connection import Kind
from shardnet.simulator.links.wires import Wires

DRIP_MS = 1000


class Download(Exchange):
    """An exchange whose request and response cross `Wires`. A peer that drips sends just enough to keep it open, and never finishes."""

    def __init__(self, plain: Exchange, request_id: int | None, wires: Wires, on_end: Callable[[Download], None]) -> None:
        super().__init__(plain.client, plain.server, plain.request, self._finish, plain.sent_ms, plain.back_ms)
        self.request_id = request_id
        self._deliver = plain.on_response
        self._wires = wires
        self._on_end = on_end
        self._may_be_bulk = may_be_bulk(type(plain.request))
        self._deadline = Deadline(plain.sent_ms / 1000, REQUEST_TIMEOUT_SECONDS)
        self._stop_sending: Callable[[], None] = lambda: None
        self._has_ended = False

    def start(self, delay_ms: int) -> None:
        """Send the request, which arrives `delay_ms` after its last byte has left."""
        clock = self.client.clock
        size_bytes = len(encode_request(self.request))
        self._wires.send(self.client.index, self.server.index, Kind.EXCHANGE, size_bytes, partial(clock.later, delay_ms, self.arrive))
        self._watch_deadline()
        if self._may_be_bulk:
            clock.later(round(1000 * OVERDUE_SECONDS), self._report_overdue)

    def on_progress(self, size_bytes: int) -> None:
        """Count bytes that the server has sent for any of the client's requests."""
        if self._may_be_bulk:
            self._deadline.on_progress(size_bytes, self.client.clock.now_ms / 1000)

    def fail(self) -> None:
        self._finish(None)

    def stop(self) -> None:
        """End the request without telling the client."""
        if not self._has_ended:
            self._has_ended = True
            self._stop_sending()
            self._on_end(self)

    def _finish(self, response: Any) -> None:
        if not self._has_ended:
            self.stop()
            self._deliver(response)

    def _watch_deadline(self) -> None:
        if self._left_ms() <= 0:
            self.fail()
        elif not self._has_ended:
            self.client.clock.later(self._left_ms(), self._watch_deadline)

    def _report_overdue(self) -> None:
        if not self._has_ended and self.request_id is not None:
            self.client.enqueue(fx.RequestOverdue(self.request_id))

    def _send_back(self, response: Any, delay_ms: int) -> None:
        if self.server.peer_fault == "drips" and self._may_be_bulk:
            self._drip()
        else:
            size_bytes = 0 if response is None else len(response.encode())
            self._send(size_bytes, partial(super()._send_back, response, delay_ms))

    def _drip(self) -> None:
        if not self._has_ended:
            self._send(BYTES_PER_SECOND_MIN * DRIP_MS // 1000, lambda: None)
            self.server.clock.later(DRIP_MS, self._drip)

    def _send(self, size_bytes: int, on_sent: Callable[[], None]) -> None:
        if not self._has_ended:
            self._stop_sending = self._wires.send(self.server.index, self.client.index, Kind.EXCHANGE, size_bytes, on_sent)

    def _deadline_ms(self) -> int:
        return round(1000 * self._deadline.at_seconds)
