"""The setting `allow_origin`, which names the web pages that may call JSON-RPC (docs/guide/configuration.md#web-pages)."""

from __future__ import annotations

import re

ANY_ORIGIN = "*"
NO_ORIGIN = ""
_ORIGIN = re.compile(r"[a-z][a-z0-9+.-]*://([a-z0-9_.-]+|\[[0-9a-f:.]+\])(:[0-9]{1,5})?", re.ASCII)


def parse_origin(text: str) -> str:
    """Return the setting's value in the form that browsers send. Raise ValueError if no browser could send it."""
    origin = text.lower().removesuffix("/")
    if text not in (ANY_ORIGIN, NO_ORIGIN) and not _ORIGIN.fullmatch(origin):
        raise ValueError(f"{text!r} is not an origin: write one like http://localhost:3000")
    return origin
