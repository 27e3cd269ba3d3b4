"""Parses the JSON of local files, which an editor, another program or a disk may have damaged in any way.

Parsing fails only with `ValueError`. The nesting depth is checked first: py-evm raises the recursion limit, so a deeply nested document
would overflow the C stack instead of raising `RecursionError`.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from primitives.support.json_depth import exceeds_depth
from primitives.support.texts import decode_text

JSON_DEPTH_MAX = 512
"""Maximum nesting of a local JSON file. The deepest are artifacts, which may include the syntax tree of their source."""
MALFORMED = (ValueError, LookupError, TypeError, AttributeError, ArithmeticError, RecursionError)
"""The exceptions that code can raise while it parses a document, or takes values from a document of an unexpected shape."""
UNUSABLE = (OSError, *MALFORMED)
"""The exceptions of a file that is either unreadable or malformed."""


def require_shallow(content: bytes) -> None:
    """Raise `ValueError` if UTF-8 JSON nests deeper than `JSON_DEPTH_MAX`."""
    if content.count(b"[") + content.count(b"{") > JSON_DEPTH_MAX and exceeds_depth(content, JSON_DEPTH_MAX):
        raise ValueError("the JSON is nested too deeply")


def parse_json(content: bytes | str) -> Any:
    """Return the document in a JSON text of any Unicode encoding. Raise `ValueError` if it is malformed."""
    text = content if isinstance(content, str) else decode_text(content)
    require_shallow(text.encode(errors="replace"))
    return json.loads(text)


def read_json(path: Path) -> Any:
    """Return the document in a JSON file. Raise `OSError` if it is unreadable, and `ValueError` if it is malformed."""
    return parse_json(path.read_bytes())
