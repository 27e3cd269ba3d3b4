"""Compares the declared results of shardnet's own methods with the shapes that the last release returned (`tests.released.shapes`)."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from node.rpc.declarations import OWN_PREFIXES
from node.rpc.methods import registry  # noqa: F401  (it imports every handler)
from node.rpc.methods.schemas import Schema, result_schemas
from primitives.api.forms import REFERENCE_PREFIX, Quantity, Signed
from tests.released.history import LAST, RECORDS
from tests.released.shapes import ABSENT

_DATA_KINDS = frozenset({"20 bytes", "32 bytes", "256 bytes", "bytes"})


def recorded_shapes() -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each shape that the last release's record has for one of shardnet's own methods, with the method's name."""
    for path in sorted((RECORDS / LAST).glob("*.json")):
        yield from _shapes_in(json.loads(path.read_text()))


def _shapes_in(record: Any) -> Iterator[tuple[str, dict[str, str]]]:
    for name, inner in record.items() if isinstance(record, dict) else ():
        if name.startswith(OWN_PREFIXES) and isinstance(inner, dict) and isinstance(inner.get("result"), str):
            yield name.partition(" ")[0], inner
        else:
            yield from _shapes_in(inner)


def misfits(schema: Schema, shape: dict[str, str], place: str = "result") -> Iterator[str]:
    """Yield a sentence for each part of a recorded shape that the schema does not declare, or would reject."""
    options = _options(schema)
    for kind in set(shape[place].split(" or ")) - {ABSENT}:
        option = next((each for each in options if _accepts(each, kind)), None)
        if option is None:
            yield f"{place} was {kind}, which its declaration rejects"
        elif "properties" in option:
            yield from _misfits_of_fields(option, shape, place)
        elif "items" in option and f"{place}[]" in shape:
            yield from misfits(option["items"], shape, f"{place}[]")
        elif option.get("additionalProperties"):
            for field in _fields(shape, place):
                yield from misfits(option["additionalProperties"], shape, f"{place}.{field}")


def _misfits_of_fields(schema: Schema, shape: dict[str, str], place: str) -> Iterator[str]:
    for field in schema["required"]:
        if ABSENT in shape.get(f"{place}.{field}", ABSENT):
            yield f"{place}.{field} could be missing, so its declaration needs a default"
    for field in _fields(shape, place):
        if field in schema["properties"]:
            yield from misfits(schema["properties"][field], shape, f"{place}.{field}")
        else:
            yield f"{place}.{field} is not declared"


def _fields(shape: dict[str, str], place: str) -> list[str]:
    below = (each.removeprefix(f"{place}.") for each in shape if each.startswith(f"{place}."))
    return [field for field in below if "." not in field and not field.endswith("[]")]


def _options(schema: Schema) -> list[Schema]:
    if "$ref" in schema:
        return [result_schemas().by_record[schema["$ref"].removeprefix(REFERENCE_PREFIX)]]
    if "anyOf" in schema:
        return [option for each in schema["anyOf"] for option in _options(each)]
    return [schema]


def _accepts(schema: Schema, kind: str) -> bool:
    """Return whether a schema accepts values of a recorded kind. Short bytes without a leading zero are recorded as a quantity."""
    if schema["type"] != "string":
        return kind == schema["type"] or (kind, schema["type"]) == ("integer", "number")
    if schema.get("pattern") in (Quantity.PATTERN, Signed.PATTERN):
        return kind == "quantity"
    if "pattern" in schema:
        return kind in _DATA_KINDS or kind == "quantity"
    return kind in _DATA_KINDS or kind in ("text", "quantity") or kind.startswith("'")
