"""Checks JSON and MessagePack input before it is decoded. Deep input would overflow the C stack, and wide input would fill the memory."""

from __future__ import annotations

from typing import Any

import msgspec
import trio

from node.rpc.limits import JSON_VALUES_MAX
from primitives.support.json_depth import JsonShape, count_values, slice_depths, slice_shapes

SLICE_VALUES = 4096
"""Number of MessagePack values that are scanned before yielding to the event loop."""
_LENGTH_BYTES = {first + i: 1 << i for first in (0xC4, 0xC7, 0xD9) for i in range(3)}
"""Size of the length field that follows a MessagePack bin, ext or str marker."""
_FIXED_BYTES = (
    {0xA0 + size: size for size in range(32)}  # fixstr
    | {0xC7: 1, 0xC8: 1, 0xC9: 1, 0xCA: 4, 0xCB: 8}  # type of an ext, float
    | {first + i: 1 << i for first in (0xCC, 0xD0) for i in range(4)}  # uint, int
    | {0xD4 + i: 1 + (1 << i) for i in range(5)}  # fixext
    | {0xDC: 2, 0xDD: 4, 0xDE: 2, 0xDF: 4}  # count of an array or map
)
"""Maps a MessagePack type byte to the size of the fixed-length data that follows it, such as 4 for a 32-bit integer."""
_CHILDREN = {0x90 + count: count for count in range(16)} | {0x80 + count: 2 * count for count in range(16)}
"""Maps the type byte of a MessagePack fixarray or fixmap to the number of values that it contains."""
_CHILDREN_PER_ENTRY = {0xDC: 1, 0xDD: 1, 0xDE: 2, 0xDF: 2}
"""Number of values per entry, by MessagePack type byte: 1 for array16 and array32, 2 (key and value) for map16 and map32."""


async def is_deeper(body: bytes, levels_max: int) -> bool:
    """Return whether the JSON text `body` is nested more than `levels_max` levels deep. The count is exact up to any syntax error."""
    if body.count(b"[") + body.count(b"{") <= levels_max:
        return False
    for deepest in slice_depths(body):
        if deepest > levels_max:
            return True
        await trio.lowlevel.checkpoint()
    return False


async def shape_of(body: bytes, levels_max: int, values_max: int) -> JsonShape:
    """Measure a JSON body's depth and number of values, stopping once either exceeds its maximum. Yield to the event loop regularly."""
    shape = JsonShape(0, 0, 1)
    for shape in slice_shapes(body):
        if shape.depth > levels_max or shape.values > values_max:
            break
        await trio.lowlevel.checkpoint()
    return shape


def decode_result(result: msgspec.Raw, kind: Any = Any) -> Any:
    """Decode a peer's JSON result as type `kind`, or raise `msgspec.DecodeError`. The caller must check its nesting depth first."""
    if count_values(bytes(result)) > JSON_VALUES_MAX:
        raise msgspec.DecodeError(f"the peer's result has over {JSON_VALUES_MAX} JSON values")
    return msgspec.json.decode(result, type=kind)


def has_more_values(packed: bytes, values_max: int) -> bool:
    """Return whether MessagePack data has more than `values_max` values. Each array or map counts as a value, so depth is limited too."""
    at = 0
    for _ in range(values_max):
        if at >= len(packed):
            break
        at = _next_marker(packed, at)
    return at < len(packed)


async def is_packed_deeper(packed: bytes, levels_max: int) -> bool:
    """Return True if MessagePack arrays and maps nest deeper than `levels_max`."""
    at = 0
    seen = 0
    left = [1]  # values remaining at each level
    while left and at < len(packed):
        marker = packed[at]
        end = _next_marker(packed, at)
        per_entry = _CHILDREN_PER_ENTRY.get(marker)
        children = per_entry * int.from_bytes(packed[at + 1 : end], "big") if per_entry else _CHILDREN.get(marker)
        left[-1] -= 1
        if children:
            if len(left) > levels_max:
                return True
            left.append(children)
        while left and not left[-1]:
            left.pop()
        at = end
        seen = seen + 1
        if seen % SLICE_VALUES == 0:
            await trio.lowlevel.checkpoint()
    return False


def _next_marker(packed: bytes, at: int) -> int:
    marker = packed[at]
    end = at + 1 + _LENGTH_BYTES.get(marker, 0)
    return end + int.from_bytes(packed[at + 1 : end], "big") + _FIXED_BYTES.get(marker, 0)
