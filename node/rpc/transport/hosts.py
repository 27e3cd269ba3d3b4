"""Protects against DNS rebinding by validating the `Host` header (docs/reference/json-rpc.md#request-format)."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable

NODE_SETTING = "the allowed_hosts setting"
"""Where the operator of a node allows more names. Other servers have a command-line option instead."""
_KNOWN_MAX = 256
_NEIGHBOUR = re.compile(rb"[a-z0-9_-]+(?::[0-9]+)?", re.IGNORECASE)


class HostGuard:
    """Accepts only an IP address, localhost or a configured name as the `Host` header.

    This defeats DNS rebinding: if a web page points its own domain at this node, the browser still sends that domain as `Host`.
    """

    def __init__(self, names: Iterable[str], option: str = NODE_SETTING) -> None:
        self.refusal = f"invalid host: connect by IP address or localhost, or add this host name to {option}"
        """The error message for a rejected header."""
        self._names = {name.lower().rstrip(".") for name in names} | {"localhost"}
        self._known: dict[bytes, bool] = {}

    def accepts(self, header: bytes) -> bool:
        """Return True if a `Host` header, with or without a port, is an IP address or an allowed name."""
        known = self._known.get(header)
        if known is None:
            known = "*" in self._names or self._is_ours(header)
            if len(self._known) >= _KNOWN_MAX:
                self._known.clear()
            self._known[header] = known
        return known

    def accepts_neighbour(self, header: bytes) -> bool:
        """Return whether a `Host` header is an IP address, an allowed name, or any name without dots, such as a Docker container's."""
        # Names without dots are safe to accept, because no public website has one.
        return self.accepts(header) or _NEIGHBOUR.fullmatch(header) is not None

    def _is_ours(self, header: bytes) -> bool:
        host = header.decode("latin-1").strip().lower()
        if host.startswith("["):
            host, _, rest = host[1:].partition("]")
        else:
            host, colon, port = host.partition(":")
            rest = colon + port
        if rest and not (rest[0] == ":" and rest[1:].isascii() and rest[1:].isdecimal()):
            return False
        if host.rstrip(".") in self._names:
            return True
        try:
            ipaddress.ip_address(host)
        except ValueError:
            return False
        return True
