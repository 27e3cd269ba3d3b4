"""Normalizes the IP addresses of peers and clients, and groups those that share limits."""

from __future__ import annotations

import ipaddress
from typing import Final

IPV6_SITE_BITS: Final = 64
"""Length of the IPv6 prefix that identifies a peer or client. Whoever has one address usually controls its whole /64."""

IpAddress = ipaddress.IPv4Address | ipaddress.IPv6Address


def parse_ip(text: str) -> IpAddress:
    """Parse an IP address and drop its zone. Raise ValueError if it is invalid.

    An IPv4-mapped address, which a dual-stack socket reports for an IPv4 connection, becomes IPv4.
    """
    address = ipaddress.ip_address(text.partition("%")[0])
    return getattr(address, "ipv4_mapped", None) or address


def ip_or_none(text: str) -> IpAddress | None:
    """Return the result of `parse_ip`, or None for other text, such as a host name."""
    try:
        return parse_ip(text)
    except ValueError:
        return None


def group_of(text: str) -> str:
    """Return the name under which an address is limited: the IPv4 address, or the IPv6 /64. Other text is returned as it is."""
    address = ip_or_none(text)
    if address is None:
        return text
    return str(address if address.version == 4 else ipaddress.ip_network((address, IPV6_SITE_BITS), strict=False))


def with_port(host: str, port: int) -> str:
    """Return `HOST:PORT`, with brackets around an IPv6 address."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
