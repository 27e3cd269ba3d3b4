"""Builds the largest value that an SSZ container's annotations allow."""

from dataclasses import fields
from typing import get_args, get_type_hints

from primitives.ssz import Repeated


def largest(kind, **given):
    """Return a container whose lists and byte strings are all at their limits, apart from the `given` fields."""
    hints = get_type_hints(kind, include_extras=True)
    return kind(**{field.name: _value(hints[field.name]) for field in fields(kind) if field.name not in given}, **given)


def _value(annotation):
    if not get_args(annotation):
        return largest(annotation)
    inner, mark = get_args(annotation)[:2]
    if isinstance(mark, Repeated):
        return (_value(get_args(inner)[0]),) * mark.limit
    if inner is bytes:
        return bytes(getattr(mark, "limit", None) or mark.get_fixed_size())
    return 0 if inner is int else (True,) * mark.max_bit_count
