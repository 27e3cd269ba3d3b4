"""Decodes typed values from local files and databases, and reports every kind of damage as `ValueError`.

msgspec's own `DecodeError` does not cover text that is not UTF-8, or deep nesting in a field that it skips.
"""

from __future__ import annotations

from typing import TypeVar

import msgspec

from primitives.support.json_files import require_shallow

Value = TypeVar("Value")


def from_json(content: bytes, kind: type[Value]) -> Value:
    """Return the value of type `kind` in UTF-8 JSON. Raise `ValueError` if the content is malformed or has another type."""
    require_shallow(content)
    try:
        return msgspec.json.decode(content, type=kind)
    except msgspec.DecodeError as error:
        raise ValueError(str(error)) from error


def from_msgpack(content: bytes | bytearray, kind: type[Value]) -> Value:
    """Return the value of type `kind` in MessagePack. Raise `ValueError` if the content is malformed or has another type."""
    try:
        return msgspec.msgpack.decode(content, type=kind)
    except (msgspec.DecodeError, RecursionError) as error:
        raise ValueError(str(error)) from error
