"""Reads the parameters of a request from its query and its URL-encoded body."""

from __future__ import annotations

import re
from urllib.parse import unquote_plus

from node.verification.limits import FIELD_BYTES_MAX, FORM_FIELDS_MAX
from node.verification.messages import VerificationError

ADDRESS = "0x[0-9a-fA-F]{40}"


class Form:
    """Parameters by their names in lower case. Values are decoded on demand, because decoding megabytes would block the event loop."""

    def __init__(self, query: bytes, body: bytes) -> None:
        fields = [field for part in (query, body) if part for field in part.split(b"&", FORM_FIELDS_MAX)]
        if len(fields) > FORM_FIELDS_MAX:
            raise VerificationError(f"there are over {FORM_FIELDS_MAX} parameters: URL-encode the values", "form_fields_max")
        pairs = (field.partition(b"=") for field in fields)
        self._values = {name[:FIELD_BYTES_MAX].lower(): value for name, _, value in pairs}

    def encoded(self, name: str) -> bytes:
        """Return a value as it was sent, or empty bytes."""
        return self._values.get(name.encode(), b"")

    def text(self, name: str) -> str:
        """Return a short value, or an empty text."""
        value = self.encoded(name)
        if len(value) > FIELD_BYTES_MAX:
            raise VerificationError(f"{name} is over {FIELD_BYTES_MAX} bytes: shorten it", "form_field_bytes_max")
        return unquote_plus(value.decode(errors="replace"))

    def matching(self, name: str, pattern: str, example: str) -> str:
        """Return a value that must match a regular expression. `example` describes a valid one."""
        value = self.text(name)
        if not re.fullmatch(pattern, value):
            raise VerificationError(f"{name} is missing or invalid: give {example}")
        return value

    def address(self, name: str) -> str:
        return self.matching(name, ADDRESS, "0x and 40 hex digits")
