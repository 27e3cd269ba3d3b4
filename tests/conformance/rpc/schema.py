"""The subset of JSON Schema that the execution API specification uses, and the result schemas of its methods."""

from __future__ import annotations

import re
from functools import cache
from typing import Any

import yaml

from tests.conformance.archives import specification_files

_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
TYPES: dict[str, type | tuple[type, ...]] = {
    "string": str,
    "array": list,
    "object": dict,
    "boolean": bool,
    "null": type(None),
    "number": (int, float),
    "integer": int,
}


@cache
def schemas() -> dict[str, Any]:
    """Return the schemas by name, and those with an `$id` also by its last part."""
    texts = specification_files("src/schemas/*.yaml").values()
    by_name = {name: schema for text in texts for name, schema in yaml.load(text, _LOADER).items()}
    return by_name | {schema["$id"].rpartition("/")[2]: schema for schema in by_name.values() if "$id" in schema}


@cache
def results() -> dict[str, Any]:
    """Return the result schema of each method."""
    texts = [text for folder in ("eth", "debug", "txpool") for text in specification_files(f"src/{folder}/*.yaml").values()]
    return {method["name"]: method["result"]["schema"] for text in texts for method in yaml.load(text, _LOADER)}


def problems(value: Any, schema: dict[str, Any], where: str = "$") -> list[str]:
    """Report every way in which a value violates a schema."""
    if "$ref" in schema:
        return problems(value, schemas()[schema["$ref"].rpartition("/")[2]], where)
    found = []
    if "type" in schema and (not isinstance(value, TYPES[schema["type"]]) or (isinstance(value, bool) and schema["type"] != "boolean")):
        return [f"{where}: {value!r} is no {schema['type']}"]
    if "pattern" in schema and isinstance(value, str) and not re.search(schema["pattern"], value):
        found.append(f"{where}: {value!r} is not {schema['pattern']}")
    if "enum" in schema and value not in schema["enum"]:
        found.append(f"{where}: {value!r} is none of {schema['enum']}")
    if "const" in schema and value != schema["const"]:
        found.append(f"{where}: {value!r} is not {schema['const']!r}")
    if isinstance(value, int) and not schema.get("minimum", value) <= value <= schema.get("maximum", value):
        found.append(f"{where}: {value!r} is out of its range")
    for part in schema.get("allOf", []):
        found += problems(value, part, where)
    if "not" in schema and not problems(value, schema["not"], where):
        found.append(f"{where}: {value!r} is what it must not be")
    for keyword in ("oneOf", "anyOf"):
        if keyword in schema:
            tried = [problems(value, option, where) for option in schema[keyword]]
            matching = sum(not t for t in tried)
            if not matching or (keyword == "oneOf" and matching > 1):
                found.append(f"{where}: {matching} of {keyword} match: {tried}")
    if isinstance(value, list) and "items" in schema:
        for i, item in enumerate(value):
            found += problems(item, schema["items"], f"{where}[{i}]")
    if isinstance(value, dict):
        found += _members(value, schema, where)
    return found


def _members(value: dict[str, Any], schema: dict[str, Any], where: str) -> list[str]:
    properties, patterns, others = schema.get("properties", {}), schema.get("patternProperties", {}), schema.get("additionalProperties")
    found = [f"{where}: no {name}" for name in schema.get("required", []) if name not in value]
    for name, member in value.items():
        parts = [properties[name]] if name in properties else [part for pattern, part in patterns.items() if re.search(pattern, name)]
        if not parts and others is False:
            found.append(f"{where}: {name} is unknown")
        elif not parts and isinstance(others, dict):
            parts = [others]
        for part in parts:
            found += problems(member, part, f"{where}.{name}")
    return found
