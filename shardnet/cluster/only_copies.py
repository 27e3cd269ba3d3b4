"""Words the warning of `status` and `can-stop` about history that only one node has (docs/guide/sizing.md#keep-a-second-copy)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from primitives.support.texts import printable


class _OnlyCopy(msgspec.Struct):
    name: str
    first: int
    last: int


def only_copy_warning(health: Mapping[str, Any] | None) -> str | None:
    """Return the warning for the field `only_copies` of a `/health` report, or None if it lists nothing."""
    try:
        copies = msgspec.convert((health or {}).get("only_copies"), list[_OnlyCopy])
    except msgspec.ValidationError:
        return None
    if not copies:
        return None
    listed = ", ".join(f"{copy.name} (blocks {copy.first} to {copy.last})" for copy in copies)
    consequence = "no peer can serve those blocks while this node is down"
    return printable(f"it has the only copy of some history of {listed}; {consequence}: see docs/guide/sizing.md#keep-a-second-copy")
