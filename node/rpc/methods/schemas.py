"""Generates the JSON schemas of shardnet's own results from the records in `primitives.api`.

msgspec provides the names and types. Python discards the docstrings of fields, so their descriptions are read from the source files.
The schemas of some records also get the fields of a table of parameters (`node.rpc.methods.tables`).
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import pairwise
from typing import Any, NamedTuple

import msgspec

from node.rpc.declarations import DECLARED
from node.rpc.methods.tables import TABLES, Table, table_fields
from primitives.api.forms import REFERENCE_PREFIX, Quantity, Record
from primitives.api.notifications import NOTIFICATIONS

Schema = dict[str, Any]
_QUOTED_FIELD = re.compile(r"(?<=`)[a-z]+(_[a-z]+)+(?=`)")
_CITATION = re.compile(r"\n\n *See .*", re.DOTALL)
"""A final paragraph that points contributors to a file of the repository."""


class ResultSchemas(NamedTuple):
    """The schemas of all declared results."""

    by_method: dict[str, Schema]
    by_record: dict[str, Schema]
    """The schemas to which the others refer, and those of the notifications of `shard_subscribe`, by the name of the class."""


@cache
def result_schemas() -> ResultSchemas:
    """Return the schemas of all methods that declare a result. The first call reads source files, so run it outside the event loop."""
    types = {name: declared.returns for name, declared in sorted(DECLARED.items()) if declared.returns is not None}
    schemas, by_record = _generate([*types.values(), *NOTIFICATIONS.values()])
    by_record |= _generate(TABLES)[1]
    for record in all_records():
        if record.__name__ in by_record:
            _add_descriptions(record, by_record[record.__name__])
    for record, table in TABLES.items():
        _add_table(table, by_record[record.__name__])
    return ResultSchemas(dict(zip(types, schemas[: len(types)], strict=True)), by_record)


def without_recursion(by_record: dict[str, Schema]) -> dict[str, Schema]:
    """Return the records' schemas with each reference of a record to itself replaced by a plain object.

    OpenRPC's own parser expands every reference, so it never finishes with a schema that contains itself.
    """
    return {name: _without_reference(schema, name) for name, schema in by_record.items()}


def _without_reference(part: Any, record: str) -> Any:
    if isinstance(part, list):
        return [_without_reference(each, record) for each in part]
    if not isinstance(part, dict):
        return part
    fields = {key: _without_reference(each, record) for key, each in part.items()}
    if fields.get("$ref") != REFERENCE_PREFIX + record:
        return fields
    del fields["$ref"]
    return {"type": "object", "description": f"Another {record}, with the same fields."} | fields


def all_records(base: type[Record] = Record) -> Iterator[type[Record]]:
    """Yield the imported subclasses of `base`, at any depth."""
    for record in base.__subclasses__():
        yield record
        yield from all_records(record)


def _generate(types: Iterable[Any]) -> tuple[tuple[Schema, ...], dict[str, Schema]]:
    return msgspec.json.schema_components(types, ref_template=REFERENCE_PREFIX + "{name}", schema_hook=_quantity_schema)


def _quantity_schema(kind: type[Quantity]) -> Schema:
    return {"type": "string", "pattern": kind.PATTERN}


def _add_descriptions(record: type[Record], schema: Schema) -> None:
    """Describe a record and its fields in its schema. A field that a subclass declares again takes the subclass's docstring."""
    docstrings: dict[str, str] = {}
    for ancestor in reversed(record.__mro__):
        if issubclass(ancestor, Record):
            docstrings |= _field_docstrings(ancestor.__module__)[ancestor.__name__]
    schema["description"] = _one_line(record.__doc__ or "")
    for field in msgspec.structs.fields(record):
        schema["properties"][field.encode_name]["description"] = docstrings.get(field.name, "")


def _add_table(table: Table, schema: Schema) -> None:
    """Add a table's fields to a record's schema. They replace the fields of the same names that the record declares."""
    fields = list(table_fields(table.source))
    docstrings = _field_docstrings(table.source.__module__)[table.source.__name__]
    kinds, _ = _generate([field.kind for field in fields])
    for field, kind in zip(fields, kinds, strict=True):
        name = table.json_name(field.name)
        description = field.description or docstrings.get(field.name, "")
        description = _QUOTED_FIELD.sub(lambda quoted: table.json_name(quoted[0]), description)
        schema["properties"].pop(name, None)
        schema["properties"][name] = kind | {"description": description}
        if field.is_required and name not in schema["required"]:
            schema["required"].append(name)


@cache
def _field_docstrings(module: str) -> dict[str, dict[str, str]]:
    """Return the docstrings of the fields of a module's classes, by class and field."""
    found: dict[str, dict[str, str]] = {}
    for definition in ast.parse(inspect.getsource(sys.modules[module])).body:
        if isinstance(definition, ast.ClassDef):
            found[definition.name] = {
                ast.unparse(field.target): _one_line(_CITATION.sub("", ast.literal_eval(following.value)))
                for field, following in pairwise(definition.body)
                if isinstance(field, ast.AnnAssign) and isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant)
            }
    return found


def _one_line(text: str) -> str:
    return " ".join(text.split())
