"""The reference of the results of shardnet's own methods, generated from the schemas that `rpc.discover` serves."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Iterator
from itertools import groupby

from node.rpc.declarations import DECLARED
from node.rpc.methods import registry  # noqa: F401  (it imports every handler)
from node.rpc.methods.schemas import Schema, all_records, result_schemas
from primitives.api.forms import REFERENCE_PREFIX, Quantity, Record, Signed
from tools.references.markdown import page, table

INTRO = """This page describes the results of the `shard_*` and `beacon_*` methods, field by field. `rpc.discover` returns the same
descriptions as JSON schemas. [JSON-RPC](json-rpc.md) explains the arguments and behaviour of the methods.

A *quantity* is an integer in hex, such as `"0x1f"`, and *data* is bytes in hex, such as an address or a hash. Amounts of coins are in
wei. A field marked *optional* can be missing, either in the cases that its description gives, or on a node of the preceding release.
Later releases may add fields. The [glossary](glossary.md) defines shardnet's own terms."""
_QUANTITIES = {Quantity.PATTERN: "quantity", Signed.PATTERN: "signed quantity"}


def link_to_type(schema: Schema, page_name: str = "") -> str:
    """Return the name of a schema's type in Markdown. Records link to their sections in `page_name`."""
    if "$ref" in schema:
        name = schema["$ref"].removeprefix(REFERENCE_PREFIX)
        return f"[{name}]({page_name}#{name.lower()})"
    if "anyOf" in schema:
        names = [link_to_type(option, page_name) for option in schema["anyOf"]]
        return " or ".join(sorted(names, key=lambda name: name == "null"))
    if "items" in schema:
        return f"array of {_element(schema['items'], page_name)}"
    if schema.get("additionalProperties"):
        return f"map of {_element(schema['additionalProperties'], page_name)}"
    if "pattern" in schema:
        return _QUANTITIES.get(schema["pattern"], "data")
    return str(schema["type"])


def _element(schema: Schema, page_name: str) -> str:
    name = link_to_type(schema, page_name)
    return f"({name})" if "anyOf" in schema else name


def _record(name: str, schema: Schema) -> Iterator[str]:
    rows = []
    for field, described in schema["properties"].items():
        remark = "" if field in schema["required"] else ", optional"
        rows.append((f"`{field}`", link_to_type(described) + remark, described["description"]))
    yield f"### {name}"
    yield schema["description"]
    yield table(("field", "type", "meaning"), rows)


def _place(record: type[Record]) -> tuple[str, int]:
    return record.__module__, inspect.getsourcelines(record)[1]


def render() -> str:
    """Return the page."""
    by_method, by_record = result_schemas()
    rows = [(f"`{name}`", link_to_type(schema), DECLARED[name].summary) for name, schema in by_method.items()]
    blocks = ["# JSON-RPC results", INTRO, table(("method", "result", "summary"), rows)]
    records = sorted({record for record in all_records() if record.__name__ in by_record}, key=_place)
    for module, members in groupby(records, key=lambda record: record.__module__):
        subject = (sys.modules[module].__doc__ or "").partition("\n")[0]
        blocks.append(f"## {subject.removesuffix('.')}")
        for record in members:
            blocks += _record(record.__name__, by_record[record.__name__])
    return page(*blocks)
