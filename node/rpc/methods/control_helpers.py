"""What all methods of a developer's controls share: the way to the controls, and the forms of numbers."""

from __future__ import annotations

from node.backend.controls_interface import ControlsBackend
from node.rpc.context import Context, Handler, Method
from node.rpc.errors import invalid_params
from node.rpc.params.forms import kind_of, parse_quantity

_DIGITS_MAX = 80
"""Of a decimal number; the largest of 256 bits has 78, and what is cut off here is out of any range."""


def controls_of(context: Context) -> ControlsBackend:
    """The node's controls."""
    return context.backend.controls


def shard_of(context: Context) -> int | None:
    """The shard of the address; None at the beacon chain's."""
    return None if context.chain == context.backend.genesis.parameters.beacon else context.chain


def parse_number(value: object, where: str, bits: int = 64) -> int:
    """A number as tools for development give it: JSON's, a quantity in hex, or decimal digits in quotes."""
    if isinstance(value, str) and value.isascii() and value.isdecimal():
        value = int(value[:_DIGITS_MAX])
    if isinstance(value, int) and not isinstance(value, bool):
        if not 0 <= value < 1 << bits:
            raise invalid_params(f"invalid {where}: want a number from 0 to 2^{bits} - 1")
        return value
    if not isinstance(value, str):
        raise invalid_params(f"invalid {where}: want a number, this is {kind_of(value)}")
    return parse_quantity(value, where, bits)


def parse_optional(value: object, where: str, default: int) -> int:
    """A number that may be left out."""
    return default if value is None else parse_number(value, where)


def control_method(handler: Handler, required: int = 0, optional: int = 0) -> Method:
    """A method that carries out an order."""
    return Method(handler, required, optional, is_control=True)
