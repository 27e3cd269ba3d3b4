"""The types of an HTTP exchange on a JSON-RPC port, which the router and the connections share."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from node.rpc.rate_limits import ConnectionQuota

Header = tuple[bytes, bytes]
Response = tuple[int, list[Header], bytes]
"""A status, the headers without the content length, and a body."""
EXPLORER_PATH = "/explorer"


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request without its body. Equal requests may share one instance, so nothing may change its headers."""

    method: str
    path: str
    headers: dict[bytes, bytes]
    """Header values by lower-case name."""
    query: bytes = b""
    """The part of the target after `?`, still URL-encoded."""


class Connection(Protocol):
    """The interface through which the router reads a request's body and sends the response."""

    @property
    def default_path(self) -> str:
        """The endpoint, such as `/shard/0`, that serves requests for the path `/` on this connection's port."""
        ...

    @property
    def quota(self) -> ConnectionQuota | None:
        """The connection's rate limits. None for a client on a loopback address, which is not rate-limited."""
        ...

    async def receive_body(self) -> bytes:
        """Return the next chunk of the request body, or empty bytes at its end."""
        ...

    async def send_response(self, status: int, headers: list[Header], body: bytes, *, is_last: bool) -> None:
        """Send the response. If `is_last`, close the connection afterwards."""
        ...


class HttpError(Exception):
    """Raised to reject a request with a plain HTTP error: a status, a message and extra headers."""

    def __init__(self, status: int, message: str, *headers: Header) -> None:
        super().__init__(message)
        self.status = status
        self.message = message
        self.headers = headers


class DisconnectedError(Exception):
    """Raised when the client has disconnected, or the connection is no longer usable."""
