"""Parses the arguments of a constructor or function from the command line, in the notation of cast and forge."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from fractions import Fraction
from typing import Any

import click
from eth_abi import encode, is_encodable, is_encodable_type

from primitives.support.texts import printable
from shard.contracts.artefacts import abi_type
from shardnet.cli.options import ADDRESS
from shardnet.client.abis.lookup import NotDeployable
from shardnet.client.abis.values import shortened

Parameter = dict[str, Any]
_NUMBER = re.compile(r"(-?\d{1,80}(?:\.\d{1,80})?(?:e\d{1,2})?) ?(ether|gwei|wei)?", re.ASCII)
_UNIT_WEI = {"ether": 10**18, "gwei": 10**9}
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|.', re.DOTALL)


def encode_arguments(parameters: Sequence[Parameter], texts: Sequence[str]) -> bytes:
    """Return the ABI encoding of `texts`, one for each parameter. Raise NotDeployable for a text that does not fit its type."""
    types = [abi_type(parameter) for parameter in parameters]
    values = []
    for number, (parameter, kind, text) in enumerate(zip(parameters, types, texts, strict=True), 1):
        which = f"argument {number} ({kind} {parameter['name']}".rstrip() + ")"
        try:
            if not _is_known(kind):
                raise ValueError("its type in the ABI is unknown: compile the contract again")
            values.append(_parse(parameter, text))
        except (ValueError, click.BadParameter) as error:
            raise NotDeployable(printable(f"{which}: {error}")) from None
    return encode(types, values)


def _is_known(kind: str) -> bool:
    from eth_abi.exceptions import ParseError

    try:
        return is_encodable_type(kind)
    except (ParseError, ValueError, RecursionError):
        return False


def _parse(parameter: Parameter, text: str) -> object:
    kind = parameter["type"]
    shown = repr(shortened(text, 80))
    value: object
    if kind.endswith("]"):
        element = {**parameter, "type": kind[: kind.rindex("[")]}
        items = _split(text, ("[]",), "a list: write it as [1,2]")
        value = [_parse(element, _unquoted(item)) for item in items]
    elif kind == "tuple":
        items = _split(text, ("()", "[]"), "a struct: write it as (1,2)")
        fields = parameter["components"]
        if len(items) != len(fields):
            raise ValueError(f"{shown} is not a {abi_type(parameter)}: give {len(fields)} values")
        value = [_parse(field, _unquoted(item)) for field, item in zip(fields, items, strict=True)]
    else:
        value = _scalar(kind, text, shown)
    if not is_encodable(abi_type(parameter), value):
        raise ValueError(f"{shown} does not fit {abi_type(parameter)}: check its range or length")
    return value


def _scalar(kind: str, text: str, shown: str) -> object:
    if kind == "address":
        return ADDRESS.convert(text, None, None)
    if kind == "bool":
        if text not in ("true", "false"):
            raise ValueError(f"{shown} is not a bool: write true or false")
        return text == "true"
    if kind.startswith("bytes") or kind == "function":
        size = "24" if kind == "function" else kind.removeprefix("bytes")
        if not re.fullmatch(rf"0x(?:[0-9a-fA-F]{{2}}){f'{{{size}}}' if size else '*'}", text):
            padding = ", and pad an address with 24 zeros on the left" if size == "32" and len(text) == 42 else ""
            raise ValueError(f"{shown} is not a {kind}: write 0x and {2 * int(size) if size else 'an even number of'} hex digits{padding}")
        return bytes.fromhex(text[2:])
    if kind.startswith(("uint", "int")):
        return _integer(text.replace("_", ""), shown)
    if any("\ud800" <= character <= "\udfff" for character in text):
        raise ValueError(f"{shown} is not UTF-8: check the terminal's encoding")
    return text


def _integer(text: str, shown: str) -> int:
    if re.fullmatch(r"-?0x[0-9a-fA-F]{1,80}", text):
        return int(text, 16)
    found = _NUMBER.fullmatch(text)
    number = Fraction(found[1]) * _UNIT_WEI.get(found[2], 1) if found else None
    if number is None or number.denominator != 1:
        raise ValueError(f"{shown} is not a whole number: write it as 42, 0x2a, 1e18 or 1.5ether")
    return int(number)


def _split(text: str, brackets: Sequence[str], expected: str) -> list[str]:
    """Return the comma-separated items inside the outer brackets of `text`. Commas inside quotes and inner brackets do not count."""
    text = text.strip()
    items = [""]
    depth = 0
    for token in _TOKEN.findall(text[1:-1]):
        depth += (token in "[(") - (token in "])")
        if depth < 0:
            break
        if token == "," and depth == 0:
            items.append("")
        else:
            items[-1] += token
    if depth or text[:1] + text[-1:] not in brackets:
        raise ValueError(f"{shortened(text, 80)!r} is not {expected}")
    return [item.strip() for item in items] if text[1:-1].strip() else []


def _unquoted(item: str) -> str:
    try:
        return str(json.loads(item)) if item.startswith('"') else item
    except ValueError:
        raise ValueError(f"{shortened(item, 80)!r} is not a quoted string: write it as in JSON") from None
