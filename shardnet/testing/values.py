"""Converts between Python values and the ABI."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from eth_abi import encode, is_encodable
from eth_abi.grammar import ABIType, BasicType, TupleType, parse

from primitives.support.texts import printable
from shard.contracts.artefacts import abi_type
from shardnet.client.abis import Decoded
from shardnet.client.abis.values import shortened
from shardnet.client.format import with_checksum

Parameter = dict[str, Any]


class ContractError(NamedTuple):
    """A decoded Solidity error. It equals a tuple such as `("SoldOut", (2, 1))`."""

    name: str
    args: tuple[Any, ...]


class Event(NamedTuple):
    """A decoded log."""

    name: str
    args: dict[str, Any]
    """The arguments by name. An unnamed one has its position as its name."""
    address: str


def encode_values(name: str, parameters: Sequence[Parameter], values: Sequence[object]) -> bytes:
    """Return the ABI encoding of the arguments of the function `name`. Raise TypeError if one does not fit its parameter.

    A contract counts as its address, hex text as bytes, and a dictionary as a struct.
    """
    types = [abi_type(each) for each in parameters]
    plain = [_plain(*pair) for pair in zip(parameters, values, strict=True)]
    for number, (kind, value) in enumerate(zip(types, plain, strict=True), 1):
        if not is_encodable(kind, value):
            raise TypeError(printable(f"argument {number} of {name} must be a {kind}, not {shortened(repr(values[number - 1]))}"))
    return encode(types, plain)


def _plain(parameter: Parameter, value: Any) -> object:
    kind = parameter["type"]
    fields = parameter.get("components", ())
    if kind.endswith("]"):
        element = {**parameter, "type": kind[: kind.rindex("[")]}
        return [_plain(element, each) for each in value] if isinstance(value, (list, tuple)) else value
    if kind == "tuple":
        if isinstance(value, Mapping) and value.keys() == {field["name"] for field in fields}:
            value = [value[field["name"]] for field in fields]
        fits = isinstance(value, (list, tuple)) and len(value) == len(fields)
        return [_plain(*pair) for pair in zip(fields, value, strict=True)] if fits else value
    if kind.startswith("bytes") and isinstance(value, str) and value.startswith("0x"):
        try:
            return bytes.fromhex(value[2:])
        except ValueError:
            return value
    return getattr(value, "address", value) if kind == "address" else value


def python_values(decoded: Decoded) -> tuple[Any, ...]:
    """Return decoded arguments as integers, bytes, addresses with checksums, lists for arrays and tuples for structs."""
    return tuple(_python(parse(argument.type), argument.value) for argument in decoded.arguments)


def _python(kind: ABIType, value: Any) -> Any:
    if kind.is_array:
        return [_python(kind.item_type, each) for each in value]
    if isinstance(kind, TupleType):
        return tuple(_python(*pair) for pair in zip(kind.components, value, strict=True))
    assert isinstance(kind, BasicType)
    if kind.base in ("int", "uint"):
        return int(value)
    if kind.base == "bytes":
        return bytes.fromhex(value[2:])
    return with_checksum(value) if kind.base == "address" else value
