"""Results whose fields come from a table of parameters, which is a pydantic model or a named tuple.

The table remains the only list of these fields, and its docstrings describe them. A handler returns the table's values as a dictionary,
whose annotation points to a record with `primitives.api.forms.described_by`. That record gives the schema its name and description.
It declares only the fields that the commands read, and any fields that the handler adds to the table's.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from types import NoneType
from typing import Annotated, Any, NamedTuple, get_args, get_origin

from pydantic import BaseModel
from pydantic.alias_generators import to_camel

from primitives.api.forms import Quantity, Record
from primitives.api.parameters import EconomyParameters, MessageLimits, NetworkParameters, PolicyParameters
from primitives.api.staking import CurrentPolicy
from primitives.economy import EconomyRules, Policy
from primitives.limits import BlockLimits
from primitives.parameters import Parameters


class Table(NamedTuple):
    """A table of parameters, as a result shows it."""

    source: Any
    """The class of the table. A subclass may change the bounds of fields, but must not add any."""
    json_name: Callable[[str], str] = to_camel
    """Returns the key that a field has in the result."""


TABLES: dict[type[Record], Table] = {
    NetworkParameters: Table(Parameters),
    EconomyParameters: Table(EconomyRules),
    PolicyParameters: Table(Policy),
    CurrentPolicy: Table(Policy, json_name=str),
    MessageLimits: Table(BlockLimits),
}
"""The table that completes each record's schema."""


class TableField(NamedTuple):
    """A field of a table."""

    name: str
    kind: Any
    """The field's type in a result."""
    is_required: bool
    """False if some networks omit the field."""
    description: str | None
    """The description of a generated field, which has no docstring."""


def table_fields(source: Any) -> Iterator[TableField]:
    """Yield the fields of a table's class."""
    if not issubclass(source, BaseModel):
        yield from (TableField(name, Quantity, True, None) for name in source._fields)
        return
    # The defaults describe a network of protocol version 1, which has the fewest parameters.
    required = source().model_dump()
    for name, field in source.model_fields.items():
        yield TableField(name, _result_type(field.annotation), name in required, field.description)


def _result_type(annotation: Any) -> Any:
    """Return the type that a table's field has in a result. Raise KeyError for a type that results do not support."""
    if get_origin(annotation) is Annotated:
        return _result_type(get_args(annotation)[0])
    if NoneType in get_args(annotation):
        return _result_type(get_args(annotation)[0]) | None
    if issubclass(annotation, str):
        return str
    nested = {table: record for record, table in TABLES.items()}.get(Table(annotation))
    return nested or {int: Quantity, bool: bool}[annotation]


def table_json(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of a table as JSON, with keys in camel case and integers in hex."""
    return {to_camel(name): _value_json(value) for name, value in values.items()}


def _value_json(value: object) -> object:
    if isinstance(value, dict):
        return table_json(value)
    if isinstance(value, int) and not isinstance(value, bool):
        return hex(value)
    return value
