"""Measures the depth and width of JSON before it is decoded, without recursion and without building its values."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import NamedTuple

SLICE_BYTES = 64 * 1024
"""Bytes of JSON to scan at a time, so that async callers can yield to the event loop in between."""
CONTAINER_VALUES = 4
"""An array or object counts as this many values. One value then takes at most about 100 bytes once decoded, besides its text."""
_NOT_BRACKETS = bytes(set(range(256)) - set(b"[]{}"))
_NOT_MARKS = bytes(set(range(256)) - set(b"[]{},"))
_COMMAS = bytes(byte == ord(",") for byte in range(256))
_STEPS = {ord("["): 1, ord("{"): 1, ord("]"): -1, ord("}"): -1, ord(","): 0}


class JsonShape(NamedTuple):
    """The nesting depth and value count of a JSON text. Both are reliable only up to the first syntax error."""

    depth: int
    values: int
    """Estimated number of values: each comma counts as 1, and each array or object as `CONTAINER_VALUES`."""
    items: int
    """Number of items in the outermost array or object, such as the calls of a batch. It is at least 1."""


def exceeds_depth(body: bytes, levels_max: int) -> bool:
    """Return whether the JSON in `body` nests deeper than `levels_max`. This is slow for large input, so keep it off the event loop."""
    return any(deepest > levels_max for deepest in slice_depths(body))


def measure_json(body: bytes, levels_max: int, values_max: int) -> JsonShape:
    """Return the depth and value count of the JSON in `body`. Stop scanning once a limit is exceeded, and return the counts so far."""
    shape = JsonShape(0, 0, 1)
    for shape in slice_shapes(body):
        if shape.depth > levels_max or shape.values > values_max:
            break
    return shape


def count_values(text: bytes) -> int:
    """Quickly estimate the number of values in a JSON text, without parsing it. The estimate is never too low."""
    return text.count(b",") + CONTAINER_VALUES * (text.count(b"[") + text.count(b"{"))


def slice_depths(body: bytes) -> Iterator[int]:
    """Scan the JSON in `body` in slices of `SLICE_BYTES`, and yield the deepest nesting level found in each slice."""
    for _, levels in _slices(body, _NOT_BRACKETS):
        yield max(levels)


def slice_shapes(body: bytes) -> Iterator[JsonShape]:
    """Scan a JSON text in slices. After each slice, yield the deepest nesting and the number of values seen so far."""
    depth = 0
    values = 0
    items = 1
    for marks, levels in _slices(body, _NOT_MARKS):
        depth = max(depth, max(levels))
        values = values + count_values(marks)
        items += list(itertools.compress(levels, marks.translate(_COMMAS))).count(1)
        yield JsonShape(depth, values, items)


def _slices(body: bytes, ignored: bytes) -> Iterator[tuple[bytes, list[int]]]:
    """Strip strings and the `ignored` characters from a JSON text. Yield the rest in chunks, each with the nesting depth at every byte."""
    # A decoder stops at a backslash outside a string, so miscounting after one does not matter.
    unescaped = body.replace(b"\\\\", b"").replace(b'\\"', b"")
    level = 0
    in_string = False
    for start in range(0, len(unescaped), SLICE_BYTES):
        parts = unescaped[start : start + SLICE_BYTES].split(b'"')
        marks = b"".join(parts[in_string::2]).translate(None, ignored)
        in_string ^= len(parts) % 2 == 0
        levels = list(itertools.accumulate(map(_STEPS.__getitem__, marks), initial=level))
        yield marks, levels
        level = levels[-1]
