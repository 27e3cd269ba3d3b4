"""Sends the core's requests to peers, and tells it when one is overdue and when it has ended."""

from __future__ import annotations

from typing import TYPE_CHECKING

import trio

from node.core.effects import RequestOverdue, ResponseReceived, SendRequest
from node.driver.inbox import Inbox
from node.driver.penalties import Penalties
from p2p import network as net
from p2p.messages import Response, decode_response, encode_request
from p2p.transfers import REQUEST_TIMEOUT_SECONDS, may_be_bulk
from primitives.errors import InvalidEncoding

if TYPE_CHECKING:
    from p2p.adapter.host import Network

OVERDUE_SECONDS = REQUEST_TIMEOUT_SECONDS + 0.1
"""Just over the timeout, so that a request without progress fails first."""


class CoreRequests:
    """Performs the effects `SendRequest` and `CancelRequest`."""

    def __init__(self, network: Network, inbox: Inbox, penalties: Penalties, observe: net.Observe) -> None:
        self._network = network
        self._inbox = inbox
        self._penalties = penalties
        self._observe = observe
        self._running: dict[int, trio.CancelScope] = {}

    async def send(self, effect: SendRequest) -> None:
        """Send a request, and pass exactly one `ResponseReceived` to the core."""
        response = None
        async with trio.open_nursery() as nursery:
            self._running[effect.request_id] = nursery.cancel_scope
            try:
                if may_be_bulk(type(effect.request)):
                    nursery.start_soon(self._report_overdue, effect.request_id)
                response = await self._exchange(effect)
            finally:
                self._running.pop(effect.request_id).cancel()
        await self._inbox.tell(ResponseReceived(effect.request_id, response))

    def cancel(self, request_id: int) -> None:
        """Make a request fail now, unless it has ended."""
        if request_id in self._running:
            self._running[request_id].cancel()

    async def _report_overdue(self, request_id: int) -> None:
        await trio.sleep(OVERDUE_SECONDS)
        await self._inbox.tell(RequestOverdue(request_id))

    async def _exchange(self, effect: SendRequest) -> Response | None:
        try:
            payload = await self._network.request(net.PeerId(effect.peer), encode_request(effect.request), REQUEST_TIMEOUT_SECONDS)
            return decode_response(effect.request, payload)
        except net.RequestFailed as error:
            self._observe("requests_failed", {"reason": error.reason.value}, 1)
        except InvalidEncoding as error:
            self._penalties.penalize(effect.peer, error.reason)
        return None
