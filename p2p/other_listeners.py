"""Detects another program that listens on a port which a server can open nevertheless.

macOS lets one program listen on 127.0.0.1 and another on all addresses. Every system lets one have 127.0.0.1 and another ::1. A client
then reaches either program, depending on how it resolves localhost.

The probe is a connection without data, made before the server listens. A trial `bind` would also report sockets that do not listen, and
the table of all sockets needs root on macOS. Only loopback addresses are probed, so no packet leaves the machine.
"""

from __future__ import annotations

import ipaddress
import socket
from collections.abc import Sequence

PROBE_TIMEOUT_SECONDS = 0.1
"""The kernel accepts or refuses a loopback connection at once, unless it drops the packet."""
_LOCALHOST = ("127.0.0.1", "::1")
_WILDCARDS = ("0.0.0.0", "::")


def check_other_listener(addresses: Sequence[str], port: int, option: str) -> str | None:
    """Return a warning if a program listens where clients will look for a server on these IP addresses. This blocks.

    Call it before the server listens. `option` is the flag that changes the port.
    """
    taken = [address for address in _addresses_to_probe(addresses) if port and _is_listening(address, port)]
    if not taken:
        return None
    cause = f"another program listens on port {port} of {taken[0]}, so clients may reach the wrong one"
    return f"{cause}: stop it, or choose another port with {option}"


def _addresses_to_probe(addresses: Sequence[str]) -> Sequence[str]:
    """Return the loopback addresses that a server's clients may use. One on 127.0.0.2 does not compete for localhost."""
    if any(address in _LOCALHOST or address in _WILDCARDS for address in addresses):
        return _LOCALHOST
    return [address for address in addresses if ipaddress.ip_address(address).is_loopback]


def _is_listening(address: str, port: int) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as probe:
            probe.settimeout(PROBE_TIMEOUT_SECONDS)
            probe.bind((address, 0))
            # A socket that was given the probed port would connect to itself.
            return probe.getsockname()[1] != port and probe.connect_ex((address, port)) == 0
    except OSError:  # The machine lacks this address.
        return False
