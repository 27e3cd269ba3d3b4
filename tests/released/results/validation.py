"""Validates results against the schemas in `rpc.discover`, with a JSON Schema library."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from jsonschema import Draft7Validator

from tests.released.results.session import Result


def violations(discovered: dict[str, Any], results: Iterable[Result]) -> Iterator[str]:
    """Yield a sentence for each part of a result that its schema rejects. OpenRPC 1.3 uses draft 7 of JSON Schema.

    The published schemas allow further fields, which later releases may add. Here, a field that is not declared is a violation.
    """
    records = {name: schema | {"additionalProperties": False} for name, schema in discovered["components"]["schemas"].items()}
    schemas = {method["name"]: method["result"]["schema"] for method in discovered["methods"]}
    for schema in (*records.values(), *schemas.values()):
        Draft7Validator.check_schema(schema)
    for each in results:
        validator = Draft7Validator({"allOf": [schemas[each.method]], "components": {"schemas": records}})
        yield from (f"{each.name} > {error.json_path}: {error.message}" for error in validator.iter_errors(each.result))
