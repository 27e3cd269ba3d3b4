"""Decides which web pages may call JSON-RPC, by the `Origin` header (docs/guide/configuration.md#web-pages)."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

from primitives.settings.origins import ANY_ORIGIN, DEFAULT_ORIGINS, LOCALHOST

_LOCAL = re.compile(rb"https?://(([a-z0-9_-]+\.)*localhost|127\.0\.0\.1|\[::1\])(:[0-9]+)?")
"""Origins of the pages on the browser's own machine. Browsers resolve every name below `localhost` to a loopback address."""
_EXTENSION = re.compile(rb"(chrome|moz|safari-web)-extension://[a-zA-Z0-9-]+")
_PORT = re.compile(rb":[0-9]*\Z")
_HTTP_PORT = 80


class OriginGuard:
    """Allows the configured origins, the server's own address, the node's explorer and browser extensions."""

    def __init__(self, allowed: Collection[str] = DEFAULT_ORIGINS, explorer_port: int | None = None) -> None:
        """`allowed` is a result of `parse_origins`. The explorer has the same host name as the request."""
        self._allows_any = ANY_ORIGIN in allowed
        self._allows_local = LOCALHOST in allowed
        self._named = frozenset(origin.encode() for origin in allowed if origin not in (ANY_ORIGIN, LOCALHOST))
        self.explorer_port = explorer_port

    def response_headers(self, headers: Mapping[bytes, bytes]) -> list[tuple[bytes, bytes]]:
        """Return the Access-Control-Allow-Origin header for a request with these headers, if there is one."""
        if self._allows_any:
            return [(b"access-control-allow-origin", b"*")]
        if b"origin" in headers and self.accepts(headers):
            return [(b"access-control-allow-origin", headers[b"origin"])]
        return []

    def accepts(self, headers: Mapping[bytes, bytes]) -> bool:
        """Return whether a request has no origin or an allowed one."""
        origin = headers.get(b"origin")
        if origin is None or self._allows_any or _EXTENSION.fullmatch(origin):
            return True
        return (self._allows_local and _LOCAL.fullmatch(origin) is not None) or self._is_named(headers)

    def is_website(self, headers: Mapping[bytes, bytes]) -> bool:
        """Return whether a request has an origin that is neither on the browser's machine nor allowed by name.

        That includes extensions, because a wallet passes on the requests of any website.
        """
        return b"origin" in headers and not (_LOCAL.fullmatch(headers[b"origin"]) or self._is_named(headers))

    def _is_named(self, headers: Mapping[bytes, bytes]) -> bool:
        origin = headers[b"origin"]
        is_own = origin.partition(b"://")[2] == headers.get(b"host")
        return is_own or origin in self._named or self._is_explorer(headers)

    def _is_explorer(self, headers: Mapping[bytes, bytes]) -> bool:
        if self.explorer_port is None:
            return False
        port = b"" if self.explorer_port == _HTTP_PORT else b":%d" % self.explorer_port
        return headers[b"origin"] == b"http://" + _PORT.sub(b"", headers.get(b"host", b"")) + port
