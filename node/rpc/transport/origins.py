"""Decides which web pages may call JSON-RPC, by the `Origin` header (docs/guide/configuration.md#web-pages)."""

from __future__ import annotations

import re
from collections.abc import Mapping

_LOCAL = re.compile(rb"https?://(localhost|127\.0\.0\.1|\[::1\])(:[0-9]+)?")
_PAGE = re.compile(rb"https?://.*|null", re.IGNORECASE)
"""Origins of web pages. A sandboxed frame or a local file sends `null`. Browser extensions, such as wallets, have other schemes."""
_PORT = re.compile(rb":[0-9]*\Z")
_HTTP_PORT = 80


class OriginGuard:
    """Allows the configured origin, the server's own address and the node's explorer."""

    def __init__(self, allowed: str, explorer_port: int | None = None) -> None:
        """`allowed` is one origin, `*` for all, or empty for none. The explorer has the same host name as the request."""
        self._allowed = allowed.encode()
        self.explorer_port = explorer_port

    def response_headers(self, headers: Mapping[bytes, bytes]) -> list[tuple[bytes, bytes]]:
        """Return the Access-Control-Allow-Origin header for a request with these headers, if there is one."""
        value = headers[b"origin"] if self._allowed != b"*" and self._is_explorer(headers) else self._allowed
        return [(b"access-control-allow-origin", value)] if value else []

    def accepts(self, headers: Mapping[bytes, bytes]) -> bool:
        """Return whether a request has no origin or an allowed one."""
        return self._allowed == b"*" or b"origin" not in headers or self._is_named(headers)

    def is_refused_page(self, headers: Mapping[bytes, bytes]) -> bool:
        return not self.accepts(headers) and _PAGE.fullmatch(headers[b"origin"]) is not None

    def is_website(self, headers: Mapping[bytes, bytes]) -> bool:
        """Return whether a request comes from a page that is neither served from this machine nor allowed by name."""
        return b"origin" in headers and not (_LOCAL.fullmatch(headers[b"origin"]) or self._is_named(headers))

    def _is_named(self, headers: Mapping[bytes, bytes]) -> bool:
        origin = headers[b"origin"]
        is_own = origin.partition(b"://")[2] == headers.get(b"host")
        return is_own or origin == self._allowed != b"" or self._is_explorer(headers)

    def _is_explorer(self, headers: Mapping[bytes, bytes]) -> bool:
        if self.explorer_port is None or b"origin" not in headers:
            return False
        port = b"" if self.explorer_port == _HTTP_PORT else b":%d" % self.explorer_port
        return headers[b"origin"] == b"http://" + _PORT.sub(b"", headers.get(b"host", b"")) + port
