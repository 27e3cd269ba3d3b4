"""Resolves listen hosts and binds their ports, so that a host means the same for every server.

A name stands for all of its addresses that belong to this machine. `::` stands for all addresses, both IPv6 and IPv4.
"""

from __future__ import annotations

import errno
import socket
from collections.abc import Sequence
from contextlib import ExitStack

from primitives.errors import StartupRefused

_NOT_LOCAL = (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)


class UnresolvedHost(StartupRefused):
    """Raised when a listen host is neither an IP address nor a name that resolves."""


def resolve_host(host: str) -> list[str]:
    """Return the IP addresses of a listen host, in the resolver's order. This blocks for a name. Raise `UnresolvedHost` if it has none."""
    try:
        found = socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    except (OSError, ValueError) as error:
        cause = f"does not resolve ({error.strerror})" if isinstance(error, OSError) else "is not a host name or address"
        raise UnresolvedHost(f"the listen host {host!r} {cause}: correct it, or use an address such as 127.0.0.1") from error
    numeric = socket.NI_NUMERICHOST | socket.NI_NUMERICSERV  # Unlike the endpoint's own text, the result has the zone.
    return list(dict.fromkeys(socket.getnameinfo(endpoint, numeric)[0] for *_, endpoint in found))


def bind_all(addresses: Sequence[str], port: int, backlog: int) -> list[socket.socket]:
    """Return a listening socket for each of the IP addresses that this machine has. Port 0 selects one free port for all.

    Raise OSError if it has none of them, or if the port cannot be opened on one.
    """
    sockets: list[socket.socket] = []
    with ExitStack() as stack:
        for number, address in enumerate(addresses, 1):
            try:
                sockets.append(stack.enter_context(_bind(address, port, backlog, is_dual_stack=len(addresses) == 1)))
            except OSError as error:
                if error.errno not in _NOT_LOCAL or (number == len(addresses) and not sockets):
                    raise
                continue
            port = sockets[0].getsockname()[1]
        stack.pop_all()
    return sockets


def _bind(address: str, port: int, backlog: int, *, is_dual_stack: bool) -> socket.socket:
    family, kind, protocol, _, endpoint = socket.getaddrinfo(address, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)[0]
    listening = socket.socket(family, kind, protocol)
    try:
        listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family == socket.AF_INET6:
            listening.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, not is_dual_stack)
        listening.bind(endpoint)
        listening.listen(backlog)
    except OSError:
        listening.close()
        raise
    return listening
