"""The declared results and their fields, with types. Unlike a record of responses, this needs no story that gives each field a value."""

from __future__ import annotations

import re

from node.rpc.methods.schemas import Schema, result_schemas
from tools.references.results import link_to_type


def describe() -> dict[str, str]:
    """Return the type of each method's result, and of each field of each record."""
    by_method, by_record = result_schemas()
    types = {method: _type(schema) for method, schema in by_method.items()}
    for record, schema in by_record.items():
        for field, described in schema["properties"].items():
            types[f"{record}.{field}"] = _type(described)
    return types


def _type(schema: Schema) -> str:
    return re.sub(r"\[(\w+)\]\(#\w+\)", r"\1", link_to_type(schema))
