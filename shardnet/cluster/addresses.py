"""Names and addresses of machines, as options name them."""

from __future__ import annotations

import ipaddress
import re

_NAME = re.compile(r"\w[\w.-]{0,252}")
_ADDRESS = re.compile(r"[\w.:%-]{1,253}")
"""The zone of an IPv6 address may be any text, but it becomes the name of a folder here."""
_NUMBERS = re.compile(r"[\d.]+")


def is_host(text: str) -> bool:
    """Whether a text can name a machine: a host name, or an IP address. Numbers with dots are no name, so 10.0.0.256 is neither."""
    if _NAME.fullmatch(text) and not _NUMBERS.fullmatch(text):
        return True
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return _ADDRESS.fullmatch(text) is not None
