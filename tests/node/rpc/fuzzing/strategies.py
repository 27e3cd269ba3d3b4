"""Arguments that fit a schema, nearly fit one, or are any JSON at all."""

from __future__ import annotations

import re
from typing import Any

from hypothesis import strategies as st

from tests.node.rpc.fuzzing.chain import BLOCKS, history
from tests.node.rpc.fuzzing.schemas import PARAMETERS
from tests.node.rpc.fuzzing.shapes import TAG, Schema


def _known() -> list[str]:
    """Return accounts, transactions, blocks and numbers that the chain has, and some that are just beyond."""
    precompiles = [f"0x{number:040x}" for number in (4, 9)]
    return [*history().names, *precompiles, *TAG["enum"], *map(hex, (0, 1, BLOCKS - 2, BLOCKS, BLOCKS + 1, 2**64 - 1, 2**256 - 1))]


KNOWN = st.deferred(lambda: st.sampled_from(_known()))
TEXT = st.one_of(KNOWN, st.text(max_size=40), st.from_regex(r"\A0x[0-9a-fA-F]{0,80}\Z"), st.just("0x" + "00" * 5000))
NUMBERS = st.one_of(
    st.integers(-2, 100),
    st.sampled_from([2**31, 2**53 + 1, 2**64, 2**256, -(2**63), 10**40]),
    st.floats(allow_nan=False, allow_infinity=False),
)
ANYTHING = st.recursive(
    st.one_of(st.none(), st.booleans(), NUMBERS, TEXT),
    lambda inner: st.one_of(st.lists(inner, max_size=4), st.dictionaries(TEXT, inner, max_size=4)),
    max_leaves=12,
)


def fitting(schema: Schema) -> st.SearchStrategy[Any]:
    """Return a strategy for values that fit the schema, with occasional ones that do not."""
    if "oneOf" in schema:
        return st.one_of([fitting(choice) for choice in schema["oneOf"]])
    if "enum" in schema:
        return st.sampled_from(schema["enum"])
    return _of_type(schema)


def _of_type(schema: Schema) -> st.SearchStrategy[Any]:
    match schema.get("type"):
        case "object":
            return _object(schema)
        case "array":
            return st.lists(_now_and_then_wrong(schema.get("items", {})), max_size=4)
        case "string":
            known = [value for value in _known() if "pattern" not in schema or _fits(schema["pattern"], value)]
            made = st.from_regex(schema["pattern"]) if "pattern" in schema else TEXT
            return st.one_of(st.sampled_from(known), made) if known else made
        case "boolean":
            return st.booleans()
        case "integer" | "number":
            return st.integers(schema.get("minimum", 0), schema.get("maximum", 2**64))
        case "null":
            return st.none()
    return ANYTHING


def _fits(pattern: str, value: str) -> bool:
    return re.search(pattern, value) is not None


def _object(schema: Schema) -> st.SearchStrategy[Any]:
    properties = {name: _now_and_then_wrong(part) for name, part in schema.get("properties", {}).items()}
    required = {name: properties.pop(name) for name in schema.get("required", []) if name in properties}
    others = schema.get("additionalProperties")
    fixed = st.fixed_dictionaries(required, optional=properties)
    if isinstance(others, dict):
        free = st.dictionaries(fitting(schema["propertyNames"]), _now_and_then_wrong(others), max_size=3)
        return st.builds(lambda one, two: two | one, fixed, free)
    return fixed


def _now_and_then_wrong(schema: Schema) -> st.SearchStrategy[Any]:
    right = fitting(schema)
    return st.integers(0, 15).flatmap(lambda dice: ANYTHING if dice == 0 else right)


def arguments(method: str) -> st.SearchStrategy[Any]:
    """Return a strategy for the `params` of a call to `method`."""
    parts = [_now_and_then_wrong(schema) for schema in PARAMETERS[method]]
    whole = st.tuples(*parts).map(list)
    shorter = st.builds(lambda values, count: values[:count], whole, st.integers(0, len(parts)))
    return st.one_of(whole, whole, whole, shorter, st.lists(ANYTHING, max_size=len(parts) + 1), ANYTHING)
