"""Measures the nesting depth of JSON without recursion."""

from __future__ import annotations

import itertools
from collections.abc import Iterator

SLICE_BYTES = 64 * 1024
"""Bytes of JSON to scan at a time, so that async callers can yield to the event loop in between."""
_OTHERS = bytes(set(range(256)) - set(b"[]{}"))
_STEPS = {ord("["): 1, ord("{"): 1, ord("]"): -1, ord("}"): -1}


def exceeds_depth(body: bytes, levels_max: int) -> bool:
    """Return whether the JSON in `body` nests deeper than `levels_max`. A large body takes long, so do not call this on the event loop."""
    return any(deepest > levels_max for deepest in slice_depths(body))


def slice_depths(body: bytes) -> Iterator[int]:
    """Scan the JSON in `body` in slices of `SLICE_BYTES`, and yield the deepest nesting level found in each slice."""
    # A decoder stops at a backslash outside a string, so miscounting after one does not matter.
    unescaped = body.replace(b"\\\\", b"").replace(b'\\"', b"")
    level, in_string = 0, False
    for start in range(0, len(unescaped), SLICE_BYTES):
        parts = unescaped[start : start + SLICE_BYTES].split(b'"')
        brackets = b"".join(parts[in_string::2]).translate(None, _OTHERS)
        in_string ^= len(parts) % 2 == 0
        levels = list(itertools.accumulate(map(_STEPS.__getitem__, brackets), initial=level))
        yield max(levels)
        level = levels[-1]
