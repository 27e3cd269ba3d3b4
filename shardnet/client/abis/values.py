"""Decodes ABI values with bounded work, and formats them as text and JSON."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from primitives.support.texts import printable
from shardnet.client.abis.contracts import MATCH_PREFIXES
from shardnet.client.abis.formats import NAME_CHARACTERS_MAX

DECODED_BYTES_MAX = 512 * 1024
"""Maximum bytes that one decoding reads. Offsets may overlap, so short data could otherwise expand without limit."""
VALUE_CHARACTERS_MAX = 200
"""Maximum length of one value in `Decoded.text`. The JSON form is complete."""


@dataclass(frozen=True, slots=True)
class Argument:
    """One decoded value."""

    name: str
    type: str
    value: Any
    """The value as JSON: a bool, a list for an array or tuple, or a string. Integers are decimal, and addresses and bytes are hex."""
    text: str


@dataclass(frozen=True, slots=True)
class Decoded:
    """A decoded call, result, event or error. A result has an empty name."""

    name: str
    arguments: tuple[Argument, ...]
    is_ambiguous: bool = False
    """True if another ABI fits equally well, and gives another name or other values."""
    match: str = ""
    """The match of the verified record that decoded the data, if one did."""

    @property
    def label(self) -> str:
        """The name as users see it, which marks a verified record."""
        return self.name and MATCH_PREFIXES.get(self.match, "") + self.name

    @property
    def remark(self) -> str:
        """The warning to append to the decoded text if the decoding is ambiguous, and otherwise an empty string."""
        return " (ambiguous: other ABIs fit too)" if self.is_ambiguous else ""

    @property
    def text(self) -> str:
        """The decoded name and arguments as one printable line, such as `SoldOut(2, 1)`."""
        return f"{self.label}({', '.join(argument.text for argument in self.arguments)}){self.remark}"

    def shortened(self, characters_max: int) -> str:
        """Return the decoded text, truncated to `characters_max`. A warning about ambiguous decoding is never cut off."""
        return shortened(self.text.removesuffix(self.remark), characters_max) + self.remark

    def to_json(self) -> dict[str, Any]:
        arguments = [{"name": each.name, "type": each.type, "value": each.value} for each in self.arguments]
        origin = {"verified": self.match} if self.match else {}
        return {"name": self.name, "arguments": arguments, "text": self.text, "ambiguous": self.is_ambiguous} | origin


def decode_values(name: str, parameters: Sequence[dict[str, Any]], data: bytes) -> Decoded | None:
    """Decode ABI-encoded `data` using the given parameter definitions. Return None if the data does not match them."""
    from shard.contracts.artefacts import abi_type

    types = [abi_type(parameter) for parameter in parameters]
    values = _decode(types, data)
    if isinstance(values, Exception):
        return None
    arguments = (
        Argument(_label(parameter.get("name", "")), _label(kind), _json(value), shortened(_text(value, parameter)))
        for parameter, kind, value in zip(parameters, types, values, strict=True)
    )
    return Decoded(_label(name), tuple(arguments))


def decoding_obstacle(parameters: Sequence[dict[str, Any]], data: bytes) -> str:
    """Name what keeps `decode_values` from decoding data that may well fit its types. Return an empty string if nothing does."""
    from shard.contracts.artefacts import abi_type

    error = _decode([abi_type(parameter) for parameter in parameters], data)
    if isinstance(error, _TooLarge):
        return f"{len(data):,} bytes, which are too much to decode"
    return "a string that is not UTF-8" if isinstance(error, UnicodeDecodeError) else ""


class _TooLarge(ValueError):
    """Raised when a decoding has read `DECODED_BYTES_MAX`."""


def _decode(types: Sequence[str], data: bytes) -> tuple[Any, ...] | Exception:
    from eth_abi.exceptions import DecodingError, ParseError

    try:
        return tuple(_decoder().decode(types, data))
    except (DecodingError, ParseError, ValueError, OverflowError, RecursionError) as error:
        return error


def shortened(text: str, characters_max: int = VALUE_CHARACTERS_MAX) -> str:
    """Return `text` without control characters, cut to `characters_max` characters and an ellipsis."""
    return printable(text if len(text) <= characters_max else text[:characters_max] + "…")


def _label(name: str) -> str:
    return shortened(name, NAME_CHARACTERS_MAX)


def _json(value: object) -> Any:
    if isinstance(value, (tuple, list)):
        return [_json(each) for each in value]
    if isinstance(value, bytes):
        return "0x" + value.hex()
    return value if isinstance(value, bool) else str(value)


def _text(value: object, parameter: dict[str, Any]) -> str:
    kind = parameter["type"]
    if isinstance(value, (tuple, list)):
        if kind.endswith("]"):
            element = {**parameter, "type": kind[: kind.rindex("[")]}
            return f"[{', '.join(_text(each, element) for each in value[:VALUE_CHARACTERS_MAX])}]"
        components = parameter.get("components") or [{"type": ""}] * len(value)
        return f"({', '.join(_text(each, component) for each, component in zip(value, components, strict=False))})"
    return json.dumps(value, ensure_ascii=False) if kind == "string" or isinstance(value, bool) else str(_json(value))


@cache
def _decoder() -> Any:
    from eth_abi.codec import ABIDecoder
    from eth_abi.decoding import ContextFramesBytesIO
    from eth_abi.registry import registry

    class BoundedStream(ContextFramesBytesIO):
        bytes_left = DECODED_BYTES_MAX

        def read(self, size: int | None = -1, /) -> bytes:
            content = super().read(size)
            self.bytes_left -= max(len(content), 32)
            if self.bytes_left < 0:
                raise _TooLarge
            return content

    class BoundedDecoder(ABIDecoder):
        stream_class = BoundedStream

    return BoundedDecoder(registry)
