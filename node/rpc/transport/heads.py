"""Parses the heads of HTTP requests, which are the request line and the headers.

A JSON-RPC client repeats its head, apart from a few values of the content length, and h11 takes longer to parse a head than the node takes
to serve a small call. So h11 parses each distinct head of an ordinary POST only once. The key is the whole head, byte for byte.
"""

from __future__ import annotations

from typing import NamedTuple
from urllib.parse import unquote

import h11

from node.backend.interface import RpcObserver
from node.rpc.limits import HEAD_BYTES_MAX
from node.rpc.transport.exchange import Request

HEAD_END = b"\r\n\r\n"
VERSIONS = (b"1.0", b"1.1")
CACHED_HEADS_MAX = 256
"""Number of parsed heads that a server caches. Each takes less than 12 KB."""
CACHED_HEAD_BYTES_MAX = 2048
"""A head is cached only if it is no longer than this."""
CACHED_HEADERS_MAX = 32
"""A head is cached only if it has no more headers than this."""


class Head(NamedTuple):
    """A parsed head."""

    request: Request
    is_last: bool
    """True if the client wants the connection to close after this request."""


class Post(NamedTuple):
    """The head of a POST whose content length alone says where the request ends."""

    head: Head
    head_bytes: int
    body_bytes: int


def head_of(event: h11.Request) -> Head:
    """Return the head that h11 has parsed."""
    headers = dict(event.headers)
    options = [option.strip() for option in headers.get(b"connection", b"").lower().split(b",")]
    path, _, query = event.target.partition(b"?")
    request = Request(event.method.decode().upper(), unquote(path.decode()), headers, query)
    return Head(request, event.http_version == b"1.0" or b"close" in options)


class PostHeads:
    """Caches the heads of the POST requests that a server has received."""

    def __init__(self, observe: RpcObserver) -> None:
        self._observe = observe
        self._known: dict[bytes, Post | None] = {}

    def find(self, received: bytes) -> Post | None:
        """Return the POST that `received` starts with, or None if h11 must read the request. Raise `h11.RemoteProtocolError`."""
        end = received.find(HEAD_END, 0, CACHED_HEAD_BYTES_MAX) if received.startswith(b"POST ") else -1
        if end < 0:
            return None
        text = received[: end + len(HEAD_END)]
        if text not in self._known:
            post = _parse_post(text)
            if len(self._known) == CACHED_HEADS_MAX:
                self._observe.limit_hit("cached_heads_max")
                self._known.clear()
            self._known[text] = post
        return self._known[text]


def _parse_post(text: bytes) -> Post | None:
    parser = h11.Connection(h11.SERVER, HEAD_BYTES_MAX)
    parser.receive_data(text)
    event = parser.next_event()
    # h11 also accepts bare line feeds, so the head may have ended earlier.
    if not isinstance(event, h11.Request) or event.http_version not in VERSIONS or parser.trailing_data[0]:
        return None
    head = head_of(event)
    headers = head.request.headers
    if len(headers) > CACHED_HEADERS_MAX or b"transfer-encoding" in headers or b"expect" in headers:
        return None
    return Post(head, len(text), int(headers.get(b"content-length", b"0")))
