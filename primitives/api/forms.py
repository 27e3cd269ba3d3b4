"""Common records.

This module also has the base class of all records, the types of their values, and the conversions to and from JSON.
"""

from __future__ import annotations

import re
from typing import Annotated, Any, ClassVar, TypeVar

import msgspec

Result = TypeVar("Result")
Data = Annotated[str, msgspec.Meta(pattern=r"^0x[0-9a-fA-F]*$")]
"""Bytes in hex, such as an address or a hash."""
REFERENCE_PREFIX = "#/components/schemas/"
"""The place of the records' schemas in the result of `rpc.discover`."""


class Quantity(int):
    """An integer that JSON-RPC writes in hex. It is never negative."""

    PATTERN: ClassVar[str] = r"^0x(0|[1-9a-fA-F][0-9a-fA-F]{0,127})$"
    """The limit of 512 bits fits every sum of 256-bit amounts, and protects a reader from numbers that are too long to print."""


class Signed(Quantity):
    """An integer in hex that may be negative, such as `-0x5`."""

    PATTERN: ClassVar[str] = r"^-?0x(0|[1-9a-fA-F][0-9a-fA-F]{0,127})$"


class Record(msgspec.Struct, rename="camel"):
    """A JSON object whose keys are in camel case. Decoding ignores any fields that a newer node has added."""


class BlockId(Record):
    """A block of a shard or of the beacon chain."""

    number: Quantity
    """The block number."""
    hash: Data
    """The block hash. For a beacon block, this is its SSZ root."""


def described_by(record: type[Record]) -> msgspec.Meta:
    """Return the annotation for a dictionary whose keys come from a table. `node.rpc.methods.tables` pairs `record` with that table."""
    return msgspec.Meta(extra_json_schema={"$ref": REFERENCE_PREFIX + record.__name__})


def optional_quantity(value: int | None) -> Quantity | None:
    """Return an integer as a `Quantity`, or None if it is None."""
    return None if value is None else Quantity(value)


def to_json(result: object) -> Any:
    """Return a result as parsed JSON, with dictionaries in place of records and hex strings in place of quantities."""
    return msgspec.to_builtins(result, enc_hook=_encode_quantity)


def from_json(value: object, kind: type[Result]) -> Result:
    """Return parsed JSON as a result of type `kind`. Raise `msgspec.ValidationError`, which names the field, if it does not fit."""
    return msgspec.convert(value, kind, dec_hook=_decode_quantity)


def _encode_quantity(value: object) -> str:
    if not isinstance(value, Quantity):
        raise NotImplementedError(f"{type(value).__name__} has no JSON form")
    return hex(value)


def _decode_quantity(kind: type[Quantity], value: object) -> Quantity:
    if not isinstance(value, str) or re.fullmatch(kind.PATTERN, value) is None:
        raise ValueError("Expected a hex quantity")
    return kind(value, 16)
